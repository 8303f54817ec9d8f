namespace Milena.Model;

/// <summary>
/// A batch that covers offsets and has no records, like those that compaction leaves. Consumers step over it.
/// </summary>
internal static class EmptyBatch
{
    public static byte[] Create(long baseOffset, int offsets, int leaderEpoch)
    {
        const int none = RecordBatchHeader.None;
        var batch = new byte[RecordBatchHeader.Size];
        var header = new RecordBatchHeader(
            baseOffset,
            RecordBatchHeader.MinBatchLength,
            leaderEpoch,
            Crc: 0,
            Attributes: 0,
            LastOffsetDelta: offsets - 1,
            BaseTimestamp: none,
            MaxTimestamp: none,
            ProducerId: none,
            ProducerEpoch: none,
            BaseSequence: none,
            RecordCount: 0);
        header.Write(batch);
        RecordBatchHeader.SetCrc(batch);
        return batch;
    }
}
