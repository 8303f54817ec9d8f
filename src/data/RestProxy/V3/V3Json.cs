using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Milena.RestProxy.V3.Consuming;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Keys;
using Milena.RestProxy.V3.Producing;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3;

/// <summary>The JSON of version 3, whose names are in snake case.</summary>
[JsonSerializable(typeof(Collection<ClusterData>))]
[JsonSerializable(typeof(Collection<BrokerData>))]
[JsonSerializable(typeof(Collection<TopicData>))]
[JsonSerializable(typeof(Collection<ConfigData>))]
[JsonSerializable(typeof(Collection<PartitionData>))]
[JsonSerializable(typeof(PartitionWithOffsetsData))]
[JsonSerializable(typeof(Collection<ReplicaData>))]
[JsonSerializable(typeof(Collection<ReassignmentData>))]
[JsonSerializable(typeof(Collection<ConsumerGroupData>))]
[JsonSerializable(typeof(Collection<ConsumerData>))]
[JsonSerializable(typeof(Collection<ConsumerAssignmentData>))]
[JsonSerializable(typeof(Collection<ConsumerLagData>))]
[JsonSerializable(typeof(ConsumerGroupLagSummaryData))]
[JsonSerializable(typeof(Collection<AclData>))]
[JsonSerializable(typeof(DeletedAcls))]
[JsonSerializable(typeof(CreateAclRequest))]
[JsonSerializable(typeof(CreateAclsRequest))]
[JsonSerializable(typeof(ProduceRecordRequest))]
[JsonSerializable(typeof(ProduceRecordResponse))]
[JsonSerializable(typeof(ProduceBatchRequest))]
[JsonSerializable(typeof(ProduceBatchResponse))]
[JsonSerializable(typeof(IReadOnlyList<ConsumedRecordData>))]
[JsonSerializable(typeof(KeyRecordsData))]
[JsonSerializable(typeof(KeyVersionData))]
[JsonSerializable(typeof(VersionConflictData))]
[JsonSerializable(typeof(ProduceBody))]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(CreateTopicRequest))]
[JsonSerializable(typeof(UpdateTopicRequest))]
[JsonSerializable(typeof(UpdateConfigRequest))]
[JsonSerializable(typeof(AlterConfigsRequest))]
[JsonSerializable(typeof(AlterTopicsConfigsRequest))]
[JsonSerializable(typeof(AlterTopicsConfigsResponse))]
internal sealed partial class V3Json : JsonSerializerContext
{
    public static V3Json Relaxed { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        // Refuse unknown members, because a misspelt name would silently have no effect.
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
