using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Mqtt;

/// <summary>Runs one task of a sink.</summary>
internal sealed class RunningSink : IConnectorContext, ISinkTaskContext, IAsyncDisposable
{
    private SinkTask _task = null!;

    public string ConnectorName { get; private init; } = "home";

    public ILogger Logger => NullLogger.Instance;

    public Dictionary<string, string?> Reported { get; } = [];

    public List<(long Offset, string Cause)> Rejected { get; } = [];

    public static async Task<RunningSink> StartAsync(
        SinkConnector connector, params (string Name, string Value)[] settings)
    {
        Assert.Empty(await connector.FindProblemsAsync(ConfigOf(connector, settings), default));
        return await StartUncheckedAsync(connector, settings);
    }

    /// <summary>Starts without validation, which may need the server.</summary>
    public static async Task<RunningSink> StartUncheckedAsync(
        SinkConnector connector, params (string Name, string Value)[] settings)
    {
        var sink = new RunningSink();
        await connector.StartAsync(sink, ConfigOf(connector, settings), default);
        sink._task = connector.CreateTask();
        await sink._task.StartAsync(
            sink, connector.Config.Parse((await connector.DivideAsync(1, default))[0]), default);
        return sink;
    }

    public void ReportStatus(string subject, string? sentence) => Reported[subject] = sentence;

    public void Seek(SinkPartition partition, long offset) =>
        throw new InvalidOperationException("No sink of these seeks.");

    public void RequestCommit()
    {
    }

    public void RequestNewTasks()
    {
    }

    public void Fail(Exception cause) => throw new InvalidOperationException("The connector fails.", cause);

    public ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        Rejected.Add((record.Origin.Offset, cause.Message));
        return ValueTask.CompletedTask;
    }

    public async Task PutAsync(params SinkRecord[] records) => await _task.PutAsync(records, default);

    public async Task FlushAsync() => await _task.FlushAsync(default);

    public async Task<long> CommitAsync(SinkPartition partition, long next) =>
        (await _task.BeforeCommitAsync(new Dictionary<SinkPartition, long> { [partition] = next }, default))[partition];

    public bool IsDone(SinkRecord record) => _task is BatchSinkTask task && task.IsDone(record);

    public ValueTask DisposeAsync() => _task.DisposeAsync();

    private static ConfigValues ConfigOf(SinkConnector connector, (string Name, string Value)[] settings) =>
        connector.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value));
}
