using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Transactions;

/// <summary>
/// Applications that copy the load in transactions, which also commit how far a group has read it; and a reader of what
/// is committed.
/// </summary>
public sealed class TransactionLoad : IDisposable
{
    /// <summary>As long as the cluster may take to recover, and a transaction to time out.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly CopyTopics _topics;
    private readonly TransactionLedger _ledger;
    private readonly CommittedReader _reader;
    private readonly ICopier[] _copiers;
    private readonly Task _copying;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Action<ViolationKind, string> _reportViolation;

    /// <param name="source">The topic under load.</param>
    /// <param name="clock">Time since the campaign began.</param>
    /// <param name="reportViolation">Takes what the cluster did wrong.</param>
    public TransactionLoad(
        RealCluster cluster, string source, int partitions, int copiers, int seed, Func<TimeSpan> clock,
        Action<ViolationKind, string> reportViolation)
    {
        _reportViolation = reportViolation;
        _topics = new CopyTopics(cluster.Bootstrap, source, $"{source}-committed", "copiers", partitions);
        _ledger = new TransactionLedger(clock);
        cluster.CreateTopic(_topics.Copy, partitions);
        _reader = new CommittedReader(_topics);
        _copiers = [.. Enumerable.Range(1, copiers).Select(number => NewCopier(number, new Random(seed + number)))];
        _copying = Task.WhenAll(_copiers.Select(copier => Task.Run(() => copier.RunAsync(_stopping.Token))));
    }

    public int Committed => _ledger.Committed;

    public int Aborted => _ledger.Aborted;

    public int Restarts => _copiers.Sum(copier => copier.Restarts);

    /// <summary>After a fault, transactions have to be committed again.</summary>
    public void WaitForMore()
    {
        var goal = Committed + _copiers.Length;
        if (!Wait.TryUntil(() => Committed >= goal || _copying.IsFaulted, Timeout))
        {
            _reportViolation(
                ViolationKind.Unavailable,
                $"no {_copiers.Length} transactions are committed within {Timeout.TotalSeconds} s");
        }

        ThrowIfFailed();
    }

    /// <summary>Waits until all of the load is copied, and looks at the whole history.</summary>
    /// <param name="last">The last offset of each partition of the load.</param>
    public IReadOnlyList<Violation> Finish(IReadOnlyList<long> last) => FinishAsync(last).GetAwaiter().GetResult();

    public void Dispose()
    {
        _stopping.Cancel();
        _copying.ContinueWith(_ => { }, TaskScheduler.Default).Wait();
        _reader.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _stopping.Dispose();
    }

    /// <summary>Both versions of the protocol take part, in one group.</summary>
    private ICopier NewCopier(int number, Random random) =>
        number % 2 == 0
            ? new NativeCopier(_topics, number, random, _ledger)
            : new TransactionCopier(_topics, number, random, _ledger, _reportViolation);

    private async Task<IReadOnlyList<Violation>> FinishAsync(IReadOnlyList<long> last)
    {
        await using var client = MilenaClient.Connect(_topics.Bootstrap);
        IReadOnlyList<long> offsets = [];
        long before;
        do
        {
            before = offsets.Sum();
            Wait.TryUntil(
                () =>
                {
                    offsets = FetchCommittedOffsets(client);
                    return HasAll(offsets) || _copying.IsFaulted;
                },
                Timeout);
        }
        while (!HasAll(offsets) && offsets.Sum() > before && !_copying.IsFaulted);

        await _stopping.CancelAsync();
        await _copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ThrowIfFailed();
        offsets = FetchCommittedOffsets(client);
        List<Violation> violations = [];
        if (!HasAll(offsets))
        {
            violations.Add(
                new(
                    ViolationKind.Unavailable,
                    -1,
                    TimeSpan.MaxValue,
                    $"transactions do not go on: the group is at {string.Join(", ", offsets)}, and the last offsets are {string.Join(", ", last)}"));
        }

        // Check both the reader that ran throughout and a new reader that sees only the final state.
        await using var late = new CommittedReader(_topics);
        foreach (var (name, reader) in new[]
        {
            ("the reader of committed records", _reader),
            ("a reader of committed records at the end", late),
        })
        {
            using var timeout = new CancellationTokenSource(Timeout);
            try
            {
                violations.AddRange(_ledger.Check(name, await reader.FinishAsync(timeout.Token), offsets));
            }
            catch (OperationCanceledException)
            {
                violations.Add(
                    new(
                        ViolationKind.Unavailable,
                        -1,
                        TimeSpan.MaxValue,
                        $"{name} does not come to the end within {Timeout.TotalSeconds} s: a transaction hangs"));
            }
        }

        return violations;

        bool HasAll(IReadOnlyList<long> reached) =>
            reached.Count == last.Count && reached.Zip(last).All(pair => pair.First > pair.Second);
    }

    /// <summary>
    /// What the group has committed, for each partition. Offsets of open transactions are waited for.
    /// </summary>
    private List<long> FetchCommittedOffsets(MilenaClient client)
    {
        var committed = client.Admin.ListGroupOffsetsAsync(_topics.Group).GetAwaiter().GetResult();
        return
        [
            .. Enumerable.Range(0, _topics.Partitions)
                .Select(partition => committed.GetValueOrDefault(new TopicPartition(_topics.Source, partition)).Offset)
        ];
    }

    private void ThrowIfFailed()
    {
        if (_copying.IsFaulted)
        {
            throw new InvalidOperationException("An application that copies the load has failed.", _copying.Exception);
        }
    }
}
