namespace Milena.Streams;

/// <summary>What became of an entry that was put into a store.</summary>
internal enum PutResult
{
    /// <summary>It is the key's value now.</summary>
    Latest,

    /// <summary>The key has a later value, so the entry only becomes part of the history.</summary>
    Older,

    /// <summary>It is older than the history, and left out.</summary>
    Refused,
}

/// <summary>
/// Entries by key and the time from which they hold, for one writer and any number of readers. Each holds until the next one of its key.
/// </summary>
/// <param name="historyMs">How far back from the latest time of all keys it reaches.</param>
internal sealed class Versions(long historyMs)
{
    private readonly Dictionary<byte[], List<(long FromMs, byte[]? Entry)>> _byKey = new(ByteKeys.Instance);
    private readonly Lock _lock = new();

    /// <summary>Keys for which the restore has so far seen only records that were older than the history.</summary>
    private readonly HashSet<byte[]> _doubtful = new(ByteKeys.Instance);
    private long _latestMs = -1;
    private long _sweptMs = -1;

    private long FirstMs => _latestMs - historyMs;

    /// <param name="entry">Null says that the key has no value from then on.</param>
    /// <param name="isRestored">
    /// Whether the entry comes from the changelog. There, a key's latest value may be older than the history, and follow later
    /// timestamps of other keys.
    /// </param>
    public PutResult Put(ReadOnlySpan<byte> key, byte[]? entry, long fromMs, bool isRestored = false)
    {
        lock (_lock)
        {
            var byKey = _byKey.GetAlternateLookup<ReadOnlySpan<byte>>();
            if (fromMs < FirstMs)
            {
                // Refused entries are in the changelog too, and the latest value follows them only if the task reached its next commit. So do not let
                // them replace a known value.
                if (!isRestored || (byKey.ContainsKey(key) && !_doubtful.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(key)))
                {
                    return PutResult.Refused;
                }

                // Compaction may have removed the value that was originally accepted. Of the remaining records, the last one counts.
                _doubtful.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key);
                byKey[key] = [(fromMs, entry)];
                return PutResult.Latest;
            }

            if (isRestored)
            {
                _doubtful.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(key);
            }

            _latestMs = Math.Max(_latestMs, fromMs);
            Sweep();
            if (!byKey.TryGetValue(key, out var versions))
            {
                byKey[key] = versions = new List<(long, byte[]?)>(1);
            }

            var index = LastUntil(versions, fromMs);
            if (index >= 0 && versions[index].FromMs == fromMs)
            {
                versions[index] = (fromMs, entry);
            }
            else
            {
                versions.Insert(++index, (fromMs, entry));
            }

            var isLatest = index == versions.Count - 1;
            Trim(versions);
            return isLatest ? PutResult.Latest : PutResult.Older;
        }
    }

    /// <summary>The entry that held at a time; null if there was none, or the time is before the history and a later one is known.</summary>
    public byte[]? Find(ReadOnlySpan<byte> key, long atMs)
    {
        lock (_lock)
        {
            if (!_byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var versions))
            {
                return null;
            }

            var index = LastUntil(versions, atMs);
            return index >= 0 && (atMs >= FirstMs || index == versions.Count - 1) ? versions[index].Entry : null;
        }
    }

    /// <summary>A key's last entry and the time from which it is valid. For an unknown key: no value, since the start of the history.</summary>
    public (long FromMs, byte[]? Entry) LatestOf(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return _byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var versions) ? versions[^1] : (Math.Max(0, FirstMs), null);
        }
    }

    public void Clear()
    {
        lock (_lock)
        {
            _byKey.Clear();
            _doubtful.Clear();
        }
    }

    /// <returns>The index of the last version that holds from that time or before; -1 where there is none.</returns>
    private static int LastUntil(List<(long FromMs, byte[]? Entry)> versions, long timestampMs)
    {
        // Most records are the latest of their key.
        var index = versions.Count - 1;
        while (index >= 0 && versions[index].FromMs > timestampMs)
        {
            index--;
        }

        return index;
    }

    /// <summary>Removes versions that ended before the history begins.</summary>
    private void Trim(List<(long FromMs, byte[]? Entry)> versions)
    {
        var ended = 0;
        while (ended + 1 < versions.Count && versions[ended + 1].FromMs <= FirstMs)
        {
            ended++;
        }

        versions.RemoveRange(0, ended);
    }

    /// <summary>Trims all keys, each time that a quarter of the history has passed.</summary>
    private void Sweep()
    {
        if (_latestMs - _sweptMs < Math.Max(1, historyMs / 4))
        {
            return;
        }

        _sweptMs = _latestMs;
        foreach (var (key, versions) in _byKey)
        {
            Trim(versions);
            if (versions is [(var fromMs, null)] && fromMs < FirstMs)
            {
                // Removing does not disturb the enumeration.
                _byKey.Remove(key);
            }
        }
    }
}
