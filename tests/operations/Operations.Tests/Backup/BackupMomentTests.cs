using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Tests.Mirrors;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Backup;

/// <summary>Offsets, state and output of a backup belong together, whatever applications do during the run.</summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class BackupMomentTests(TwoClusters clusters) : BackupTest(clusters)
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, TestProfile.IsNightly ? 10 : 1)];

    private string Changelog => $"{Name}-changelog";

    private string Output => $"{Name}-output";

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Exactly_once_counters_are_restored_exactly_from_a_backup_under_load(int seed)
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.Admin.CreateTopicAsync(Output, 1);
        await Source.Admin.CreateTopicAsync(
            Changelog, 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        using var stop = new CancellationTokenSource();
        var firstCommits = Enumerable.Range(0, 3).ToDictionary(
            number => $"{Name}-{number}",
            _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var random = new Random(seed);
        var counting = Task.WhenAll(
            firstCommits.Select(group => CountInputAsync(group.Key, random.Next(), group.Value, stop.Token)));
        try
        {
            await Task.WhenAll(firstCommits.Values.Select(commit => commit.Task)).InTime();
            await BackUpAsync();
            Assert.DoesNotContain(BackupReport.SplitTransactions, (await BackUpAsync()).Notes);
        }
        finally
        {
            await stop.CancelAsync();
            await counting.InTime();
        }

        await RestoreAsync();

        var state = await ReadRecordsAsync(Target, Changelog);
        var output = await ReadRecordsAsync(Target, Output);
        foreach (var group in firstCommits.Keys)
        {
            var processed = await ReadRestoredOffsetAsync(group);
            Assert.Equal($"{processed}", state.Last(record => record.Key == group).Value);
            Assert.Equal(processed, output.Count(record => record.Key == group));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_open_transaction_is_left_to_the_next_run_if_its_coordinator_shows_it(bool isVisible)
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await using var producer = CreateTransactionalProducer(Name);
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "open"u8.ToArray(), []);
        await Source.SendAsync(Name, "plain", "value");
        var commit = new Lazy<Task>(() => transaction.CommitAsync());
        var descriptions = 0;
        var transport = new WatchedTransport
        {
            HiddenApis = isVisible ? [] : [ApiKey.ListTransactions],
            // The topic's settings are read twice before the moment, and again after it.
            Responded = (key, _) =>
                key == ApiKey.DescribeConfigs && ++descriptions > 2 ? commit.Value : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, Clusters.Source.BootstrapServers);

        var result = await BackUpAsync(client);

        Assert.Equal(!isVisible, result.Notes.Contains(BackupReport.SplitTransactions));
        Assert.Equal(isVisible ? 1 : 2, (await RestoreAsync()).Records);
        Assert.Contains((1, "plain", "value"), await ReadRecordsAsync(Target, Name));

        await Target.Admin.DeleteTopicAsync(Name);
        await BackUpAsync();
        Assert.Equal(2, (await RestoreAsync()).Records);
    }

    [Fact]
    public async Task A_key_that_is_overwritten_and_compacted_during_a_run_comes_with_the_events_behind_it()
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.Admin.CreateTopicAsync(Changelog, 1, configs: EagerCompaction);
        await Source.SendAsync(Changelog, "balance", "0");
        await using var client = ConnectAndWorkAfterMoment(async () =>
        {
            await Source.SendAsync(Name, "deposit", "1");
            await Source.SendAsync(Changelog, "balance", "1");
            // A later timestamp closes the segment, which can then be compacted.
            await Source.SendAsync(Changelog, "other", "0", timestamp: DateTimeOffset.UtcNow.AddSeconds(1));
            await Wait.UntilAsync(() => ReadRecordsAsync(Source, Changelog), records => records.Count == 2);
        });

        await BackUpAsync(client);
        await RestoreAsync();

        Assert.Contains((1, "balance", "1"), await ReadRecordsAsync(Target, Changelog));
        Assert.Single(await ReadRecordsAsync(Target, Name));
    }

    [Fact]
    public async Task Records_that_their_owner_purges_during_a_run_are_no_loss()
    {
        var repartition = $"{Name}-repartition";
        await Source.Admin.CreateTopicAsync(repartition, 1);
        await Source.Admin.CreateTopicAsync(Output, 1);
        await Source.SendAsync(repartition, "processed", "1");
        await Source.SendAsync(repartition, "pending", "2");
        await CommitOffsetAsync(repartition, 0);
        await using var client = ConnectAndWorkAfterMoment(async () =>
        {
            await Source.SendAsync(Output, "processed", "1");
            await CommitOffsetAsync(repartition, 1);
            await Source.Admin.DeleteRecordsAsync(new TopicPartition(repartition, 0), before: 1);
        });

        var result = await BackUpAsync(client);
        await RestoreAsync();

        Assert.Equal(0, result.SkippedOffsets);
        Assert.Equal([(0, "processed", "1")], await ReadRecordsAsync(Target, Output));
        Assert.Equal([(1, "pending", "2")], await ReadRecordsAsync(Target, repartition));
        Assert.Equal(1, await ReadRestoredOffsetAsync(Name));
    }

    [Fact]
    public async Task Commits_go_on_if_a_backup_never_ends_its_pause()
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await using var producer = CreateTransactionalProducer(Name);
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "key"u8.ToArray(), []);
        using var response = await Source.Cluster.QueryAnyAsync<PauseCommitsResponse>(
            ApiKey.PauseCommits, new PauseCommitsRequest { DurationMs = int.MaxValue }, Wait.Token());

        await transaction.CommitAsync(Wait.Token());

        Assert.Equal(ErrorCode.None, response.Message.ErrorCode);
        Assert.Single(await ReadRecordsAsync(Source, Name));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_commit_during_a_moment_leads_to_a_pause_only_if_pauses_are_allowed(bool pausesCommits)
    {
        await Source.Admin.CreateTopicAsync(Name, 1);
        await using var producer = CreateTransactionalProducer(Name);
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "key"u8.ToArray(), []);
        var commit = new Lazy<Task>(() => transaction.CommitAsync());
        var pauses = 0;
        var transport = new WatchedTransport
        {
            Asking = (key, _) => Interlocked.Add(ref pauses, key == ApiKey.PauseCommits ? 1 : 0),
            Responded = (key, _) => key == ApiKey.ListOffsets ? commit.Value : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, Clusters.Source.BootstrapServers);

        var result = await BackUpAsync(client, pausesCommits);

        Assert.Equal(pausesCommits, pauses > 0);
        Assert.Equal(1, result.Records);
    }

    /// <summary>The request for the last stable offsets is the last one of a moment.</summary>
    private MilenaClient ConnectAndWorkAfterMoment(Func<Task> work)
    {
        var once = new Lazy<Task>(work);
        var transport = new WatchedTransport
        {
            Responded = (_, request) =>
                request is ListOffsetsRequest { IsolationLevel: 1 } ? once.Value : Task.CompletedTask,
        };
        return MilenaClient.Connect(transport, Clusters.Source.BootstrapServers);
    }

    private Producer CreateTransactionalProducer(string id) =>
        Source.CreateProducer(new() { TransactionalId = id, TransactionTimeout = TimeSpan.FromMinutes(10) });

    /// <summary>Counts one input record in each transaction, without a break. Some transactions are aborted.</summary>
    private async Task CountInputAsync(string group, int seed, TaskCompletionSource committed, CancellationToken stop)
    {
        var random = new Random(seed);
        var key = Encoding.UTF8.GetBytes(group);
        await using var producer = CreateTransactionalProducer(group);
        var count = 1;
        while (!stop.IsCancellationRequested)
        {
            var timeout = Wait.Token();
            await Source.SendAsync(Name, "input", "value", cancellation: timeout);
            await using var transaction = await producer.BeginTransactionAsync(timeout);
            await producer.SendAsync(Changelog, key, Encoding.UTF8.GetBytes($"{count}"), cancellation: timeout);
            await producer.SendAsync(Output, key, [], cancellation: timeout);
            var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new(Name, 0)] = new(count, "") };
            await transaction.AddOffsetsAsync(new ConsumerGroupMetadata(group, -1, "", null), offsets, timeout);
            if (random.Next(5) > 0)
            {
                await transaction.CommitAsync(timeout);
                committed.TrySetResult();
                count++;
            }
        }
    }
}
