using Milena.Client;
using Milena.Commands;
using Milena.Operations.Backup;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Trait("Set", "Full")]
public sealed class LiveBackupTests(MilenaFixture milena)
    : CommandTest(milena), IClassFixture<MilenaFixture>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-backup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_backup_waits_for_an_open_transaction_to_include_the_records_after_it()
    {
        var topic = NewName("shared");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await using var producer = Client.CreateProducer(
            new() { TransactionalId = NewName("slow"), TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "slow"u8.ToArray(), [], partition: 0);
        await Client.SendAsync(topic, "done", "a group has committed what this was made from");
        var requests = 0;
        var backupIsWaiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Asking = (_, request) =>
            {
                // A second request for the last stable offset (read_committed) shows that the backup is polling.
                if (request is ListOffsetsRequest { IsolationLevel: 1 } && Interlocked.Increment(ref requests) == 2)
                {
                    backupIsWaiting.SetResult();
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, Server);
        using var store = new FolderStore(_folder);
        var run = new ClusterBackup(client, store).RunAsync(name => name == topic, null);
        await backupIsWaiting.Task.InTime();
        await transaction.CommitAsync();
        Assert.Equal(2, (await run).Records);
    }

    /// <param name="isReplaced">
    /// Whether the topic is recreated immediately. The records of the new topic must not be copied.
    /// </param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_topic_deleted_during_a_backup_does_not_block_the_others(bool isReplaced)
    {
        var first = NewName("a");
        var second = NewName("b");
        foreach (var topic in new[] { first, second })
        {
            await Client.Admin.CreateTopicAsync(topic, partitions: 1);
            await Client.SendAsync(topic, "key", "value");
        }

        using var store = new FolderStore(_folder);
        var isDeleted = false;
        var result = await new ClusterBackup(Client, store)
            .RunAsync(topic => topic == first || topic == second, (_, _) =>
            {
                if (!isDeleted)
                {
                    isDeleted = true;
                    Task.Run(() => DeleteAsync(second, isReplaced)).GetAwaiter().GetResult();
                }
            }).InTime();
        var copied = result.Manifest.Topics.Select(topic => topic.Name).ToList();
        Assert.Contains(first, copied);
        Assert.False(isReplaced && copied.Contains(second));
    }

    [Fact]
    public async Task A_recreated_topic_is_copied_anew_and_the_note_says_how_to_restore_the_old_one()
    {
        var first = NewName("anew");
        var second = $"{first}-beside";
        await Client.SendAsync(first, "key", "value");
        await Client.SendAsync(second, "key", "value");
        (await RunAsync("backup", _folder, "--topics", $"{first}*")).Succeeded();
        await DeleteAsync(first, isReplaced: true);
        await Client.SendAsync(second, "key", "later");
        var run = await RunAsync("backup", _folder, "--topics", $"{first}*");
        Assert.Equal(ExitCodes.Success, run.ExitCode);
        Assert.StartsWith("Copied 2 new records", run.Output, StringComparison.Ordinal);
        Assert.Contains($"--topics {first} --generation 1", run.Errors, StringComparison.Ordinal);

        await DeleteAsync(first, isReplaced: false);
        (await RunAsync("restore", _folder, "--topics", first, "--generation", "1")).Succeeded();
        Assert.Equal("value\n", (await RunAsync("consume", first, "--from", "earliest", "--values-only")).Output);
    }

    [Fact]
    public async Task Restore_applies_the_cluster_wide_retention_before_it_writes_old_records()
    {
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions
            {
                Settings = new Dictionary<string, string> { ["log.retention.check.interval.ms"] = "10" },
            });
        var admin = broker.Client.Admin;
        await admin.AlterConfigAsync(ConfigResource.AllBrokers, "log.retention.ms", "-1");
        var topics = Enumerable.Range(0, 5).Select(_ => NewName("old")).ToList();
        var byTimestamp = new Dictionary<string, string> { ["milena.retention.by.timestamp"] = "true" };
        foreach (var topic in topics)
        {
            await admin.CreateTopicAsync(topic, partitions: 1, configs: byTimestamp);
            await broker.Client.SendAsync(
                topic, "key", "value", timestamp: new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero));
        }

        Assert.Equal(0, (await Run.OfAsync(["backup", _folder, "--server", broker.BootstrapServers])).ExitCode);
        // Reset the cluster to the state of a new one.
        (await admin.DeleteTopicsAsync(topics)).ThrowIfFailed();
        await admin.AlterConfigsAsync(ConfigResource.AllBrokers, [ConfigChange.Reset("log.retention.ms")]);
        Assert.Equal(0, (await Run.OfAsync(["restore", _folder, "--server", broker.BootstrapServers])).ExitCode);
        foreach (var topic in topics)
        {
            Assert.Equal(0, (await admin.ListOffsetsAsync(topic, OffsetSpec.Earliest))[0].Offset);
        }
    }

    private async Task DeleteAsync(string topic, bool isReplaced)
    {
        await Client.Admin.DeleteTopicAsync(topic);
        if (isReplaced)
        {
            await Client.Admin.CreateTopicAsync(topic, partitions: 1);
            await Client.SendAsync(topic, "key", "another value");
        }
    }
}
