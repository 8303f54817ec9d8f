using Milena.Model;

namespace Milena.Storage;

/// <summary>The segment that the cleaner or a repair writes to replace other segments.</summary>
internal sealed class CleanedSegment : IDisposable
{
    private const int WriteThresholdBytes = 1 << 20;
    private readonly PooledBytes _pending;
    private readonly CleanerThrottle? _throttle;
    private readonly int _indexIntervalBytes;

    /// <param name="first">The first of the segments that the new segment replaces.</param>
    /// <param name="pending">A write buffer, borrowed until this object is disposed.</param>
    /// <param name="baseOffset">Null to use the base offset of <paramref name="first"/>.</param>
    public CleanedSegment(
        LogEnvironment environment,
        Segment first,
        int indexIntervalBytes,
        PooledBytes pending,
        CleanerThrottle? throttle,
        long? baseOffset = null)
    {
        _indexIntervalBytes = indexIntervalBytes;
        _pending = pending;
        _throttle = throttle;
        _pending.Clear();
        // Use a random file name: if the topic is deleted and created again meanwhile, another cleaner thread may write
        // to the same folder.
        var fileSuffix = $".{environment.NextRandom():x8}{LogFiles.CleanedSuffix}";
        Segment = new Segment(
            environment.Disk, first.Folder, baseOffset ?? first.BaseOffset, first.CreatedMs, fileSuffix);
        Segment.ResetIndexes();
        Segment.Transactions.File.MakeEmptyAndWritable();
        Segment.File.SetLength(0);
    }

    public Segment Segment { get; }

    /// <summary>Bytes written plus bytes still in the buffer.</summary>
    public int Size => Segment.Size + _pending.Length;

    public void Append(ReadOnlySpan<byte> batch)
    {
        if (batch.Length > int.MaxValue - Size)
        {
            throw new UncleanableLogException("A segment would become larger than 2 GiB.");
        }

        _ = RecordBatchHeader.TryRead(batch, out var header);
        Segment.IndexBatch(header, Size, _indexIntervalBytes);
        _pending.Append(batch);
        if (_pending.Length >= WriteThresholdBytes)
        {
            WritePending();
        }
    }

    public void Append(AbortedTransaction abortedTransaction) => Segment.Transactions.Append(abortedTransaction);

    /// <summary>Writes the buffer, seals the segment and makes it durable.</summary>
    public void Finish()
    {
        WritePending();
        Segment.Seal(trim: false);
        Segment.Sync();
    }

    /// <summary>
    /// Deletes the files unless the swap has begun: after a swap that failed halfway, they may be the only copy of the
    /// records.
    /// </summary>
    public void Dispose()
    {
        if (Segment.Path.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal))
        {
            Segment.Discard();
        }
    }

    private void WritePending()
    {
        if (_pending.Length == 0)
        {
            return;
        }

        _throttle?.WaitForQuota(_pending.Length);
        Segment.Write(_pending.Span);
        Segment.Publish(Size);
        _pending.Clear();
    }
}
