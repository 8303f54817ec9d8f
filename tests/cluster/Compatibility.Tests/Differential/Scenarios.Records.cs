using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios of producing, reading and deleting records.</summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> Produce(short version)
    {
        var topic = $"produce-{version}";
        ProduceRequest ProduceTo(string name, Guid id, int partition, byte[]? batch, short acks = -1)
        {
            var topicName = version >= 13 ? "" : name;
            var topicId = version >= 13 ? id : Guid.Empty;
            var records = batch is null ? default : new Records(batch);
            return new()
            {
                Acks = acks,
                TimeoutMs = 60_000,
                TopicData =
                [
                    new()
                    {
                        Name = topicName,
                        TopicId = topicId,
                        PartitionData = [new() { Index = partition, Records = records }]
                    }
                ],
            };
        }

        Func<Session, IRequestMessage> ProduceBatch(Func<byte[]> make) =>
            session => ProduceTo(topic, session.EnsureTopic(topic), 0, make());
        yield return ProduceBatch(() => Wrong.ValidBatch());
        foreach (var codec in Enum.GetValues<CompressionCodec>())
        {
            yield return ProduceBatch(() => Wrong.ValidBatch(codec));
        }

        foreach (var (_, make) in Wrong.All)
        {
            yield return ProduceBatch(make);
        }

        yield return session => ProduceTo(topic, session.EnsureTopic(topic), 5, Wrong.ValidBatch());
        yield return session => ProduceTo(topic, session.EnsureTopic(topic), -1, Wrong.ValidBatch());
        yield return _ => ProduceTo("no-such-topic", Guid.NewGuid(), 0, Wrong.ValidBatch());
        yield return session => ProduceTo(topic, session.EnsureTopic(topic), 0, Wrong.ValidBatch(), acks: 2);
        yield return session => ProduceTo(topic, session.EnsureTopic(topic), 0, []);
        yield return session => ProduceTo(
            $"compacted-{version}",
            session.EnsureTopic($"compacted-{version}", 1, ("cleanup.policy", "compact")),
            0,
            Wrong.ValidBatch());
        yield return session => ProduceTo(
            $"small-{version}",
            session.EnsureTopic($"small-{version}", 1, ("max.message.bytes", "100")),
            0,
            Wrong.ValidBatch());
        yield return session =>
            ProduceTo($"stamped-{version}", session.EnsureTopic(
                $"stamped-{version}", 1, ("message.timestamp.type", "LogAppendTime")), 0, Wrong.ValidBatch());
        yield return session =>
            ProduceTo($"young-{version}", session.EnsureTopic(
                $"young-{version}", 1, ("message.timestamp.before.max.ms", "1000")), 0, Wrong.ValidBatch());
    }

    private static IEnumerable<Func<Session, IRequestMessage>> Fetch(short version)
    {
        var topic = $"fetch-{version}";
        FetchRequest FetchFrom(
            Session session,
            long offset,
            int partition = 0,
            string? name = null,
            int maxBytes = 1 << 20,
            int partitionMaxBytes = 1 << 20,
            int epoch = -1,
            sbyte isolation = 0,
            Guid? id = null)
        {
            var topicName = name ?? topic;
            var topicId = Guid.Empty;
            if (version >= 13)
            {
                topicName = "";
                topicId = id ?? session.EnsureTopic(topic);
            }

            var fetchPartition = new FetchRequest.FetchPartition
            {
                Partition = partition,
                FetchOffset = offset,
                PartitionMaxBytes = partitionMaxBytes,
                CurrentLeaderEpoch = version >= 9 ? epoch : -1
            };
            return new()
            {
                MaxWaitMs = 10,
                MinBytes = 1,
                MaxBytes = maxBytes,
                IsolationLevel = isolation,
                SessionId = 0,
                SessionEpoch = -1,
                Topics = [new() { Topic = topicName, TopicId = topicId, Partitions = [fetchPartition] }],
            };
        }

        yield return session =>
        {
            FillTopic(session, topic);
            return FetchFrom(session, 0);
        };
        yield return session => FetchFrom(session, 3);
        yield return session => FetchFrom(session, 6);
        yield return session => FetchFrom(session, 7);
        yield return session => FetchFrom(session, -1);
        yield return session => FetchFrom(session, 0, partition: 9);
        yield return session => FetchFrom(session, 0, name: "no-such-topic", id: Guid.NewGuid());
        yield return session => FetchFrom(session, 0, maxBytes: 1, partitionMaxBytes: 1);
        yield return session => FetchFrom(session, 0, partitionMaxBytes: 0);
        yield return session => FetchFrom(session, 0, isolation: 1);
        yield return session => FetchFrom(session, 0, epoch: 99);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> ListOffsets(short version)
    {
        var topic = $"places-{version}";
        ListOffsetsRequest ListAt(
            long timestamp, int partition = 0, string? name = null, sbyte isolation = 0, int epoch = -1)
        {
            var requestedPartition = new ListOffsetsRequest.ListOffsetsPartition
            {
                PartitionIndex = partition,
                Timestamp = timestamp,
                CurrentLeaderEpoch = version >= 4 ? epoch : -1,
            };
            return new()
            {
                ReplicaId = -1,
                IsolationLevel = version >= 2 ? isolation : (sbyte)0,
                Topics = [new() { Name = name ?? topic, Partitions = [requestedPartition] }],
            };
        }

        yield return session =>
        {
            FillTopic(session, topic);
            return ListAt(-1);
        };

        // Negative timestamps are special queries, such as -1 for the latest and -2 for the earliest offset.
        for (var timestamp = -7L; timestamp <= 0; timestamp++)
        {
            var capturedTimestamp = timestamp;
            yield return _ => ListAt(capturedTimestamp);
        }

        yield return _ => ListAt(Now);
        yield return _ => ListAt(Now + 2);
        yield return _ => ListAt(Now + 1_000_000);
        yield return _ => ListAt(-1, isolation: 1);
        yield return _ => ListAt(-1, partition: 5);
        yield return _ => ListAt(-1, name: "no-such-topic");
        yield return _ => ListAt(-1, epoch: 77);
        yield return _ =>
        {
            var duplicateRequest = ListAt(-1);
            duplicateRequest.Topics[0].Partitions.Add(new() { PartitionIndex = 0, Timestamp = -2 });
            return duplicateRequest;
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> OffsetForLeaderEpoch(short version)
    {
        var topic = $"epochs-{version}";
        OffsetForLeaderEpochRequest QueryEpoch(int epoch, int current = -1, int partition = 0) => new()
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions = [new() { Partition = partition, LeaderEpoch = epoch, CurrentLeaderEpoch = current }],
                },
            ],
        };
        yield return session =>
        {
            FillTopic(session, topic);
            return QueryEpoch(0);
        };
        yield return _ => QueryEpoch(-1);
        yield return _ => QueryEpoch(50);
        yield return _ => QueryEpoch(0, current: 50);
        yield return _ => QueryEpoch(0, partition: 5);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DeleteRecords(short version)
    {
        var topic = $"cut-{version}";
        DeleteRecordsRequest DeleteBelow(long offset, int partition = 0, string? name = null) => new()
        {
            TimeoutMs = 60_000,
            Topics =
            [
                new() { Name = name ?? topic, Partitions = [new() { PartitionIndex = partition, Offset = offset }] },
            ],
        };
        yield return session =>
        {
            FillTopic(session, topic);
            return DeleteBelow(2);
        };
        yield return _ => DeleteBelow(1);
        yield return _ => DeleteBelow(7);
        yield return _ => DeleteBelow(-2);
        yield return _ => DeleteBelow(-1);
        yield return _ => DeleteBelow(0, partition: 5);
        yield return _ => DeleteBelow(0, name: "no-such-topic");
        foreach (var (name, policy) in new[] { ("compacted", "compact"), ("spaced", " compact ") })
        {
            yield return session =>
            {
                session.EnsureTopic($"cut-{name}-{version}", 1, ("cleanup.policy", policy));
                return DeleteBelow(0, name: $"cut-{name}-{version}");
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> InitProducerId(short version)
    {
        yield return session =>
        {
            // The broker may still be waiting for its first block of producer ids.
            Session.Await("a producer id", () => session.Prepare<InitProducerIdResponse>(
                ApiKey.InitProducerId, 4,
                new InitProducerIdRequest
                {
                    TransactionalId = null,
                    TransactionTimeoutMs = 1000,
                }).ErrorCode == ErrorCode.None);

            return new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 1000 };
        };
        if (version >= 3)
        {
            yield return _ => new InitProducerIdRequest
            {
                TransactionalId = null,
                TransactionTimeoutMs = 1000,
                ProducerId = 5,
                ProducerEpoch = 1,
            };
        }
    }
}
