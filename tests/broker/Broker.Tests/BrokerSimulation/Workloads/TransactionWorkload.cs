namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Producers that commit, abort and abandon transactions, each with a record in every partition and a group's offset.
/// A transaction must be visible everywhere or nowhere, as its producer was told.
/// </summary>
internal sealed class TransactionWorkload(SimulatedCluster cluster, SimulatedPartition[] partitions) : IWorkload
{
    private const double AbortShare = 0.25;
    private const double AbandonShare = 0.05;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(400);
    private static readonly string[] TransactionalIds = ["first", "second"];

    private readonly SimulatedClient _client = cluster.CreateClient("transactions");
    private readonly TimeSpan _maxOpenTime = cluster.World.Random.Pick([TimeSpan.Zero, MaxPause, MaxPause]);
    private readonly Dictionary<RecordContent, Outcome> _outcomes = [];
    private readonly RecordHistory[] _histories = [.. partitions.Select(partition => new RecordHistory(partition))];

    private enum Outcome
    {
        /// <summary>The producer has not asked for a commit.</summary>
        NotCommitted,
        Unknown,
        Committed,
    }

    public Task RunAsync() => _client.Process.RunAllAsync(
    [
        .. TransactionalIds.Select(id => (Func<Task>)(() => RunProducerAsync(id))),
        .. partitions.Select(partition => (Func<Task>)(() => RunReaderAsync(partition))),
    ]);

    public async Task CheckAsync()
    {
        List<RecordContent>? firstVisible = null;
        foreach (var partition in partitions)
        {
            var log = await new PartitionReader(_client.RouteToLeader(partition), partition).ReadToEndAsync();
            CheckNoneIsAborted(partition, log);
            _histories[partition.Index].CheckNoneIsLost(log);
            var visible = log.ConvertAll(record => record.Content);
            firstVisible ??= visible;
            CheckVisibleTransactions(partition, visible, firstVisible);
        }

        foreach (var id in TransactionalIds)
        {
            var offset = await GroupOffsets.FetchStableOffsetAsync(_client, id, partitions[0]);
            var lastVisible = firstVisible!.FindLast(transaction => transaction.Key == id);
            if (lastVisible?.Value != $"{offset}")
            {
                throw new ViolationException($"The last transaction is {lastVisible}, and its group's offset {offset}.");
            }
        }
    }

    private async Task RunProducerAsync(string transactionalId)
    {
        var producer = new TransactionalProducer(_client, transactionalId);
        await producer.InitializeAsync();
        await _client.RepeatThroughFaultsAsync(MaxPause, async () =>
        {
            var commits = cluster.HaveFaultsEnded || !_client.Random.Chance(AbortShare);
            while (!await TryRunTransactionAsync(producer, commits))
            {
                await producer.InitializeAsync();
            }
        });
    }

    private async Task<bool> TryRunTransactionAsync(TransactionalProducer producer, bool commits)
    {
        var number = _outcomes.Count;
        var transaction = new RecordContent(producer.GroupId, $"{number}");
        _outcomes.Add(transaction, Outcome.NotCommitted);
        foreach (var partition in partitions)
        {
            if (!await producer.TryProduceAsync(partition, transaction))
            {
                return false;
            }
        }

        if (!await producer.TryCommitOffsetAsync(partitions[0], number) || _client.Random.Chance(AbandonShare))
        {
            return false;
        }

        await _client.Process.DelayUpToAsync(_maxOpenTime);
        if (!commits)
        {
            return await producer.TryEndTransactionAsync(commits: false);
        }

        _outcomes[transaction] = Outcome.Unknown;
        var isCommitted = await producer.TryEndTransactionAsync(commits: true);
        _outcomes[transaction] = isCommitted ? Outcome.Committed : Outcome.Unknown;
        return isCommitted;
    }

    private Task RunReaderAsync(SimulatedPartition partition)
    {
        var reader = new PartitionReader(_client.RouteToAnyReplica(partition), partition);
        return _client.RepeatThroughFaultsAsync(MaxPause, async () =>
        {
            var records = await reader.FetchOnceAsync();
            CheckNoneIsAborted(partition, records);
            _histories[partition.Index].AddRecords(records);
        });
    }

    private void CheckNoneIsAborted(SimulatedPartition partition, List<StoredRecord> records)
    {
        if (records.Find(record => _outcomes[record.Content] == Outcome.NotCommitted) is { } aborted)
        {
            throw new ViolationException(
                $"{partition} shows the uncommitted transaction {aborted.Content} at offset {aborted.Offset}.");
        }
    }

    private void CheckVisibleTransactions(
        SimulatedPartition partition, List<RecordContent> visible, List<RecordContent> visibleInFirstPartition)
    {
        foreach (var (transaction, outcome) in _outcomes)
        {
            var mustBeVisible = outcome == Outcome.Committed || visibleInFirstPartition.Contains(transaction);
            var count = visible.Count(each => each == transaction);
            if (count != (mustBeVisible ? 1 : 0))
            {
                throw new ViolationException(
                    $"{partition} shows the transaction {transaction} {count} times. Its outcome is {outcome}.");
            }
        }
    }
}
