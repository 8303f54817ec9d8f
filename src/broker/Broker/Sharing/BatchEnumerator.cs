using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>Enumerates the batches of a log slice lazily, and reads no further than the caller asks.</summary>
/// <param name="aborted">Transactions whose records consumers must not see.</param>
internal sealed class BatchEnumerator(IRecordsSource slice, IReadOnlyList<AbortedTransaction> aborted)
{
    /// <summary>
    /// The size of one read: it covers many small batches, or little more than the header of a large one.
    /// </summary>
    private const int ChunkBytes = 8 << 10;

    /// <summary>The offset range and byte range of each batch that has been enumerated.</summary>
    private readonly List<(long First, long Last, int Start, int End)> _batchPositions = [];

    /// <param name="beforeEach">
    /// Called with each batch's header and position before the batch is returned; null if the caller need not read the
    /// records.
    /// </param>
    public IEnumerable<LogBatch> Batches(Action<RecordBatchHeader, int>? beforeEach = null)
    {
        foreach (var (header, position) in ReadHeaders(slice))
        {
            _batchPositions.Add((header.BaseOffset, header.LastOffset, position, position + header.SizeInBytes));
            var hasRecords = !header.IsControl && !IsAborted(header);
            if (hasRecords)
            {
                beforeEach?.Invoke(header, position);
            }

            yield return new LogBatch(header.BaseOffset, header.LastOffset, hasRecords);
        }
    }

    /// <summary>Reads the header and byte position of each complete batch in a slice.</summary>
    public static IEnumerable<(RecordBatchHeader Header, int Position)> ReadHeaders(IRecordsSource slice)
    {
        var chunk = BytePool.Rent(ChunkBytes);
        try
        {
            var chunkStart = 0;
            var chunkLength = 0;
            var position = 0;
            while (true)
            {
                if (position + RecordBatchHeader.Size > chunkStart + chunkLength)
                {
                    chunkLength = slice.Read(position, chunk.AsSpan(0, ChunkBytes));
                    chunkStart = position;
                }

                var bufferedBytes = Math.Max(0, chunkStart + chunkLength - position);
                var error = RecordBatchHeader.TryRead(
                    chunk.AsSpan(position - chunkStart, bufferedBytes), out var header);

                // The last batch may be incomplete.
                if (error != ErrorCode.None || header.SizeInBytes > slice.Length - position)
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

    /// <summary>
    /// The bytes of the batches that contain a range of offsets. The result takes ownership of the slice.
    /// </summary>
    public Records RecordsOf(long first, long last)
    {
        var start = _batchPositions.Find(batch => batch.Last >= first).Start;
        var end = _batchPositions.FindLast(batch => batch.First <= last).End;
        return new Records(new SubSlice(slice, start, end - start));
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
    private sealed class SubSlice(IRecordsSource slice, int start, int length) : IRecordsSource
    {
        public int Length => length;

        public bool IsInMemory => slice.IsInMemory;

        public int Read(int position, Span<byte> destination)
        {
            if (position < 0 || position >= length)
            {
                return 0;
            }

            var count = Math.Min(destination.Length, length - position);
            return slice.Read(start + position, destination[..count]);
        }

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
