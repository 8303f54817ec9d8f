using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>How an append differs from the stored append with the same id.</summary>
public enum AppendDifference
{
    None,
    RecordCount,

    /// <summary>Only the client can tell whether the values differ, or merely their encryption or schema id.</summary>
    ValueBytes,
}

/// <summary>
/// Compares an append with what the log still has of its first attempt. Timestamps and headers do not count, because a
/// retry may have new ones.
/// </summary>
internal static class AppendComparison
{
    /// <param name="version">The offset of the stored record that has the append id.</param>
    public static async ValueTask<AppendDifference> CompareAsync(KeyView view, KeyAppend append, long version)
    {
        if (view.FindLast(append.Key, below: version + 1) is not { } last || last.Offset != version)
        {
            return AppendDifference.None;
        }

        await view.MoveToAsync(last);
        if (!view.TryRead(last, out _))
        {
            return AppendDifference.None;
        }

        // A restore or a failback forms new batches, with a producer id. Only an original batch tells where the append
        // began, and it does so even after compaction.
        var header = view.Header;
        var stored = HashValues(view.Records, append.Key, lastOffsetDelta: version - header.BaseOffset);
        var isOriginalBatch = !header.HasProducerId && stored.Count == header.RecordCount;
        if (isOriginalBatch && version - header.BaseOffset + 1 != append.RecordCount)
        {
            return AppendDifference.RecordCount;
        }

        var sent = HashSentValues(append);
        var isSame = stored.TakeLast(sent.Count).SequenceEqual(sent.TakeLast(stored.Count));
        return isSame ? AppendDifference.None : AppendDifference.ValueBytes;
    }

    private static List<KeyHash?> HashSentValues(KeyAppend append)
    {
        ReadOnlySpan<byte> batch = append.Batch.Span;
        RecordBatchHeader.TryRead(batch, out var header);
        using var unpacked = KeyBatches.Unpack(header, batch);
        var records = unpacked is null ? batch[RecordBatchHeader.Size..] : unpacked.Span;
        return HashValues(records, append.Key, header.LastOffsetDelta);
    }

    /// <returns>The hashes of the key's values that follow its previous append; null for a tombstone.</returns>
    private static List<KeyHash?> HashValues(ReadOnlySpan<byte> records, KeyHash key, long lastOffsetDelta)
    {
        var values = new List<KeyHash?>();
        var reader = new RecordReader(records);
        while (reader.TryRead(out var record) && record.OffsetDelta <= lastOffsetDelta)
        {
            if (!record.HasKey || KeyHash.Of(record.Key) != key)
            {
                continue;
            }

            values.Add(record.HasValue ? KeyHash.Of(record.Value) : null);
            var endsEarlierAppend = record.OffsetDelta < lastOffsetDelta && !KeyBatches.AppendIdOf(record).IsEmpty;
            if (endsEarlierAppend)
            {
                values.Clear();
            }
        }

        return values;
    }
}
