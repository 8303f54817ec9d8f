using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>A sequence of requests of one API, for one version of it.</summary>
public sealed record Scenario(string Name, ApiKey Key, Func<short, IEnumerable<Func<Session, IRequestMessage>>> Steps);

/// <summary>
/// The requests sent to Kafka and Milena. Topic names include the API version, to isolate test cases.
/// </summary>
public static partial class Scenarios
{
    private const long Now = 1_700_000_000_000;

    public static readonly Scenario[] All =
    [
        new("topics that exist and do not", ApiKey.Metadata, Metadata),
        new("topics made rightly and wrongly", ApiKey.CreateTopics, CreateTopics),
        new("partitions added rightly and wrongly", ApiKey.CreatePartitions, CreatePartitions),
        new("topics deleted rightly and wrongly", ApiKey.DeleteTopics, DeleteTopics),
        new("batches with one thing wrong at a time", ApiKey.Produce, Produce),
        new("reads in and out of range", ApiKey.Fetch, Fetch),
        new("places of every kind", ApiKey.ListOffsets, ListOffsets),
        new("epochs known and unknown", ApiKey.OffsetForLeaderEpoch, OffsetForLeaderEpoch),
        new("records deleted rightly and wrongly", ApiKey.DeleteRecords, DeleteRecords),
        new("settings of topics", ApiKey.DescribeConfigs, DescribeConfigs),
        new("settings changed one by one", ApiKey.IncrementalAlterConfigs, IncrementalAlterConfigs),
        new("settings replaced", ApiKey.AlterConfigs, AlterConfigs),
        new("coordinators found", ApiKey.FindCoordinator, FindCoordinator),
        new("joins rightly and wrongly", ApiKey.JoinGroup, JoinGroup),
        new("syncs of strangers", ApiKey.SyncGroup, SyncGroup),
        new("heartbeats of strangers", ApiKey.Heartbeat, Heartbeat),
        new("strangers leave", ApiKey.LeaveGroup, LeaveGroup),
        new("offsets committed rightly and wrongly", ApiKey.OffsetCommit, OffsetCommit),
        new("offsets fetched", ApiKey.OffsetFetch, OffsetFetch),
        new("offsets deleted", ApiKey.OffsetDelete, OffsetDelete),
        new("groups described", ApiKey.DescribeGroups, DescribeGroups),
        new("groups deleted", ApiKey.DeleteGroups, DeleteGroups),
        new("groups that the coordinator assigns", ApiKey.ConsumerGroupHeartbeat, ConsumerGroupHeartbeat),
        new("assigned groups described", ApiKey.ConsumerGroupDescribe, ConsumerGroupDescribe),
        new("elections that are not needed", ApiKey.ElectLeaders, ElectLeaders),
        new("reassignments rightly and wrongly", ApiKey.AlterPartitionReassignments, AlterPartitionReassignments),
        new("no reassignments", ApiKey.ListPartitionReassignments, version =>
            [_ => new ListPartitionReassignmentsRequest()]),
        new("an unknown broker unregistered", ApiKey.UnregisterBroker, version =>
            [_ => new UnregisterBrokerRequest { BrokerId = 9 }]),
        new("records deleted with a timeout of zero", ApiKey.DeleteRecords, DeleteRecordsAtOnce),
        new("records produced with a timeout of zero", ApiKey.Produce, ProduceAtOnce),
        new("the cluster", ApiKey.DescribeCluster, DescribeCluster),
        new("producer ids", ApiKey.InitProducerId, InitProducerId),
        new("transactional ids", ApiKey.InitProducerId, InitTransactionalId),
        new("partitions added to transactions", ApiKey.AddPartitionsToTxn, AddPartitionsToTxn),
        new("offsets added to transactions", ApiKey.AddOffsetsToTxn, AddOffsetsToTxn),
        new("transactions ended", ApiKey.EndTxn, EndTxn),
        new("offsets committed in transactions", ApiKey.TxnOffsetCommit, TxnOffsetCommit),
        new("transactions described", ApiKey.DescribeTransactions, DescribeTransactions),
        new("producers described", ApiKey.DescribeProducers, DescribeProducers),
        new("topics a page at a time", ApiKey.DescribeTopicPartitions, DescribeTopicPartitions),
        new("log directories", ApiKey.DescribeLogDirs, DescribeLogDirs),
        new("moves to log directories that there are not", ApiKey.AlterReplicaLogDirs, AlterReplicaLogDirs),
        new("the metadata's quorum", ApiKey.DescribeQuorum, DescribeQuorum),
        new("voters that cannot be added", ApiKey.AddRaftVoter, AddRaftVoter),
        new("voters that cannot be removed", ApiKey.RemoveRaftVoter, RemoveRaftVoter),
        new("features rightly and wrongly", ApiKey.UpdateFeatures, UpdateFeatures),
        new("what has settings", ApiKey.ListConfigResources, ListConfigResources),
        new("share groups joined rightly and wrongly", ApiKey.ShareGroupHeartbeat, ShareGroupHeartbeat),
        new("share groups described", ApiKey.ShareGroupDescribe, ShareGroupDescribe),
        new("streams groups joined rightly and wrongly", ApiKey.StreamsGroupHeartbeat, StreamsGroupHeartbeat),
        new("streams groups described", ApiKey.StreamsGroupDescribe, StreamsGroupDescribe),
        new("records shared", ApiKey.ShareFetch, ShareFetch),
        new("records acknowledged rightly and wrongly", ApiKey.ShareAcknowledge, ShareAcknowledge),
        new("states of share partitions", ApiKey.WriteShareGroupState, ShareGroupStates),
        new("offsets of share groups that there are not", ApiKey.DescribeShareGroupOffsets, DescribeShareGroupOffsets),
        new("offsets of share groups set", ApiKey.AlterShareGroupOffsets, AlterShareGroupOffsets),
        new("offsets of share groups deleted", ApiKey.DeleteShareGroupOffsets, DeleteShareGroupOffsets),
        new("users changed rightly and wrongly", ApiKey.AlterUserScramCredentials, AlterUserScramCredentials),
        new("users described", ApiKey.DescribeUserScramCredentials, DescribeUserScramCredentials),
        new("quotas changed rightly and wrongly", ApiKey.AlterClientQuotas, AlterClientQuotas),
        new("quotas described", ApiKey.DescribeClientQuotas, DescribeClientQuotas),
        new("rules without an authorizer", ApiKey.DescribeAcls, version => [_ => Rules.Filter()]),
        new(
            "rules added without an authorizer",
            ApiKey.CreateAcls,
            version => [_ => new CreateAclsRequest { Creations = [Rules.Topic("a", Rules.Read)] }]),
        new("rules deleted without an authorizer", ApiKey.DeleteAcls, version =>
            [_ => new DeleteAclsRequest { Filters = [Rules.Deletion("a")] }]),
    ];

