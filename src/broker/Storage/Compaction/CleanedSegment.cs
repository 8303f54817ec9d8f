using Milena.Model;

namespace Milena.Storage;

/// <summary>The segment that a cleaner writes to take the place of others.</summary>
internal sealed class CleanedSegment : IDisposable
{
    private const int WriteBytes = 1 << 20;
    private readonly PooledBytes _pending;
    private readonly CleanerThrottle _throttle;
    private readonly int _indexIntervalBytes;

    /// <param name="first">Of those that it takes the place of.</param>
    /// <param name="pending">Lent until this one is disposed.</param>
    public CleanedSegment(LogEnvironment environment, Segment first, int indexIntervalBytes, PooledBytes pending, CleanerThrottle throttle)
    {
        (_indexIntervalBytes, _pending, _throttle) = (indexIntervalBytes, pending, throttle);
        _pending.Clear();
        // Where the topic is deleted and made again meanwhile, another cleaner may write in a folder of the same name.
        var mark = $".{environment.NextRandom():x8}{LogFiles.CleanedSuffix}";
        Segment = new Segment(environment.Disk, first.Folder, first.BaseOffset, first.CreatedMs, mark);
        Segment.ResetIndexes();
        Segment.Transactions.File.MakeEmptyAndWritable();
        Segment.File.SetLength(0);
    }

    public Segment Segment { get; }

    /// <summary>Bytes written and waiting.</summary>
    public int Size => Segment.Size + _pending.Length;

    public void Append(ReadOnlySpan<byte> batch)
    {
        if (batch.Length > int.MaxValue - Size) throw new UncleanableLogException("A segment would become larger than 2 GiB.");
        _ = RecordBatchHeader.TryRead(batch, out var header);
        Segment.Index(header, Size, _indexIntervalBytes);
        _pending.Append(batch);
        if (_pending.Length >= WriteBytes) WritePending();
    }

    public void Append(AbortedTransaction abortion) => Segment.Transactions.Append(abortion);

    /// <summary>Makes all of it durable.</summary>
    public void Finish()
    {
        WritePending();
        Segment.Seal(trim: false);
        Segment.Sync();
    }

    /// <summary>Deletes the files, unless the log has begun to take them: after a swap that failed halfway, they are all that is left.</summary>
    public void Dispose()
    {
        if (Segment.Path.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal)) Segment.Discard();
    }

    private void WritePending()
    {
        if (_pending.Length == 0) return;
        _throttle.Take(_pending.Length);
        Segment.Write(_pending.Span);
        Segment.Publish(Size);
        _pending.Clear();
    }
}
