using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Writes <see cref="SegmentPadding"/> ahead of the appends of a log that is synced often and in small steps. Only the
/// log's writer calls it.
/// </summary>
/// <remarks>
/// The sync of a file that has grown must also store the new length and blocks. The sync of overwritten blocks stores
/// only those. <c>fallocate</c> does not help, because the first write to each block still changes the file's metadata.
/// </remarks>
internal sealed class LogPadder(LogFolder folder, LogFlusher flusher)
{
    /// <summary>The number of syncs by which a log is judged.</summary>
    public const int MinSyncs = 16;

    private const int MaxMsPerSync = 100;

    /// <summary>With larger steps, writing every block twice costs more than the metadata.</summary>
    private const int MaxBytesPerSync = 16 << 10;

    /// <summary>The sync that stores new padding is slow, so it should be rarer than one in a hundred.</summary>
    private const int SyncsPerPadding = 256;

    private const int MinPaddingBytes = 64 << 10;
    private const int MaxPaddingBytes = 1 << 20;
    private const int WriteBytes = 64 << 10;

    private static readonly Lazy<byte[]> Padding = new(() => SegmentPadding.Create(WriteBytes + SegmentPadding.Period));

    // The sample: what has happened since the last decision.
    private long _sampleStartMs = folder.Environment.MonotonicMs;
    private long _syncsBeforeSample;
    private long _sampleBytes;

    /// <summary>Extends the padding if the next append would pass its end, and the log gains from it.</summary>
    public void PadBeforeAppend(Segment active, int appendBytes)
    {
        _sampleBytes += appendBytes;
        var appendEnd = (long)active.Size + appendBytes;
        var syncs = flusher.RecordSyncCount - _syncsBeforeSample;
        if (syncs < MinSyncs || appendEnd <= active.PaddedLength)
        {
            return;
        }

        var paddingBytes = ChoosePaddingBytes(syncs);
        _sampleStartMs = folder.Environment.MonotonicMs;
        _syncsBeforeSample += syncs;
        _sampleBytes = 0;

        var paddedLength = (int)Math.Min(appendEnd + paddingBytes, folder.Settings.SegmentBytes);
        if (paddedLength > appendEnd)
        {
            PadUnlessShort(active, paddedLength);
        }
    }

    /// <returns>0 if the log should grow with its appends.</returns>
    private long ChoosePaddingBytes(long syncs)
    {
        var bytesPerSync = _sampleBytes / syncs;
        var msPerSync = (folder.Environment.MonotonicMs - _sampleStartMs) / syncs;
        // Recovery looks for padding at the file's end, where a preallocated file has zeros.
        if (folder.Settings.Preallocate || bytesPerSync > MaxBytesPerSync || msPerSync > MaxMsPerSync)
        {
            return 0;
        }

        return Math.Clamp(bytesPerSync * SyncsPerPadding, MinPaddingBytes, MaxPaddingBytes);
    }

    private static void PadUnlessShort(Segment active, int paddedLength)
    {
        try
        {
            // Count the padding first, so that a part of it is cut off too.
            var position = Math.Max(active.Size, active.PaddedLength);
            active.PaddedLength = paddedLength;
            while (position < paddedLength)
            {
                var count = Math.Min(WriteBytes, paddedLength - position);
                active.File.Write(position, Padding.Value.AsSpan(position % SegmentPadding.Period, count));
                position += count;
            }
        }
        catch (Exception error) when (Shortages.Classify(error) is Shortage.Space or Shortage.Memory)
        {
            // The records may still fit. If they do not, their own write reports the shortage.
            active.CutToSize();
        }
    }
}
