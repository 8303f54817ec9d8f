using Milena.Model;

namespace Milena.Protocol.Migrations;

/// <summary>A failback of 0.5.0 has no field <c>OriginalCrc</c>, and uses the batch's leader epoch for it.</summary>
public static class Release05Replay
{
    /// <summary>Prepares a batch for a broker of 0.5.0.</summary>
    public static void WriteOriginalCrc(Span<byte> batch, uint originalCrc)
    {
        if (originalCrc != FailbackReplay.NoCrc)
        {
            RecordBatchHeader.SetLeaderEpoch(batch, (int)originalCrc);
        }
    }

    /// <param name="field">The request's <c>OriginalCrc</c>.</param>
    /// <param name="sent">The header before the leader has set its epoch.</param>
    public static uint ReadOriginalCrc(uint field, in RecordBatchHeader sent)
    {
        var isOldReplay = FailbackReplay.HasReplayProducer(sent) && sent.LeaderEpoch != RecordBatchHeader.None;
        return isOldReplay ? (uint)sent.LeaderEpoch : field;
    }
}
