using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Storage;

/// <summary>A leader epoch and the offset at which it began.</summary>
public readonly record struct EpochStart(int Epoch, long StartOffset);

/// <summary>Where a leader epoch ends in this log; -1 in both fields if that is unknown (KIP-101, KIP-279).</summary>
public readonly record struct EpochEnd(int Epoch, long EndOffset)
{
    public static EpochEnd Unknown { get; } = new(-1, -1);
}

/// <summary>The file <c>leader-epoch-checkpoint</c>: the start offset of each leader epoch.</summary>
/// <remarks>
/// Only the log's writer changes it; readers see an immutable list. Appends write the file without fsync, because
/// recovery can read the epochs from the batches. <see cref="Sync"/> makes it durable when the log is flushed.
/// </remarks>
public sealed class LeaderEpochs
{
    private readonly IDisk _disk;
    private readonly string _path;
    private readonly Lock _writeLock = new();
    private ImmutableArray<EpochStart> _starts = [];
    private volatile bool _unsynced;
    private bool _isWriteDeferred;
    private bool _closed;
    private long _writeCount;

    private LeaderEpochs(IDisk disk, string folder)
    {
        _disk = disk;
        _path = Path.Combine(folder, LogFiles.LeaderEpochs);
    }

    public ImmutableArray<EpochStart> Starts => _starts;

    public EpochHistory History => new(_starts);

    /// <summary>Null before the first batch.</summary>
    public int? Latest => History.Latest;

    internal uint Checksum => Crc32C.Compute(Encoding.ASCII.GetBytes(string.Join('\n', FormatLines())));

    internal bool IsSynced => !_unsynced;

    /// <param name="damaged">True if the file exists but is unreadable: the epochs must be read from the log.</param>
    internal static LeaderEpochs Open(IDisk disk, string folder, out bool damaged)
    {
        var epochs = new LeaderEpochs(disk, folder);
        damaged = !epochs.TryLoad();
        return epochs;
    }

    /// <summary>
    /// Records that <paramref name="epoch"/> starts at <paramref name="startOffset"/>. An epoch that is not newer than
    /// the latest is ignored.
    /// </summary>
    internal bool Assign(int epoch, long startOffset, bool write = true)
    {
        var isNew = UpdateHistory(History.Begin(epoch, startOffset), write: false);
        // Overwrite in place, which is cheaper: a startup or a failover begins an epoch in thousands of logs.
        if (isNew && write)
        {
            Write(sync: false, inPlace: true);
        }

        return isNew;
    }

    /// <inheritdoc cref="EpochHistory.EndOf"/>
    public EpochEnd EndOf(int epoch, long logEndOffset) => History.EndOf(epoch, logEndOffset);

    /// <inheritdoc cref="EpochHistory.EpochOf"/>
    public int? EpochOf(long offset) => History.EpochOf(offset);

    /// <summary>
    /// The offset below which this log and another one have the same history. An epoch has one leader, so two logs
    /// agree up to the earlier end of the latest epoch that both have. 0 if they have none in common.
    /// </summary>
    public long CommonEndOffset(long logEndOffset, IReadOnlyList<EpochStart> other, long otherEndOffset)
    {
        for (var i = other.Count - 1; i >= 0; i--)
        {
            var epoch = other[i].Epoch;
            var ownEnd = EndOf(epoch, logEndOffset);
            if (_starts.Any(start => start.Epoch == epoch))
            {
                var otherEpochEndOffset = i < other.Count - 1 ? other[i + 1].StartOffset : otherEndOffset;
                return Math.Min(ownEnd.EndOffset, otherEpochEndOffset);
            }
        }
        return 0;
    }

    /// <summary>Corrects the list after a range was restored: it may have been rebuilt without those batches.</summary>
    /// <param name="seen">The first batch of each epoch in the range.</param>
    internal void Restore(IReadOnlyList<EpochStart> seen, long endOffset, long logStartOffset)
    {
        var matchesEpochStarts = seen.All(
            start => start.StartOffset < logStartOffset || EpochOf(start.StartOffset) == start.Epoch);
        if (seen[0].Epoch < 0)
        {
            return;
        }

        if (matchesEpochStarts && EpochOf(endOffset - 1) == seen[^1].Epoch)
        {
            return;
        }

        var before = _starts.Where(start => start.StartOffset < seen[0].StartOffset && start.Epoch <= seen[0].Epoch);
        var after = _starts.Where(start => start.StartOffset >= endOffset && start.Epoch > seen[^1].Epoch);
        ReplaceStarts([.. before.Concat(seen).Concat(after).DistinctBy(start => start.Epoch)]);
        TruncateFromStart(logStartOffset);
    }