    /// <summary>Empty, reserved, with illegal characters, or too long.</summary>
    private static readonly string[] InvalidTopicNames = ["", ".", "..", "a/b", "späße", new('x', 250)];

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeCluster(short version)
    {
        yield return _ => new DescribeClusterRequest { IncludeClusterAuthorizedOperations = true };
        if (version >= 1)
        {
            // Endpoint type 2 asks for controllers, and 7 is invalid.
            yield return _ => new DescribeClusterRequest { EndpointType = 2 };
            yield return _ => new DescribeClusterRequest { EndpointType = 7 };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeLogDirs(short version)
    {
        yield return session =>
        {
            FillTopic(session, $"sized-{version}");
            return new DescribeLogDirsRequest { Topics = [new() { Topic = $"sized-{version}", Partitions = [0, 4] }] };
        };
        yield return _ => new DescribeLogDirsRequest { Topics = [] };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AlterReplicaLogDirs(short version)
    {
        static AlterReplicaLogDirsRequest.AlterReplicaLogDir MoveTo(string path, params string[] topics) =>
            new()
            {
                Path = path,
                Topics =
                [
                    .. topics.Select(
                        topic => new AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic
                        {
                            Name = topic,
                            Partitions = [0, 4],
                        }),
                ]
            };
        yield return session =>
        {
            FillTopic(session, $"stays-{version}");
            return new AlterReplicaLogDirsRequest
            {
                Dirs = [MoveTo("/nowhere", $"stays-{version}"), MoveTo("/nowhere/else", $"unknown-{version}")],
            };
        };
        yield return _ => new AlterReplicaLogDirsRequest { Dirs = [MoveTo("", $"stays-{version}")] };
        yield return _ => new AlterReplicaLogDirsRequest { Dirs = [MoveTo("/nowhere", new string('x', 240))] };
        yield return _ => new AlterReplicaLogDirsRequest { Dirs = [MoveTo("/nowhere")] };
        yield return _ => new AlterReplicaLogDirsRequest();
    }

    /// <summary>Creates the topic and writes two batches of three records, with timestamps 1 ms apart.</summary>
    private static void FillTopic(Session session, string topic)
    {
        var id = session.EnsureTopic(topic);
        for (var first = 0; first < 6; first += 3)
        {
            using var builder = new RecordBatchBuilder();
            for (var i = 0; i < 3; i++)
            {
                builder.Add(Now + first + i, null, Encoding.ASCII.GetBytes($"value {first + i}"));
            }

            session.Prepare<ProduceResponse>(ApiKey.Produce, 12, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 60_000,
                TopicData =
                [
                    new()
                    {
                        Name = topic,
                        TopicId = Guid.Empty,
                        PartitionData = [new() { Index = 0, Records = new Records(builder.Build()) }],
                    }
                ],
            });
        }

        Assert.NotEqual(Guid.Empty, id);
    }
}
