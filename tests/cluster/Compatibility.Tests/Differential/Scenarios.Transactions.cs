using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Scenarios of transactions. Each step initializes the producer that it needs, because Kafka and Milena assign
/// different producer ids.
/// </summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> InitTransactionalId(short version)
    {
        InitProducerIdRequest Init(string id, int timeoutMs = 60_000) =>
            new() { TransactionalId = id, TransactionTimeoutMs = timeoutMs };
        yield return session =>
        {
            InitTransactionalProducer(session, $"init-{version}");
            return Init($"init-{version}");
        };
        yield return _ => Init($"init-new-{version}");
        yield return _ => Init("");
        yield return _ => Init($"init-late-{version}", timeoutMs: 0);
        // One millisecond above the default transaction.max.timeout.ms.
        yield return _ => Init($"init-late-{version}", timeoutMs: 900_001);
        if (version >= 3)
        {
            foreach (var (idDelta, epochDelta) in ((int, int)[])[(0, 0), (0, 1), (1, 0)])
            {
                yield return session =>
                {
                    var producer = InitTransactionalProducer(session, $"init-again-{version}");
                    var request = Init($"init-again-{version}");
                    request.ProducerId = producer.ProducerId + idDelta;
                    request.ProducerEpoch = (short)(producer.ProducerEpoch + epochDelta);
                    return request;
                };
            }

            yield return _ => new InitProducerIdRequest
            {
                TransactionalId = $"init-{version}",
                TransactionTimeoutMs = 60_000,
                ProducerId = 5,
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AddPartitionsToTxn(short version)
    {
        var topic = $"added-{version}";
        AddPartitionsToTxnRequest Add(
            string id, long producerId, int epoch, bool verify = false, params string[] topics)
        {
            List<AddPartitionsToTxnRequest.AddPartitionsToTxnTopic> requestTopics =
            [
                .. topics.Select(
                    name => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic { Name = name, Partitions = [0] })
            ];
            return version >= 4
                ? new()
                {
                    Transactions =
                    [
                        new()
                        {
                            TransactionalId = id,
                            ProducerId = producerId,
                            ProducerEpoch = (short)epoch,
                            VerifyOnly = verify,
                            Topics = requestTopics,
                        }
                    ]
                }
                : new()
                {
                    V3AndBelowTransactionalId = id,
                    V3AndBelowProducerId = producerId,
                    V3AndBelowProducerEpoch = (short)epoch,
                    V3AndBelowTopics = requestTopics
                };
        }

        yield return session =>
        {
            session.EnsureTopic(topic);
            var producer = InitTransactionalProducer(session, $"add-{version}");
            return Add($"add-{version}", producer.ProducerId, producer.ProducerEpoch, topics: topic);
        };
        yield return _ => Add($"add-unknown-{version}", 5, 0, topics: topic);
        foreach (var (idDelta, epochDelta) in ((int, int)[])[(0, 1), (1, 0)])
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-wrong-{version}");
                return Add(
                    $"add-wrong-{version}",
                    producer.ProducerId + idDelta,
                    producer.ProducerEpoch + epochDelta,
                    topics: topic);
            };
        }

        if (version >= 4)
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-verify-{version}");
                return Add(
                    $"add-verify-{version}", producer.ProducerId, producer.ProducerEpoch, verify: true, topics: topic);
            };
        }
        else
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-{version}");
                return Add(
                    $"add-{version}", producer.ProducerId, producer.ProducerEpoch, topics: [topic, "no-such-topic"]);
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AddOffsetsToTxn(short version)
    {
        AddOffsetsToTxnRequest Add(string id, long producerId, int epoch) =>
            new() { TransactionalId = id, ProducerId = producerId, ProducerEpoch = (short)epoch, GroupId = "any" };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            var producer = InitTransactionalProducer(session, $"offsets-{version}");
            return Add($"offsets-{version}", producer.ProducerId, producer.ProducerEpoch);
        };
        yield return _ => Add($"offsets-unknown-{version}", 5, 0);
        yield return session =>
        {
            var producer = InitTransactionalProducer(session, $"offsets-{version}");
            return Add($"offsets-{version}", producer.ProducerId, producer.ProducerEpoch - 1);
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> EndTxn(short version)
    {
        EndTxnRequest End(string id, long producerId, int epoch, bool commit) =>
            new() { TransactionalId = id, ProducerId = producerId, ProducerEpoch = (short)epoch, Committed = commit };
        yield return _ => End($"end-unknown-{version}", 5, 0, commit: true);
        foreach (var commit in (bool[])[true, false])
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"end-{version}");
                return End($"end-{version}", producer.ProducerId, producer.ProducerEpoch, commit);
            };
            yield return session =>
            {
                var producer = BeginTransaction(session, $"end-open-{version}");
                return End($"end-open-{version}", producer.ProducerId, producer.ProducerEpoch, commit);
            };
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"end-fenced-{version}");
                return End($"end-fenced-{version}", producer.ProducerId, producer.ProducerEpoch - 1, commit);
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> TxnOffsetCommit(short version)
    {
        TxnOffsetCommitRequest Commit(string id, long producerId, int epoch, string topic) => new()
        {
            TransactionalId = id,
            GroupId = $"group-{version}",
            ProducerId = producerId,
            ProducerEpoch = (short)epoch,
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = 7 }] }],
        };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            session.EnsureTopic($"positions-{version}");
            var producer = InitTransactionalProducer(session, $"positions-{version}");
            session.Prepare<AddOffsetsToTxnResponse>(ApiKey.AddOffsetsToTxn, 3, new AddOffsetsToTxnRequest
            {
                TransactionalId = $"positions-{version}",
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                GroupId = $"group-{version}",
            });
            return Commit($"positions-{version}", producer.ProducerId, producer.ProducerEpoch, $"positions-{version}");
        };
        yield return session =>
        {
            var producer = InitTransactionalProducer(session, $"positions-not-added-{version}");
            return Commit(
                $"positions-not-added-{version}", producer.ProducerId, producer.ProducerEpoch, $"positions-{version}");
        };
        yield return _ => Commit($"positions-{version}", 5, 0, "no-such-topic");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeTransactions(short version)
    {
        yield return session =>
        {
            InitTransactionalProducer(session, "described");
            return new DescribeTransactionsRequest { TransactionalIds = ["described", "no-such-id"] };
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeProducers(short version)
    {
        yield return session =>
        {
            session.EnsureTopic("without-producers");
            return new DescribeProducersRequest
            {
                Topics =
                [
                    new() { Name = "without-producers", PartitionIndexes = [0, 9] },
                    new() { Name = "no-such-topic", PartitionIndexes = [0] },
                ]
            };
        };
    }

    /// <summary>Initializes a producer for the transactional id, which fences any earlier producer.</summary>
    private static InitProducerIdResponse InitTransactionalProducer(Session session, string id)
    {
        InitProducerIdResponse? producer = null;
        Session.Await($"a producer id for {id}", () =>
        {
            // Retry until the transaction state topic is created, its coordinator has loaded, and any open transaction
            // of this id has ended.
            session.Prepare<FindCoordinatorResponse>(
                ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] });
            producer = session.Prepare<InitProducerIdResponse>(
                ApiKey.InitProducerId,
                4,
                new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 });
            return producer.ErrorCode == ErrorCode.None;
        });
        return producer!;
    }

    /// <summary>As <see cref="InitTransactionalProducer"/>, with a partition in its transaction.</summary>
    private static InitProducerIdResponse BeginTransaction(Session session, string id)
    {
        session.EnsureTopic(id);
        var producer = InitTransactionalProducer(session, id);
        session.Prepare<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, 3, new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = id,
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = id, Partitions = [0] }],
        });
        return producer;
    }
}
