using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Failover;

/// <summary>
/// Simulates the partition <c>orders-0</c> through several failovers, and runs sink tasks on it as a worker would.
/// Each failover forks the log: the newest records are lost, and new records reuse their offsets.
/// </summary>
/// <remarks>
/// Each record's value has a unique id for the test to check. Timestamps are equal and keys repeat, so a sink can
/// distinguish records only by offset.
/// </remarks>
internal sealed class ForkedLog(SinkConnector connector, IEnumerable<(string Name, string Value)> settings)
    : ISinkTaskContext
{
    public const int KeyCount = 7;

    private static readonly Schema Order = Schema.OfStruct("Order", new Field("id", Schema.Int64));

    private readonly List<int> _ids = [];
    private PartitionHistory _history = PartitionHistory.Unforked;
    private long? _seekOffset;

    /// <summary>The number of records ever appended, including lost ones. Ids start at 0.</summary>
    public int Written { get; private set; }

    /// <summary>Simulates a sink that could not read its stored offsets when it was opened.</summary>
    public bool IgnoresSeeks { get; init; }

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public void Append(int count)
    {
        _ids.AddRange(Enumerable.Range(Written, count));
        Written += count;
    }

    /// <summary>Discards the records from <paramref name="start"/> on, and adds the fork to the history.</summary>
    public void Fork(int start)
    {
        _ids.RemoveRange(start, _ids.Count - start);
        _history = new PartitionHistory(
            [.. _history.Forks, new PartitionFork(start, (1_800_000_000L + _history.Forks.Count) * 100_000_000)]);
    }

    /// <summary>Simulates moving to a cluster that has the same records but no fork history.</summary>
    public void ForgetForks() => _history = PartitionHistory.Unforked;

    /// <summary>Simulates returning to a cluster that does not know the newest fork.</summary>
    public void ForgetLastFork() =>
        _history = new PartitionHistory(_history.Forks.SkipLast(1)) { KnownEndOffset = _ids.Count };

    /// <summary>Runs a new task to the end of the log. It starts at the committed offset, unless it seeks.</summary>
    public async Task RunTaskAsync(int committed)
    {
        var config = connector.Config.Parse(
            settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value));
        await using var task = connector.CreateTask();
        _seekOffset = null;
        await task.StartAsync(this, config, default);
        await task.OpenAsync([new SinkPartition("orders", 0)], default);
        for (var offset = (int)(_seekOffset ?? committed); offset < _ids.Count; offset++)
        {
            var origin = new RecordOrigin("orders", 0, _history.ToSinkOffset(offset));
            var value = new Struct(Order) { ["id"] = (long)_ids[offset] };
            var record =
                new SinkRecord(
                    origin, Schema.String, $"{_ids[offset] % KeyCount}", Order, value, DateTimeOffset.UnixEpoch);
            await task.PutAsync([record with { History = _history }], default);
        }

        await task.FlushAsync(default);
    }

    public void Seek(SinkPartition partition, long offset) =>
        _seekOffset = IgnoresSeeks ? null : _history.ToLogOffset(offset);

    public void ReportStatus(string subject, string? sentence)
    {
    }

    public void RequestCommit()
    {
    }

    public ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation) =>
        throw new ConnectException("All records are good.", cause);
}
