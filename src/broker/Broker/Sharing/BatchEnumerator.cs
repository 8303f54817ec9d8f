using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>Enumerates the batches of a log slice lazily, and reads no further than the caller asks.</summary>
/// <param name="aborted">Transactions whose records consumers must not see.</param>
internal sealed class BatchEnumerator(LogSlice slice, IReadOnlyList<AbortedTransaction> aborted)
{
    /// <summary>The size of one read: it covers many small batches, or little more than the header of a large one.</summary>
    private const int ChunkBytes = 8 << 10;

    /// <summary>Where each batch was, in the slice.</summary>
    private readonly List<(long First, long Last, int Start, int End)> _seen = [];

    /// <param name="beforeEach">
    /// Called with each batch's header and position before the batch is returned; null if the caller need not read the records.
    /// </param>
    public IEnumerable<LogBatch> Batches(Action<RecordBatchHeader, int>? beforeEach = null)
    {
        foreach (var (header, position) in HeadersOf(slice))
        {
            _seen.Add((header.BaseOffset, header.LastOffset, position, position + header.SizeInBytes));
            var hasRecords = !header.IsControl && !IsAborted(header);
            if (hasRecords)
            {
                beforeEach?.Invoke(header, position);
            }

            yield return new LogBatch(header.BaseOffset, header.LastOffset, hasRecords);
        }
    }

    /// <summary>The headers of the whole batches in a slice, and where these begin in it.</summary>
    public static IEnumerable<(RecordBatchHeader Header, int Position)> HeadersOf(LogSlice slice)
    {
        var chunk = BytePool.Rent(ChunkBytes);
        try
        {
            var chunkStart = 0;
            var chunkLength = 0;
            for (var position = 0; ;)
            {
                if (position + RecordBatchHeader.Size > chunkStart + chunkLength)
                {
                    (chunkStart, chunkLength) = (position, slice.Read(position, chunk.AsSpan(0, ChunkBytes)));
                }

                // The last batch may be cut.
                if (RecordBatchHeader.TryRead(
                    chunk.AsSpan(position - chunkStart, Math.Max(0, chunkStart + chunkLength - position)), out var header) != ErrorCode.None
                    || header.SizeInBytes > slice.Length - position)
                {
                    yield break;
                }

                yield return (header, position);
                position += header.SizeInBytes;
            }
        }
        finally
        {
            BytePool.Return(chunk);
        }
    }

    /// <summary>The bytes of the batches that contain a range of offsets. The result takes ownership of the slice.</summary>
    public Records RecordsOf(long first, long last)
    {
        var start = _seen.Find(batch => batch.Last >= first).Start;
        var end = _seen.FindLast(batch => batch.First <= last).End;
        return new Records(new Stretch(slice, start, end - start));
    }

    private bool IsAborted(RecordBatchHeader header)
    {
        if (header.IsTransactional)
        {
            foreach (var transaction in aborted)
            {
                if (transaction.ProducerId == header.ProducerId && transaction.FirstOffset <= header.BaseOffset
                    && transaction.LastOffset >= header.BaseOffset)
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>A part of a slice.</summary>
    private sealed class Stretch(LogSlice slice, int start, int length) : IRecordsSource
    {
        public int Length => length;

        public bool IsInMemory => slice.IsInMemory;

        public int Read(int position, Span<byte> destination) =>
            position < 0 || position >= length ? 0 : slice.Read(start + position, destination[..Math.Min(destination.Length, length - position)]);

        public bool TryGetFile([NotNullWhen(true)] out SafeFileHandle? file, out long fileStart)
        {
            var found = slice.TryGetFile(out file, out fileStart);
            fileStart += start;
            return found;
        }

        public void ReleaseFile() => slice.ReleaseFile();

        public void Dispose() => slice.Dispose();
    }
}