    /// <returns>True if an epoch was removed.</returns>
    internal bool TruncateFromEnd(long endOffset, bool write = true) =>
        UpdateHistory(History.TruncateFromEnd(endOffset), write);

    /// <inheritdoc cref="EpochHistory.TruncateFromStart"/>
    internal void TruncateFromStart(long startOffset) =>
        UpdateHistory(History.TruncateFromStart(startOffset), write: true);

    internal void Clear()
    {
        if (!_starts.IsEmpty)
        {
            ReplaceStarts([]);
        }
    }

    internal void Write(bool sync, bool inPlace = false)
    {
        // The flusher's thread and the log's writer may both write the file.
        lock (_writeLock)
        {
            if (_closed)
            {
                return;
            }

            // The caller syncs the folder afterwards, once for all files of the log.
            if (inPlace)
            {
                _disk.Overwrite(_path, TextCheckpoint.FormatContent(FormatLines()));
            }
            else
            {
                TextCheckpoint.Write(_disk, _path, FormatLines(), sync, syncFolder: false);
            }

            _writeCount++;
            _unsynced = !sync;
            _isWriteDeferred = false;
        }
    }

    /// <summary>Postpones writing the file until the next write, flush or <see cref="WriteDeferred"/>.</summary>
    internal void DeferWrite()
    {
        _isWriteDeferred = true;
        _unsynced = true;
    }

    internal void MarkUnsynced() => _unsynced = true;

    internal void WriteDeferred()
    {
        if (_isWriteDeferred)
        {
            Write(sync: false);
        }
    }

    internal void Sync()
    {
        if (_unsynced)
        {
            Write(sync: true);
        }
    }

    /// <summary>Makes the file current, for a sync of the whole volume.</summary>
    /// <returns>The argument for <see cref="OnVolumeSynced"/>.</returns>
    internal long WriteForVolumeSync()
    {
        lock (_writeLock)
        {
            if (_unsynced)
            {
                Write(sync: false, inPlace: true);
            }

            return _writeCount;
        }
    }

    internal void OnVolumeSynced(long writeCount)
    {
        lock (_writeLock)
        {
            if (writeCount == _writeCount)
            {
                _unsynced = false;
            }
        }
    }

    /// <summary>Stops all further writes, because the path may soon belong to another log.</summary>
    internal void Close()
    {
        lock (_writeLock)
        {
            _closed = true;
        }
    }

    private IEnumerable<string> FormatLines() =>
        _starts.Select(start => string.Create(CultureInfo.InvariantCulture, $"{start.Epoch} {start.StartOffset}"));

    /// <returns>False if nothing has changed.</returns>
    private bool UpdateHistory(EpochHistory history, bool write)
    {
        if (history.Starts == _starts)
        {
            return false;
        }

        ReplaceStarts(history.Starts, write);
        return true;
    }

    private void ReplaceStarts(ImmutableArray<EpochStart> starts, bool write = true)
    {
        _starts = starts;
        if (write)
        {
            Write(sync: false);
        }
    }

    private bool TryLoad()
    {
        if (TextCheckpoint.TryRead(_disk, _path, fields: 2) is not { } entries)
        {
            return false;
        }

        var starts = ImmutableArray.CreateBuilder<EpochStart>(entries.Count);
        foreach (var entry in entries)
        {
            if (!TextCheckpoint.TryParseInt(entry[0], out var epoch)
                || !TextCheckpoint.TryParseLong(entry[1], out var offset))
            {
                return false;
            }

            if (starts.Count > 0)
            {
                var previous = starts[^1];
                if (epoch <= previous.Epoch || offset < previous.StartOffset)
                {
                    return false;
                }
            }

            starts.Add(new EpochStart(epoch, offset));
        }
        _starts = starts.ToImmutable();
        return true;
    }
}
