using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Host.Membership;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Host.Recovery;

/// <summary>What a stopped node has on its disks. As JSON, it is the file of <c>cluster recover --export</c>.</summary>
/// <param name="Quorum">The address that the node has from now on.</param>
internal sealed record Survivor(
    string ClusterId,
    int NodeId,
    Guid DirectoryId,
    QuorumEndpoint Quorum,
    SurvivingMetadata Metadata,
    IReadOnlyList<SurvivingLog> Logs)
{
    /// <exception cref="JsonException">The text is no export.</exception>
    public static Survivor Parse(string json) =>
        JsonSerializer.Deserialize(json, SurvivorJson.Default.Survivor) ?? throw new JsonException("It is empty.");

    public string ToJson() => JsonSerializer.Serialize(this, SurvivorJson.Default.Survivor);

    public Voter ToVoter() => new(new ReplicaKey(NodeId, DirectoryId), [Quorum]);
}

/// <summary>The content of <see cref="IntactMetadata"/>, in the encoding of the metadata log.</summary>
internal sealed record SurvivingMetadata(
    EpochEnd End, EpochEnd AcknowledgedEnd, long TimestampMs, byte[] Voters, IReadOnlyList<byte[]> Records)
{
    /// <exception cref="InvalidDataException">This version cannot read a record.</exception>
    public MetadataImage DecodeImage() => MetadataImage.Empty.With([.. Records.Select(DecodeRecord)]);

    /// <exception cref="InvalidDataException">The bytes are damaged.</exception>
    public LogLineage DecodeLineage() => new(DecodeVoters().RecoveryEpoch, End.Epoch);

    /// <exception cref="InvalidDataException">The bytes are damaged.</exception>
    public VoterSet DecodeVoters() =>
        VoterList.TryDecode(Voters) ?? throw new InvalidDataException("The voters of an export cannot be read.");

    private static IMessage DecodeRecord(byte[] bytes)
    {
        if (!MetadataRecords.TryDecode(bytes, out var record))
        {
            throw new InvalidDataException("An export has metadata that this version cannot read.");
        }

        return record;
    }
}

/// <summary>The log of one partition.</summary>
/// <param name="TopicId">Empty if the folder names none.</param>
/// <param name="IsKnown">Whether the node's own metadata has or had this topic.</param>
/// <param name="End">The leader epoch of the last batch, and the offset after it. The epoch is -1 without one.</param>
/// <param name="MaxProducerId">Of the newest segment with batches.</param>
internal sealed record SurvivingLog(
    string Topic, int Partition, Guid TopicId, bool IsKnown, Guid DirectoryId, EpochEnd End, long MaxProducerId)
{
    public bool BelongsTo(TopicImage topic) => Topic == topic.Name && (TopicId == topic.Id || TopicId == Guid.Empty);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Survivor))]
internal sealed partial class SurvivorJson : JsonSerializerContext;
