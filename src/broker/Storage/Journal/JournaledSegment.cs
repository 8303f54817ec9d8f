using Milena.Model;

namespace Milena.Storage;

/// <summary>Bytes that a commit has copied, and that are durable once it has synced the journal.</summary>
internal readonly record struct JournaledBytes(JournaledSegment Segment, int EndPosition, long EndOffset);

/// <summary>A log's active segment, from the sync after which the journal may take its records.</summary>
/// <param name="truncations">The log's <see cref="LogSegments.Truncations"/> before that sync.</param>
internal sealed class JournaledSegment(Segment segment, JournalMarker marker, int durablePosition, int truncations)
{
    private volatile int _durablePosition = durablePosition;
    private volatile int _lastFlushBytes;
    private volatile bool _isOpen;

    public Segment Segment => segment;

    public JournalMarker Marker => marker;

    public int Truncations => truncations;

    /// <summary>Whether the marker is durable, and its deletion has not begun.</summary>
    public bool IsOpen { get => _isOpen; set => _isOpen = value; }

    /// <summary>The bytes before it are in the synced file, or in the journal.</summary>
    public int DurablePosition { get => _durablePosition; set => _durablePosition = value; }

    /// <summary>What the last flush has made durable. A busy log's flushes are large and small in turns.</summary>
    public int LastFlushBytes { get => _lastFlushBytes; set => _lastFlushBytes = value; }

    /// <summary>Appends a <see cref="JournalEntry"/> with the bytes that are not durable.</summary>
    /// <returns>Null if there are none or too many, or if the file no longer has them.</returns>
    public JournaledBytes? TryCopyTo(PooledBytes entries, int endPosition)
    {
        var position = _durablePosition;
        var length = endPosition - position;
        if (length is <= 0 or > JournalEntry.MaxBatchBytes)
        {
            return null;
        }

        var entry = entries.Free(JournalEntry.HeaderBytes + length)[..(JournalEntry.HeaderBytes + length)];
        var batches = entry[JournalEntry.HeaderBytes..];
        if (segment.ReadIfPresent(position, batches) < length || FindEndOffset(batches) is not { } endOffset)
        {
            return null;
        }

        JournalEntry.WriteHeader(entry, marker.Key, position);
        entries.Advance(entry.Length);
        return new JournaledBytes(this, endPosition, endOffset);
    }

    /// <returns>Null unless the bytes are whole batches.</returns>
    private static long? FindEndOffset(ReadOnlySpan<byte> batches)
    {
        long? endOffset = null;
        while (!batches.IsEmpty)
        {
            if (RecordBatchHeader.TryRead(batches, out var header) != ErrorCode.None
                || header.SizeInBytes > batches.Length)
            {
                return null;
            }

            endOffset = header.NextOffset;
            batches = batches[header.SizeInBytes..];
        }

        return endOffset;
    }
}
