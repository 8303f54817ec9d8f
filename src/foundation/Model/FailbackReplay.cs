namespace Milena.Model;

/// <summary>How a failback marks the batches that it replays outside of transactions.</summary>
/// <remarks>
/// The replay replaces a batch's producer, and so its CRC. It sends the original CRC in the field of the leader epoch,
/// which every leader overwrites. A Milena leader recognizes the original by that CRC if its producer resends it.
/// </remarks>
internal static class FailbackReplay
{
    /// <summary>The base of the replay's producer ids. Clusters assign ids upward, and never reach it.</summary>
    public const long FirstProducerId = 1L << 62;

    /// <summary>The prefix of the transactional ids with which transactions are replayed.</summary>
    public const string TransactionalIdPrefix = "milena-back-";

    public static bool HasReplayProducer(in RecordBatchHeader header) => header.ProducerId >= FirstProducerId;

    /// <summary>The leader epoch to send with the replay of a batch.</summary>
    public static int EncodeOriginalCrc(in RecordBatchHeader original) =>
        original is { HasProducerId: true, IsTransactional: false } ? (int)original.Crc : RecordBatchHeader.None;

    /// <param name="sent">The header before the leader has set its epoch.</param>
    /// <returns>Null unless the batch is the replay of an idempotent producer's.</returns>
    public static uint? FindOriginalCrc(in RecordBatchHeader sent)
    {
        var isPlainReplay = HasReplayProducer(sent) && !sent.IsTransactional;
        return isPlainReplay && sent.LeaderEpoch != RecordBatchHeader.None ? (uint)sent.LeaderEpoch : null;
    }
}
