using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>A worker that abandons a plug-in that does not stop within one second.</summary>
public sealed class ShortTimeoutWorker : ConnectInTest
{
    protected override IReadOnlyDictionary<string, string?> MoreSettings { get; } = new Dictionary<string, string?>
    {
        ["task.shutdown.graceful.timeout.ms"] = "1000"
    };
}

public sealed class HangingPluginTests(ShortTimeoutWorker connect) : IClassFixture<ShortTimeoutWorker>
{
    private const string Source = "Milena.Connect.Integration.Tests.Runtime.Plugins.CountingSource";

    [Fact]
    public async Task A_hanging_task_is_abandoned_and_replaced_on_restart()
    {
        CountingSource.Faults["hangs-0"] = CountingSource.Hangs;
        await connect.CreateAsync("hangs", ("connector.class", Source), ("topic", "hangs"), ("count", "3"));
        await CountingSource.Hanging.FirstAsync(name => name == "hangs-0");
        CountingSource.Faults.TryRemove("hangs-0", out _);

        await connect.DoAsync("POST", "/connectors/hangs/restart?includeTasks=true");

        Assert.Equal(["1", "2", "3"], (await connect.ReadAsync("hangs", 3)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_poll_that_exceeds_the_limit_of_its_source_is_reported_until_it_returns()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        CountingSource.MaxPollTimes["slow-0"] = TimeSpan.FromMilliseconds(500);
        CountingSource.PollHooks["slow-0"] = () => released.Task.Wait(Wait.Timeout);
        await connect.CreateAsync("slow", ("connector.class", Source), ("topic", "slow"), ("count", "1"));
        await WhenReportedAsync(true);

        released.SetResult();

        await WhenReportedAsync(false);
        await connect.DoAsync("DELETE", "/connectors/slow");

        Task WhenReportedAsync(bool isReported) => connect.WhenStatusAsync(
            "slow", status => status.GetRawText().Contains("has not returned", StringComparison.Ordinal) == isReported);
    }

    [Fact]
    public async Task A_source_is_told_when_it_is_paused()
    {
        await connect.CreateAsync("resting", ("connector.class", Source), ("topic", "resting"), ("count", "1"));
        await connect.WhenStateAsync("resting", "RUNNING");
        Assert.DoesNotContain("resting-0", CountingSource.Paused);

        await connect.DoAsync("PUT", "/connectors/resting/pause");

        await CountingSource.Paused.FirstAsync(name => name == "resting-0");
    }

    [Fact]
    public async Task A_plug_in_is_called_on_a_service_thread()
    {
        var thread = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        CountingSource.PollHooks["threads-0"] = () => thread.TrySetResult(Thread.CurrentThread.Name);

        await connect.CreateAsync("threads", ("connector.class", Source), ("topic", "threads"), ("count", "1"));

        Assert.Equal("milena.service", await thread.Task.InTime());
    }

    [Fact]
    public async Task A_hanging_connector_is_abandoned_and_replaced_on_restart()
    {
        CountingSource.Faults["stuck"] = CountingSource.Hangs;
        await connect.CreateAsync("stuck", ("connector.class", Source), ("topic", "stuck"), ("count", "2"));
        await CountingSource.Hanging.FirstAsync(name => name == "stuck");
        CountingSource.Faults.TryRemove("stuck", out _);

        await connect.DoAsync("POST", "/connectors/stuck/restart");

        await connect.WhenStateAsync("stuck", "RUNNING");
        await connect.ReadAsync("stuck", 2);
    }
}
