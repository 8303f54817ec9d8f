namespace Milena.Model;

/// <summary>How a failback marks the batches that it replays outside of transactions.</summary>
/// <remarks>
/// The replay replaces a batch's producer, and so its CRC. It sends the original CRC in the request's field
/// <c>OriginalCrc</c>. A Milena leader recognizes the original by that CRC if its producer resends it.
/// </remarks>
internal static class FailbackReplay
{
    /// <summary>The base of the replay's producer ids. Clusters assign ids upward, and never reach it.</summary>
    public const long FirstProducerId = 1L << 62;

    /// <summary>The prefix of the transactional ids with which transactions are replayed.</summary>
    public const string TransactionalIdPrefix = "milena-back-";

    /// <summary>The original CRC of a batch that no leader needs to recognize.</summary>
    public const uint NoCrc = 0;

    public static bool HasReplayProducer(in RecordBatchHeader header) => header.ProducerId >= FirstProducerId;

    /// <summary>The CRC to send with the replay of a batch. Only an idempotent producer resends its batches.</summary>
    public static uint GetOriginalCrc(in RecordBatchHeader original) =>
        original is { HasProducerId: true, IsTransactional: false } ? original.Crc : NoCrc;
}
