namespace Milena.Streams;

/// <summary>The result of putting an entry into a store.</summary>
internal enum PutResult
{
    /// <summary>The entry is now the key's latest value.</summary>
    Latest,

    /// <summary>The key has a later value, so the entry only becomes part of the history.</summary>
    Older,

    /// <summary>The entry is older than the history, and was not stored.</summary>
    Refused,
}

/// <summary>
/// The versions of all keys, for one writer and any number of readers. A version is valid from its timestamp until the
/// next version of its key.
/// </summary>
/// <param name="historyMs">How far the history reaches back from the highest timestamp of any key.</param>
/// <param name="growing">A map that can spill the versions to disk; null to keep them all in memory.</param>
internal sealed class Versions(long historyMs, Generations<KeyVersions, KeyVersions>? growing = null)
{
    private readonly Dictionary<byte[], KeyVersions> _inMemory = new(ByteKeys.Instance);
    private readonly Lock _lock = growing?.Lock ?? new();
    private long _latestMs = -1;
    private long _sweptMs = -1;

    /// <summary>
    /// The number of puts that must happen before the next sweep. A sweep reads all keys from the disk, so this spreads
    /// its cost over at least as many puts as there are keys.
    /// </summary>
    private long _putsBeforeSweep;

    private long HistoryStartMs => _latestMs - historyMs;

    /// <param name="entry">Null for a tombstone.</param>
    /// <param name="isRestored">
    /// Whether the entry comes from the changelog. There, a key's latest value may be older than the history, and
    /// follow later timestamps of other keys.
    /// </param>
    public PutResult Put(ReadOnlySpan<byte> key, byte[]? entry, long fromMs, bool isRestored = false)
    {
        lock (_lock)
        {
            var isBeforeHistory = fromMs < HistoryStartMs;
            if (isBeforeHistory && !isRestored)
            {
                return PutResult.Refused;
            }

            // The changelog also contains refused entries. Each is followed by the key's latest value, but only if the
            // task reached its next commit. So a restored entry from before the history must not replace a known value.
            if (isBeforeHistory && GetVersions(key) is { IsDoubtful: false })
            {
                return PutResult.Refused;
            }

            _latestMs = Math.Max(_latestMs, fromMs);
            SweepIfDue();
            // Compaction may have removed the value that was originally accepted. Of the remaining old records, the
            // last one counts.
            var known = isBeforeHistory ? null : GetVersions(key);
            var versions = known ?? new KeyVersions();
            versions.IsDoubtful = isBeforeHistory;
            var isLatest = versions.Put(fromMs, entry);
            versions.Trim(HistoryStartMs);
            if (known is null || growing is not null)
            {
                SetVersions(key, versions);
            }

            return isLatest ? PutResult.Latest : PutResult.Older;
        }
    }

    /// <summary>
    /// Returns the entry that was valid at a time, or null if there was none. For a time before the history, only the
    /// key's latest version can be returned.
    /// </summary>
    public byte[]? Find(ReadOnlySpan<byte> key, long atMs)
    {
        lock (_lock)
        {
            if (GetVersions(key) is not { } versions)
            {
                return null;
            }

            var index = versions.FindVersionAt(atMs);
            if (index < 0)
            {
                return null;
            }

            var isLatest = index == versions.Count - 1;
            return isLatest || atMs >= HistoryStartMs ? versions[index].Entry : null;
        }
    }

    /// <summary>
    /// Returns the entries that were valid within both an inclusive time range and the history, each with its end time.
    /// </summary>
    public List<(byte[] Entry, long? UntilMs)> FindBetween(ReadOnlySpan<byte> key, long fromMs, long toMs)
    {
        lock (_lock)
        {
            var found = new List<(byte[], long?)>();
            if (fromMs > toMs || GetVersions(key) is not { } versions)
            {
                return found;
            }

            for (var i = 0; i < versions.Count && versions[i].FromMs <= toMs; i++)
            {
                long? untilMs = i + 1 < versions.Count ? versions[i + 1].FromMs : null;
                var reachesIntoRange = untilMs is null || untilMs > Math.Max(fromMs, HistoryStartMs);
                if (reachesIntoRange && versions[i].Entry is { } entry)
                {
                    found.Add((entry, untilMs));
                }
            }

            return found;
        }
    }

    /// <summary>
    /// A key's last entry and the time from which it is valid. For an unknown key: no value, since the start of the
    /// history.
    /// </summary>
    public (long FromMs, byte[]? Entry) GetLatest(ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            return GetVersions(key) is { } versions ? versions[^1] : (Math.Max(0, HistoryStartMs), null);
        }
    }

    /// <inheritdoc cref="IPersistentStore.Save"/>
    public void Save(StateWriter writer)
    {
        lock (_lock)
        {
            writer.Write(_latestMs);
            writer.Write(_sweptMs);
            writer.Write(_inMemory.Count);
            foreach (var (key, versions) in _inMemory)
            {
                writer.WriteBytes(key);
                writer.WriteBytes(KeyVersions.Write(versions));
            }

            growing?.Save(writer);
        }
    }

    /// <inheritdoc cref="IPersistentStore.Load"/>
    public void Load(StateReader reader)
    {
        lock (_lock)
        {
            _latestMs = reader.ReadInt64();
            _sweptMs = reader.ReadInt64();
            for (var remaining = reader.ReadInt32(); remaining > 0; remaining--)
            {
                _inMemory.Add(reader.ReadBytes()!, KeyVersions.Read(reader.ReadBytes()!));
            }

            growing?.Load(reader);
        }
    }

    public void Clear()
    {
        lock (_lock)
        {
            _inMemory.Clear();
            growing?.Close();
            _latestMs = -1;
            _sweptMs = -1;
            _putsBeforeSweep = 0;
        }
    }

    private KeyVersions? GetVersions(ReadOnlySpan<byte> key)
    {
        if (growing is not null)
        {
            return growing.Get(key);
        }

        return _inMemory.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var versions) ? versions : null;
    }

    /// <param name="versions">Null removes the key.</param>
    private void SetVersions(ReadOnlySpan<byte> key, KeyVersions? versions)
    {
        var inMemory = _inMemory.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (growing is not null)
        {
            growing.Put(key, versions);
        }
        else if (versions is null)
        {
            inMemory.Remove(key);
        }
        else
        {
            inMemory[key] = versions;
        }
    }

    /// <summary>Trims all keys, each time that a quarter of the history has passed.</summary>
    private void SweepIfDue()
    {
        _putsBeforeSweep--;
        var sweepIntervalMs = Math.Max(1, historyMs / 4);
        if (_putsBeforeSweep > 0 || _latestMs - _sweptMs < sweepIntervalMs)
        {
            return;
        }

        _sweptMs = _latestMs;
        _putsBeforeSweep = 0;
        // Both kinds of map allow the changes below while they are being enumerated.
        foreach (var (key, versions) in growing?.Scan(from: null, to: null) ?? _inMemory)
        {
            var isTrimmed = versions.Trim(HistoryStartMs);
            var isExpiredTombstone = versions is [(var fromMs, null)] && fromMs < HistoryStartMs;
            if (isExpiredTombstone)
            {
                SetVersions(key, null);
            }
            else if (growing is not null)
            {
                _putsBeforeSweep++;
                if (isTrimmed)
                {
                    SetVersions(key, versions);
                }
            }
        }
    }
}
