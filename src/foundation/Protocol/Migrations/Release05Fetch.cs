using Milena.Model;

namespace Milena.Protocol.Migrations;

/// <summary>Translates Milena's own fields of a Fetch response to and from the places where 0.5.0 has them.</summary>
/// <remarks>
/// <code>
/// PurgedOffset, DamageEndOffset   SnapshotId.EndOffset; the second only with CORRUPT_MESSAGE
/// CompactionEndEpoch              SnapshotId.Epoch
/// CompactionEndOffset             DivergingEpoch.EndOffset, without a diverging epoch
/// </code>
/// </remarks>
public static class Release05Fetch
{
    private const short FirstVersionWithSnapshotId = 12;

    public static bool HasFieldsToTranslate(FetchResponse.PartitionData data, short version) =>
        version >= FirstVersionWithSnapshotId
        && (data.PurgedOffset > 0 || data.CompactionEndOffset >= 0 || data.DamageEndOffset >= 0);

    /// <summary>Completes a response to a follower or consumer of 0.5.0.</summary>
    public static void WriteOldFields(FetchResponse.PartitionData data)
    {
        if (data.DamageEndOffset >= 0)
        {
            data.SnapshotId.EndOffset = data.DamageEndOffset;
        }
        else if (data.PurgedOffset > 0)
        {
            data.SnapshotId.EndOffset = data.PurgedOffset;
        }

        if (data.CompactionEndOffset >= 0)
        {
            data.SnapshotId.Epoch = data.CompactionEndEpoch;
            data.DivergingEpoch.EndOffset = data.CompactionEndOffset;
        }
    }

    /// <summary>Completes the response of a broker of 0.5.0. That of any other broker stays as it is.</summary>
    public static void ReadOldFields(FetchResponse.PartitionData data)
    {
        if (data.ErrorCode == ErrorCode.CorruptMessage)
        {
            data.DamageEndOffset = Math.Max(data.DamageEndOffset, data.SnapshotId.EndOffset);
            return;
        }

        data.PurgedOffset = Math.Max(data.PurgedOffset, data.SnapshotId.EndOffset);
        if (data.DivergingEpoch is { Epoch: < 0, EndOffset: >= 0 })
        {
            data.CompactionEndEpoch = data.SnapshotId.Epoch;
            data.CompactionEndOffset = data.DivergingEpoch.EndOffset;
        }
    }
}
