using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Runs one task of the sink, with one partition.</summary>
internal sealed class TestSink : ISinkTaskContext, IAsyncDisposable
{
    public static readonly SinkPartition Partition = new("sales", 0);

    private readonly SinkTask _task;

    private TestSink(SinkTask task) => _task = task;

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public Dictionary<string, string?> Reported { get; } = [];

    public List<(long Offset, string Cause)> Rejected { get; } = [];

    /// <summary>Whether a rejected record fails the task, as with <c>errors.tolerance=none</c>.</summary>
    public bool EndsOnErrors { get; set; }

    public bool SkipsBadRecords => !EndsOnErrors;

    public long? SoughtOffset { get; private set; }

    public static async Task<TestSink> StartAsync(TestDatabase database, params (string Name, string Value)[] settings)
    {
        var connector = new JdbcSinkConnector { Databases = TestDatabase.Installed };
        var config = connector.Config.Parse(
            settings.Append(("connection.url", database.Url))
                .ToDictionary(setting => setting.Item1, setting => (string?)setting.Item2));
        Assert.Empty(await connector.FindProblemsAsync(config, default));
        var sink = new TestSink(connector.CreateTask());
        await sink._task.StartAsync(sink, config, default);
        await sink._task.OpenAsync([Partition], default);
        return sink;
    }

    public void ReportStatus(string subject, string? sentence) => Reported[subject] = sentence;

    public void Seek(SinkPartition partition, long offset) => SoughtOffset = offset;

    public void RequestCommit()
    {
    }

    public ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        Rejected.Add((record.Origin.Offset, cause.Message));
        if (EndsOnErrors)
        {
            throw new ConnectException("The task ends.", cause);
        }

        return ValueTask.CompletedTask;
    }

    public async Task PutAsync(params SinkRecord[] records) => await _task.PutAsync(records, default);

    public ValueTask DisposeAsync() => _task.DisposeAsync();
}
