using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

public static partial class Scenarios
{
    private static readonly int[] NonPositiveTimeoutsMs = [0, -1];

    private static IEnumerable<Func<Session, IRequestMessage>> ElectLeaders(short version)
    {
        yield return session =>
        {
            session.EnsureTopic($"elected-{version}");
            return new ElectLeadersRequest
            {
                TopicPartitions = [new() { Topic = $"elected-{version}", Partitions = [0, 4] }],
            };
        };
        yield return _ =>
            new ElectLeadersRequest { TopicPartitions = [new() { Topic = "no-such-topic", Partitions = [0] }] };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AlterPartitionReassignments(short version)
    {
        foreach (var replicas in new List<int>?[] { [1], [9], null })
        {
            yield return session =>
            {
                session.EnsureTopic($"reassigned-{version}");
                return new AlterPartitionReassignmentsRequest
                {
                    Topics = [new() { Name = $"reassigned-{version}", Partitions = [new() { Replicas = replicas }] }],
                };
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DeleteRecordsAtOnce(short version) =>
        NonPositiveTimeoutsMs.Select(timeoutMs => (Func<Session, IRequestMessage>)(session =>
        {
            var topic = $"cut-at-once-{version}-{timeoutMs}";
            FillTopic(session, topic);
            return new DeleteRecordsRequest
            {
                TimeoutMs = timeoutMs,
                Topics = [new() { Name = topic, Partitions = [new() { Offset = 2 }] }],
            };
        }));

    private static IEnumerable<Func<Session, IRequestMessage>> ProduceAtOnce(short version) =>
        NonPositiveTimeoutsMs.Select(timeoutMs => (Func<Session, IRequestMessage>)(session =>
        {
            const short topicIdVersion = 13;
            var topic = $"written-at-once-{version}-{timeoutMs}";
            var id = session.EnsureTopic(topic);
            using var builder = new RecordBatchBuilder();
            builder.Add(Now, null, "value"u8.ToArray());
            var nameInRequest = version < topicIdVersion ? topic : "";
            var idInRequest = version < topicIdVersion ? Guid.Empty : id;
            return new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = timeoutMs,
                TopicData =
                [
                    new()
                    {
                        Name = nameInRequest,
                        TopicId = idInRequest,
                        PartitionData = [new() { Records = new Records(builder.Build()) }],
                    },
                ],
            };
        }));
}
