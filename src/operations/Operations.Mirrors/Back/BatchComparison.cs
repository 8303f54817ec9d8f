using System.IO.Hashing;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Compares the records of two batches, whatever their producers, and whatever compaction removed.</summary>
internal static class BatchComparison
{
    /// <summary>Whether the offsets that both batches hold have the same keys and values.</summary>
    /// <exception cref="InvalidDataException">The records cannot be read.</exception>
    public static bool HaveSameRecords(StoredBatch first, StoredBatch second)
    {
        if (first.Header.BaseOffset == second.Header.BaseOffset && GetRecords(first).SequenceEqual(GetRecords(second)))
        {
            return true;
        }

        var firstHashes = HashRecordsByOffset(first);
        return HashRecordsByOffset(second)
            .All(record => firstHashes.GetValueOrDefault(record.Key, record.Value) == record.Value);
    }

    private static ReadOnlySpan<byte> GetRecords(StoredBatch batch) => batch.Bytes.Span[RecordBatchHeader.Size..];

    private static Dictionary<long, (ulong Key, ulong Value)> HashRecordsByOffset(StoredBatch batch)
    {
        var hashes = new Dictionary<long, (ulong Key, ulong Value)>();
        if (batch.Header.RecordCount == 0)
        {
            return hashes;
        }

        using var records = RecordRuns.DecompressRecords(batch);
        var reader = new RecordReader(records.Span);
        while (reader.TryRead(out var record))
        {
            hashes[batch.Header.BaseOffset + record.OffsetDelta] =
                (XxHash3.HashToUInt64(record.Key), XxHash3.HashToUInt64(record.Value));
        }

        return hashes;
    }
}
