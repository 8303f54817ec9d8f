using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>Runs one task of the sink as a worker does, with a clock that the test moves.</summary>
internal sealed class TestSink : ISinkTaskContext, IAsyncDisposable
{
    public static readonly SinkPartition Partition = new("orders", 0);

    private readonly S3SinkTask _task;

    private TestSink(FakeTimeProvider clock, StoreKind kind)
    {
        Clock = clock;
        _task = new S3SinkTask(clock, kind);
    }

    public string ConnectorName => "lake";

    public ILogger Logger => NullLogger.Instance;

    public FakeTimeProvider Clock { get; }

    public ConcurrentDictionary<string, string?> Reported { get; } = [];

    /// <summary>Signaled when <see cref="Reported"/> changes.</summary>
    public TestSignal Changes { get; } = new();

    public List<(long Offset, string Cause)> Rejected { get; } = [];

    /// <summary>Whether a rejected record fails the task, as with <c>errors.tolerance=none</c>.</summary>
    public bool EndsOnErrors { get; set; }

    public bool WantsCommit { get; private set; }

    public static ConfigValues Configure(TestBucket bucket, params (string Name, string Value)[] settings) =>
        new S3SinkConnector().Config.Parse(
            new Dictionary<string, string?>(
                settings.Select(setting => KeyValuePair.Create(setting.Name, (string?)setting.Value)))
            {
                ["s3.bucket.name"] = bucket.Name,
                ["store.url"] = settings.FirstOrDefault(setting => setting.Name == "store.url").Value ?? bucket.Url,
                ["aws.access.key.id"] = ObjectServer.Key,
                ["aws.secret.access.key"] = ObjectServer.Key,
            });

    public static async Task<TestSink> StartAsync(TestBucket bucket, params (string Name, string Value)[] settings)
    {
        var config = Configure(bucket, settings);
        Assert.Empty(await new S3SinkConnector().FindProblemsAsync(config, default));
        return await StartUncheckedAsync(config);
    }

    public static async Task<TestSink> StartUncheckedAsync(ConfigValues config, StoreKind? kind = null)
    {
        var sink = new TestSink(
            new FakeTimeProvider(new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero)), kind ?? new S3Kind());
        await sink._task.StartAsync(sink, config, default);
        await sink._task.OpenAsync([Partition], default);
        return sink;
    }

    public void ReportStatus(string subject, string? sentence)
    {
        Reported[subject] = sentence;
        Changes.Notify();
    }

    public void Seek(SinkPartition partition, long offset) => Assert.Fail("The sink keeps no offsets.");

    public void RequestCommit() => WantsCommit = true;

    public ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        Rejected.Add((record.Origin.Offset, cause.Message));
        if (EndsOnErrors)
        {
            throw new ConnectException("The task ends.", cause);
        }

        return ValueTask.CompletedTask;
    }

    public async Task PutAsync(params IReadOnlyList<SinkRecord> records) => await _task.PutAsync(records, default);

    /// <summary>The offset that a worker commits after it has put all records before <paramref name="next"/>.</summary>
    public async Task<long> CommitAsync(long next, int partition = 0)
    {
        WantsCommit = false;
        var offsets = new Dictionary<SinkPartition, long> { [new SinkPartition(Partition.Topic, partition)] = next };
        return (await _task.BeforeCommitAsync(offsets, default)).Values.Single();
    }

    public ValueTask DisposeAsync() => _task.DisposeAsync();
}
