using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Transactions;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Mirrors;

/// <summary>
/// An application that copies the load in transactions, with a group and a topic of its own, in either cluster.
/// </summary>
/// <param name="client">The name of its client library.</param>
/// <param name="create">Makes an instance of the application.</param>
internal sealed class MovedCopier(
    string client,
    string load,
    int partitions,
    Func<TimeSpan> clock,
    Func<CopyTopics, TransactionLedger, ICopier> create) : IAsyncDisposable
{
    private readonly TransactionLedger _ledger = new(clock);
    private CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private CommittedReader? _reader;

    public string Topic => $"copies-{client}";

    public string Group => $"copier-{client}";

    public override string ToString() =>
        $"{Group}: {_ledger.Committed} transactions committed, {_ledger.Aborted} aborted";

    public void Start(Site site)
    {
        _stopping.Dispose();
        _stopping = new();
        var copier = create(TopicsAt(site), _ledger);
        var stopping = _stopping.Token;
        _running = Task.Run(() => copier.RunAsync(stopping), CancellationToken.None);
    }

    /// <summary>
    /// Starts a reader of its committed copies, which stays in that cluster whatever becomes of the topic.
    /// </summary>
    public void Watch(Site site) => _reader = new CommittedReader(TopicsAt(site));

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _running.WaitAsync(Site.Timeout);
    }

    public Task AwaitCommitsAsync()
    {
        var goal = _ledger.Committed + 2;
        return UntilAsync(() => Task.FromResult(_ledger.Committed >= goal), () => $"{Group} commits transactions");
    }

    /// <summary>The check that a user makes before an application is started in the other cluster.</summary>
    public Task AwaitOffsetsAsync(Site from, Site to) => AwaitOffsetsAsync(to, () => OffsetsAsync(from));

    public Task AwaitOffsetsAsync(Site site, Func<Task<long[]>> goal)
    {
        long[] wanted = [], found = [];
        return UntilAsync(
            async () =>
            {
                wanted = await goal();
                found = await OffsetsAsync(site);
                return Enumerable.SequenceEqual(wanted, found);
            },
            () => $"{Group} has the offsets {string.Join(", ", wanted)} in the {site.Name}; it has {string.Join(", ", found)}");
    }

    /// <summary>
    /// Each record of the load must have been copied once: for the reader that has watched, and for a new one in each
    /// cluster.
    /// </summary>
    /// <param name="ends">The end offsets of the load.</param>
    public async Task<IReadOnlyList<Violation>> CheckAsync(long[] ends, params Site[] sites)
    {
        using var timeout = new CancellationTokenSource(Site.Timeout);
        var violations = _ledger.Check($"the reader of {Topic}", await _reader!.FinishAsync(timeout.Token), ends)
            .ToList();
        foreach (var site in sites)
        {
            await using var late = new CommittedReader(TopicsAt(site));
            violations.AddRange(
                _ledger.Check(
                    $"a new reader of {Topic} in the {site.Name}", await late.FinishAsync(timeout.Token), ends));
        }

        return violations;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running.WaitAsync(Site.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
        if (_reader is not null)
        {
            await _reader.DisposeAsync();
        }
    }

    private CopyTopics TopicsAt(Site site) => new(site.Bootstrap, load, Topic, Group, partitions);

    /// <summary>Fetches the group's committed offsets, waiting for open transactions to complete.</summary>
    private async Task<long[]> OffsetsAsync(Site site)
    {
        var committed = (await site.Client.Admin.ListGroupOffsetsAsync([Group], requireStable: true))[Group];
        return
        [
            .. Enumerable.Range(0, partitions)
                .Select(partition => committed.GetValueOrDefault(new TopicPartition(load, partition)).Offset),
        ];
    }

    private async Task UntilAsync(Func<Task<bool>> condition, Func<string> what)
    {
        await Wait.UntilAsync(async () => _running.IsFaulted || await condition(), what);
        if (_running.IsFaulted)
        {
            await _running;
        }
    }
}
