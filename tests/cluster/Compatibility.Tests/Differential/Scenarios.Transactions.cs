using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Scenarios of transactions. Each step makes a producer of its own where it needs one, because ids differ between the
/// two systems.
/// </summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> InitTransactionalId(short version)
    {
        InitProducerIdRequest Of(string id, int timeoutMs = 60_000) =>
            new() { TransactionalId = id, TransactionTimeoutMs = timeoutMs };
        yield return session =>
        {
            InitTransactionalProducer(session, $"init-{version}");
            return Of($"init-{version}");
        };
        yield return _ => Of($"init-new-{version}");
        yield return _ => Of("");
        yield return _ => Of($"init-late-{version}", timeoutMs: 0);
        yield return _ => Of($"init-late-{version}", timeoutMs: 900_001);
        if (version >= 3)
        {
            foreach (var (idStep, epochStep) in ((int, int)[])[(0, 0), (0, 1), (1, 0)])
            {
                yield return session =>
                {
                    var producer = InitTransactionalProducer(session, $"init-again-{version}");
                    var request = Of($"init-again-{version}");
                    request.ProducerId = producer.ProducerId + idStep;
                    request.ProducerEpoch = (short)(producer.ProducerEpoch + epochStep);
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
        AddPartitionsToTxnRequest Of(string id, long producerId, int epoch, bool verify = false, params string[] topics)
        {
            List<AddPartitionsToTxnRequest.AddPartitionsToTxnTopic> named =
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
                            Topics = named,
                        }
                    ]
                }
                : new()
                {
                    V3AndBelowTransactionalId = id,
                    V3AndBelowProducerId = producerId,
                    V3AndBelowProducerEpoch = (short)epoch,
                    V3AndBelowTopics = named
                };
        }

        yield return session =>
        {
            session.Topic(topic);
            var producer = InitTransactionalProducer(session, $"add-{version}");
            return Of($"add-{version}", producer.ProducerId, producer.ProducerEpoch, topics: topic);
        };
        yield return _ => Of($"add-unknown-{version}", 5, 0, topics: topic);
        foreach (var (idStep, epochStep) in ((int, int)[])[(0, 1), (1, 0)])
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-wrong-{version}");
                return Of(
                    $"add-wrong-{version}",
                    producer.ProducerId + idStep,
                    producer.ProducerEpoch + epochStep,
                    topics: topic);
            };
        }

        if (version >= 4)
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-verify-{version}");
                return Of(
                    $"add-verify-{version}", producer.ProducerId, producer.ProducerEpoch, verify: true, topics: topic);
            };
        }
        else
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"add-{version}");
                return Of(
                    $"add-{version}", producer.ProducerId, producer.ProducerEpoch, topics: [topic, "no-such-topic"]);
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AddOffsetsToTxn(short version)
    {
        AddOffsetsToTxnRequest Of(string id, long producerId, int epoch) =>
            new() { TransactionalId = id, ProducerId = producerId, ProducerEpoch = (short)epoch, GroupId = "any" };
        yield return session =>
        {
            AwaitGroupCoordinators(session);
            var producer = InitTransactionalProducer(session, $"offsets-{version}");
            return Of($"offsets-{version}", producer.ProducerId, producer.ProducerEpoch);
        };
        yield return _ => Of($"offsets-unknown-{version}", 5, 0);
        yield return session =>
        {
            var producer = InitTransactionalProducer(session, $"offsets-{version}");
            return Of($"offsets-{version}", producer.ProducerId, producer.ProducerEpoch - 1);
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> EndTxn(short version)
    {
        EndTxnRequest Of(string id, long producerId, int epoch, bool commit) =>
            new() { TransactionalId = id, ProducerId = producerId, ProducerEpoch = (short)epoch, Committed = commit };
        yield return _ => Of($"end-unknown-{version}", 5, 0, commit: true);
        foreach (var commit in (bool[])[true, false])
        {
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"end-{version}");
                return Of($"end-{version}", producer.ProducerId, producer.ProducerEpoch, commit);
            };
            yield return session =>
            {
                var producer = BeginTransaction(session, $"end-open-{version}");
                return Of($"end-open-{version}", producer.ProducerId, producer.ProducerEpoch, commit);
            };
            yield return session =>
            {
                var producer = InitTransactionalProducer(session, $"end-fenced-{version}");
                return Of($"end-fenced-{version}", producer.ProducerId, producer.ProducerEpoch - 1, commit);
            };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> TxnOffsetCommit(short version)
    {
        TxnOffsetCommitRequest Of(string id, long producerId, int epoch, string topic) => new()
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
            session.Topic($"positions-{version}");
            var producer = InitTransactionalProducer(session, $"positions-{version}");
            session.Prepare<AddOffsetsToTxnResponse>(ApiKey.AddOffsetsToTxn, 3, new AddOffsetsToTxnRequest
            {
                TransactionalId = $"positions-{version}",
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                GroupId = $"group-{version}",
            });
            return Of($"positions-{version}", producer.ProducerId, producer.ProducerEpoch, $"positions-{version}");
        };
        yield return session =>
        {
            var producer = InitTransactionalProducer(session, $"positions-not-added-{version}");
            return Of(
                $"positions-not-added-{version}", producer.ProducerId, producer.ProducerEpoch, $"positions-{version}");
        };
        yield return _ => Of($"positions-{version}", 5, 0, "no-such-topic");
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
            session.Topic("without-producers");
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

    /// <summary>A producer that has just taken over the transactional id.</summary>
    private static InitProducerIdResponse InitTransactionalProducer(Session session, string id)
    {
        InitProducerIdResponse? producer = null;
        Session.Await($"a producer id for {id}", () =>
        {
            // The topic is made on the way, its coordinators load a moment later, and a transaction that was open has
            // to end first.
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
        session.Topic(id);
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
