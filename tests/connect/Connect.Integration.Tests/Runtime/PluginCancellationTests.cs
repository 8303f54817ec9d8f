using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class PluginCancellationTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [Fact]
    public async Task A_task_whose_cancellation_callback_throws_still_restarts()
    {
        await connect.CreateAsync("objects", ("connector.class", typeof(ObjectingSource).FullName!));
        await connect.WhenStateAsync("objects", "RUNNING");

        await connect.DoAsync("POST", "/connectors/objects/restart?includeTasks=true");

        await ObjectingSource.Starts.WhenCountAsync(2);
    }
}

/// <summary>
/// A source that produces no records, and whose cancellation callback throws, as closing a closed connection might.
/// </summary>
public sealed class ObjectingSource : SourceConnector
{
    /// <summary>The connector of each task that has started.</summary>
    public static Recorded<string> Starts { get; } = [];

    public override ConfigDefinition Config { get; } = [];

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation) =>
        Task.CompletedTask;

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([new Dictionary<string, string?>()]);

    public override SourceTask CreateTask() => new ObjectingTask();

    private sealed class ObjectingTask : SourceTask
    {
        public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            Starts.Add(context.ConnectorName);
            cancellation.Register(() => throw new InvalidOperationException("The connection is closed."));
            return Task.CompletedTask;
        }

        public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), cancellation);
            return [];
        }
    }
}
