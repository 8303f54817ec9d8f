using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Transactions;

/// <summary>Transactions stay atomic, no matter when their coordinator crashes.</summary>
[Trait("Set", "Full")]
public sealed class TransactionCoordinatorCrashTests
{
    private const string Topic = "orders";

    [Theory]
    [InlineData(false, Crash.Lost)]
    [InlineData(false, Crash.Pending)]
    [InlineData(true, Crash.Lost)]
    [InlineData(true, Crash.Pending)]
    public void A_crash_at_any_write_changes_nothing_that_a_client_sees(bool bumps, Crash crash)
    {
        var writes = RunScenario(bumps, crash, at: int.MaxValue);
        Assert.InRange(writes, 10, 100);
        for (var at = 1; at <= writes; at++)
        {
            RunScenario(bumps, crash, at);
        }
    }

    /// <summary>
    /// A producer commits, aborts and commits. A second producer takes over while the first has an open transaction,
    /// and then lets its own transaction time out. The coordinator crashes at log write number <paramref name="at"/>.
    /// </summary>
    /// <returns>The number of log writes.</returns>
    private static int RunScenario(bool usesTransactionV2, Crash crash, int at)
    {
        var coordinator = new TransactionHarness { DeliversMarkersImmediately = false };
        coordinator.NextCrash = () => coordinator.Writes == at ? crash : Crash.None;
        var first = new SimulatedProducer(coordinator, "payer", usesTransactionV2);
        first.InitProducerId();
        var committed = Write(first);
        Assert.Equal(ErrorCode.None, first.End(commit: true));
        var aborted = Write(first);
        Assert.Equal(ErrorCode.None, first.End(commit: false));
        var second = Write(first);
        Assert.Equal(ErrorCode.None, first.End(commit: true));
        var leftOpen = Write(first);
        var successor = new SimulatedProducer(coordinator, "payer", usesTransactionV2);
        successor.InitProducerId();
        Assert.Equal(ErrorCode.ProducerFenced, first.End(commit: true));
        var timedOut = Write(successor);
        coordinator.Advance(TimeSpan.FromMinutes(2));
        coordinator.DeliverMarkers();
        Assert.Equal(ErrorCode.ProducerFenced, successor.End(commit: true));

        Assert.Equal(at <= coordinator.Writes ? 1 : 0, coordinator.Crashes);
        Assert.Equal(
            [(committed, true), (aborted, false), (second, true), (leftOpen, false), (timedOut, false)],
            coordinator.Partitions.Records.GroupBy(record => record.Transaction).Select(
                transaction =>
                    (transaction.Key,
                        Assert.Single(transaction.Select(record => record.IsCommitted).Distinct())
                            ?? throw new InvalidOperationException("A transaction hangs."))));
        return coordinator.Writes;

        static object Write(SimulatedProducer producer)
        {
            for (var partition = 0; partition < 3; partition++)
            {
                Assert.True(producer.Write(Topic, partition));
            }

            return producer.Transaction;
        }
    }

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 40, nightly: 2_000)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Transactions_stay_atomic_under_random_producer_actions_and_crashes(int seed)
    {
        var random = new Random(seed);
        var coordinator = new TransactionHarness { DeliversMarkersImmediately = false };
        coordinator.NextCrash = () => random.Next(30) switch { 0 => Crash.Lost, 1 => Crash.Pending, _ => Crash.None };
        // The outcome of each transaction whose EndTxn succeeded. All other transactions must end up aborted.
        var acknowledgedOutcomes = new Dictionary<object, bool>();
        var producers = new List<SimulatedProducer>();
        for (var step = 0; step < 1_000; step++)
        {
            switch (random.Next(100))
            {
                case < 3 or _ when producers.Count < 3:
                    var added =
                        new SimulatedProducer(coordinator, $"payer-{random.Next(2)}", bumps: random.Next(2) == 0);
                    added.InitProducerId();
                    producers.Add(added);
                    break;
                case < 3:
                    producers.RemoveAt(random.Next(producers.Count));
                    break;
                case < 5:
                    coordinator.Advance(TimeSpan.FromSeconds(random.Next(90)));
                    break;
                case < 7:
                    coordinator.FailOver();
                    break;
                case < 9:
                    producers[random.Next(producers.Count)].BumpEpoch();
                    break;
                case < 25:
                    coordinator.DeliverMarkers();
                    break;
                case < 70:
                    producers[random.Next(producers.Count)].Write(Topic, random.Next(4));
                    break;
                default:
                    var producer = producers[random.Next(producers.Count)];
                    var transaction = producer.Transaction;
                    var commit = random.Next(3) > 0;
                    if (coordinator.Partitions.Records.Exists(record => record.Transaction == transaction)
                        && producer.End(commit) == ErrorCode.None)
                    {
                        acknowledgedOutcomes.Add(transaction, commit);
                    }

                    break;
            }
        }

        coordinator.Advance(TimeSpan.FromMinutes(5));
        coordinator.DeliverMarkers();
        foreach (var transaction in coordinator.Partitions.Records.GroupBy(record => record.Transaction))
        {
            var results = transaction.Select(record => record.IsCommitted).Distinct().ToList();
            Assert.True(
                results is [not null], "A transaction hangs, or is committed in one partition and aborted in another.");
            Assert.Equal(acknowledgedOutcomes.GetValueOrDefault(transaction.Key, false), results[0]);
        }
    }
}
