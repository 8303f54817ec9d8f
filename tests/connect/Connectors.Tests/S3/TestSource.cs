using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.S3;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// Runs the source connector as a worker does. Each read starts new tasks, which resume from the stored offsets.
/// </summary>
internal sealed class TestSource(TestStore store, params (string Name, string? Value)[] settings)
    : ISourceTaskContext, IConnectorContext
{
    private readonly Dictionary<object, IReadOnlyDictionary<string, object?>> _offsets = [];

    public string ConnectorName => "restore";

    public ILogger Logger => NullLogger.Instance;

    public ConcurrentQueue<(string Position, string Cause, long Count)> Dropped { get; } = [];

    public Dictionary<string, string?> Reported { get; } = [];

    /// <summary>Keeps only the fields that release 0.4.0 writes into offsets.</summary>
    public void DowngradeOffsets()
    {
        foreach (var (series, offset) in _offsets.ToList())
        {
            _offsets[series] = offset.Where(entry => entry.Key is "object" or "offset" or "written" or "done")
                .ToDictionary();
        }
    }

    public static long IdOf(SourceRecord record) => (long)((IReadOnlyDictionary<object, object?>)record.Value!)["id"]!;

    public void ReportStatus(string subject, string? sentence) => Reported[subject] = sentence;

    public void ReportDropped(string position, string cause, long count = 1) =>
        Dropped.Enqueue((position, cause, count));

    public void RequestNewTasks() => Assert.Fail("Tasks find new partitions by themselves.");

    public void Fail(Exception cause) => throw cause;

    public IAvroReader CreateAvroReader(string schema) => new Connect.Runtime.AvroReader(schema);

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new(_offsets.GetValueOrDefault(partition["objects"]!));

    public async Task<IEnumerable<long>> ReadIdsAsync(int max = int.MaxValue) => (await ReadAsync(max)).Select(IdOf);

    /// <param name="max">The task is stopped once this many records have arrived, as if it had crashed.</param>
    public async Task<List<SourceRecord>> ReadAsync(int max = int.MaxValue, int tasks = 1)
    {
        await using SourceConnector connector = store.Kind switch
        {
            AzureKind => new AzureBlobStorageSourceConnector(),
            GcsKind => new GcsSourceConnector(),
            _ => new S3SourceConnector(),
        };
        var config = store.Configure(
            connector, [(store.Kind.PollInterval, "1"), ("record.batch.max.size", "3"), .. settings]);
        Assert.Empty(await connector.FindProblemsAsync(config, default));
        await connector.StartAsync(this, config, default);
        var arrived = new List<SourceRecord>();
        foreach (var taskSettings in await connector.DivideAsync(tasks, default))
        {
            await using var task = connector.CreateTask();
            await task.StartAsync(this, connector.Config.Parse(taskSettings), default);
            while (arrived.Count < max && await task.PollAsync(default) is { Count: > 0 } records)
            {
                arrived.AddRange(records.Take(max - arrived.Count));
            }
        }

        foreach (var record in arrived)
        {
            connector.CheckOffset(record.SourcePartition, record.SourceOffset);
            _offsets[record.SourcePartition["objects"]!] = record.SourceOffset;
        }

        return arrived;
    }
}
