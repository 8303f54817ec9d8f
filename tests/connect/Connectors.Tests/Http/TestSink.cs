using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Http;

/// <summary>Runs one sink task as a worker would, and can redeliver records after a retriable failure.</summary>
internal sealed class TestSink(SinkTask task) : ISinkTaskContext, IAsyncDisposable
{
    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public Dictionary<string, string?> Reported { get; } = [];

    public List<(long Offset, string Cause)> Rejected { get; } = [];

    /// <summary>Whether a rejected record fails the task, as with <c>errors.tolerance=none</c>.</summary>
    public bool EndsOnErrors { get; set; }

    public static async Task<TestSink> StartAsync(
        SinkConnector connector, params (string Name, string Value)[] settings)
    {
        var config = connector.Config.Parse(
            settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value));
        Assert.Empty(await connector.FindProblemsAsync(config, default));
        var task = connector.CreateTask();
        var sink = new TestSink(task);
        await task.StartAsync(sink, config, default);
        await task.OpenAsync([new SinkPartition("orders", 0)], default);
        return sink;
    }

    public static SinkRecord Record(long offset, object? value, object? key = null, int partition = 0) =>
        new(new RecordOrigin("orders", partition, offset), null, key, null, value);

    public void ReportStatus(string subject, string? sentence) => Reported[subject] = sentence;

    public void Seek(SinkPartition partition, long offset) => throw new NotSupportedException();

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

    public async Task PutAsync(params IReadOnlyList<SinkRecord> records)
    {
        await task.PutAsync(records, default);
        await task.FlushAsync(default);
    }

    /// <returns>The number of attempts.</returns>
    public async Task<int> PutWithRetriesAsync(params IReadOnlyList<SinkRecord> records)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                await PutAsync(records);
                return tries;
            }
            catch (RetriableException) when (tries < 20)
            {
                // Retry with the same records, as a worker does.
            }
        }
    }

    public ValueTask DisposeAsync() => task.DisposeAsync();
}
