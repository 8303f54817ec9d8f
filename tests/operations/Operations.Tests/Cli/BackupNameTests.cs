using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Trait("Set", "Full")]
public sealed class BackupNameTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-backup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Backup_paths_are_portable_for_any_topic_name()
    {
        await using var source = await MilenaTestBroker.StartAsync();
        await source.Client.Admin.CreateTopicAsync("ORDERS", partitions: 1);
        await source.Client.SendAsync("ORDERS", "key", "first run");

        await RunAsync("backup", source);
        Assert.Equal(["ORDERS-0"], Directory.GetDirectories(_folder).Select(Path.GetFileName));

        foreach (var topic in PortableNames.Difficult.Except(["ORDERS"]))
        {
            await source.Client.Admin.CreateTopicAsync(topic, partitions: 1);
        }

        await Task.WhenAll(
            PortableNames.Difficult.Select(async topic => await source.Client.SendAsync(topic, "key", topic)));
        await RunAsync("backup", source);
        Assert.Empty(PortableNames.FindProblems(_folder));

        await using var target = await MilenaTestBroker.StartAsync();
        await RunAsync("restore", target);
        await using var consumer = target.Client.CreateConsumer<string, string>(
            [.. PortableNames.Difficult], group: null, new ConsumerOptions());
        HashSet<string> unread = ["ORDERS first run", .. PortableNames.Difficult.Select(topic => $"{topic} {topic}")];
        while (unread.Count > 0)
        {
            var record = await consumer.NextAsync(Wait.Token());
            Assert.True(unread.Remove($"{record.Topic} {record.Value}"), $"{record.Topic} has {record.Value}");
        }
    }

    private async Task RunAsync(string command, MilenaTestBroker broker)
    {
        var run = await Run.OfAsync([command, _folder, "--server", broker.BootstrapServers]);
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
