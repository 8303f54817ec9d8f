using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class WorkerAbortTests
{
    [Fact]
    public async Task An_aborted_worker_neither_waits_for_tasks_nor_leaves_their_consumer_groups()
    {
        await using var connect = new EndlessGrace();
        await connect.InitializeAsync();
        await connect.StopWorkerAsync(connect.Worker);
        await using var client = MilenaClient.Connect(connect.BrokerAddress);
        var worker = await connect.StartWorkerAsync(client);
        CountingSource.Faults["aborted-0"] = CountingSource.Hangs;
        await connect.Client.SendAsync("unfinished", "1", "1");
        await connect.CreateAsync("aborted", ("connector.class", "CountingSource"), ("topic", "aborted"));
        await connect.CreateAsync("aborted-sink", ("connector.class", "KeepingSink"), ("topics", "unfinished"));
        await CountingSource.Hanging.FirstAsync(name => name == "aborted-0");
        await KeepingSink.RecordsOf("aborted-sink").WhenCountAsync(1);

        await worker.AbortAsync();
        await connect.StopWorkerAsync(worker).InTime();

        Assert.Single((await connect.Client.Admin.DescribeGroupAsync("connect-aborted-sink")).Members);
    }

    private sealed class EndlessGrace : ConnectInTest
    {
        protected override IReadOnlyDictionary<string, string?> MoreSettings { get; } = new Dictionary<string, string?>
        {
            ["task.shutdown.graceful.timeout.ms"] = $"{int.MaxValue}",
        };
    }
}
