using Microsoft.Extensions.Logging;

namespace Milena.Connectors.Elasticsearch;

/// <summary>
/// Collects documents into bulk requests, and keeps several requests in flight. Offsets are committed when all have
/// completed.
/// </summary>
/// <param name="read">Translates the settings to Confluent's names.</param>
/// <remarks>
/// A failure ends the task. The records since the last commit are then delivered again; their ids and versions keep
/// them from overwriting newer documents.
/// </remarks>
internal sealed partial class ElasticsearchSinkTask(
    TimeProvider time, Func<ConfigValues, (ConfigValues Config, Targets Targets)> read) : SinkTask
{
    /// <summary>How often the worker calls a task that has no new records.</summary>
    private static readonly TimeSpan IdleCallInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _ending = new();
    private readonly List<Task<IReadOnlyList<RejectedRecord>>> _requests = [];
    private readonly Dictionary<Task, int> _recordCountsByRequest = [];
    private List<Operation> _batch = [];
    private long _pendingBytes;
    private long _batchStartedAt;
    private int _bufferedCount;

    private ISinkTaskContext _context = null!;
    private SearchServer _server = null!;
    private BulkSender _sender = null!;
    private VersionConflicts _conflicts = null!;
    private Targets _targets = null!;
    private IndexCatalog _catalog = null!;
    private OperationFactory _factory = null!;
    private int _batchSize;
    private long _maxBatchBytes;
    private int _maxRequests;
    private int _maxBuffered;
    private TimeSpan _linger;
    private TimeSpan _flushTimeout;
    private bool _dropsInvalid;
    private string _onMalformed = "";
    private bool _reportsErrors;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        (config, _targets) = read(config);
        _context = context;
        _server = new SearchServer(config);
        _conflicts = new VersionConflicts(context);
        _sender = new BulkSender(_server, _conflicts);
        _catalog = new IndexCatalog(_server, _targets, config, context.ReportStatus);
        _factory = new OperationFactory(config, _targets.AreStreams);
        _batchSize = config.GetInt(SinkKeys.BatchSize);
        var bytes = config.GetLong(SinkKeys.BulkBytes);
        _maxBatchBytes = bytes >= 0 ? bytes : long.MaxValue;
        // Send upserts one request at a time, because they have no versions that would keep them in order.
        var isUpsert = config.GetString(SinkKeys.WriteMethod)
            .Equals(SinkKeys.Upsert, StringComparison.OrdinalIgnoreCase);
        _maxRequests = isUpsert ? 1 : config.GetInt(SinkKeys.InFlight);
        _maxBuffered = config.GetInt(SinkKeys.Buffered);
        _linger = config.GetMs(SinkKeys.Linger);
        _flushTimeout = config.GetMs(SinkKeys.FlushTimeout);
        _dropsInvalid = config.GetBoolean(SinkKeys.DropInvalid);
        _onMalformed = config.GetString(SinkKeys.OnMalformed).ToLowerInvariant();

        var deadLetterTopic = config.Settings.GetValueOrDefault("errors.deadletterqueue.topic.name");
        var logsErrors = bool.TryParse(config.Settings.GetValueOrDefault("errors.log.enable"), out var logs) && logs;
        _reportsErrors = !string.IsNullOrEmpty(deadLetterTopic) || logsErrors;
        return Task.CompletedTask;
    }

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        foreach (var record in records)
        {
            if (await PrepareOperationAsync(record, cancellation) is { } operation)
            {
                await AddToBatchAsync(operation, cancellation);
            }
        }

        // Send a partial batch now if its linger time would expire before the worker's next call.
        if (_batch.Count > 0
            && _requests.Count < _maxRequests
            && time.GetElapsedTime(_batchStartedAt) + IdleCallInterval > _linger)
        {
            SendBatch();
        }

        foreach (var completedRequest in _requests.Where(request => request.IsCompleted).ToList())
        {
            await CompleteRequestAsync(completedRequest, cancellation);
        }
    }

    public override async ValueTask FlushAsync(CancellationToken cancellation)
    {
        while (_batch.Count > 0 || _requests.Count > 0)
        {
            if (_batch.Count > 0 && _requests.Count < _maxRequests)
            {
                SendBatch();
            }

            await CompleteNextRequestAsync(cancellation);
        }

        _conflicts.UpdateReport();
    }

    /// <summary>Drops the unsent records of these partitions, which now belong to another task.</summary>
    public override ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        _bufferedCount -= _batch.RemoveAll(
            operation => partitions.Contains(
                new SinkPartition(operation.Record.Origin.Topic, operation.Record.Origin.Partition)));
        _pendingBytes = _batch.Sum(operation => (long)operation.Lines.Length);
        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        // Ignore failures of these requests: nothing is committed any more.
        await ((Task)Task.WhenAll(_requests)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ending.Dispose();
        _server?.Dispose();
        await base.DisposeAsync();
    }

    /// <returns>Null for a skipped record.</returns>
    private async ValueTask<Operation?> PrepareOperationAsync(SinkRecord record, CancellationToken cancellation)
    {
        try
        {
            var target = _targets.GetTargetName(record.Topic);
            if (_factory.CreateOperation(record, target) is not { } operation)
            {
                return null;
            }

            await _catalog.PrepareAsync(target, record, cancellation);
            return operation;
        }
        catch (DataException e)
        {
            if (!_dropsInvalid)
            {
                throw new ConnectException(
                    $"The record at {DescribePosition(record)} cannot become a document: {e.Message} {SinkKeys.DropInvalid}=true passes over such records.",
                    e);
            }

            await ReportSkippedRecordAsync(record, e, cancellation);
            return null;
        }
    }

    private async ValueTask AddToBatchAsync(Operation operation, CancellationToken cancellation)
    {
        if (_batch.Count > 0 && _pendingBytes + operation.Lines.Length > _maxBatchBytes)
        {
            await SendBatchWhenAllowedAsync(cancellation);
        }

        while (_bufferedCount >= _maxBuffered && _requests.Count > 0)
        {
            await CompleteNextRequestAsync(cancellation);
        }

        if (_batch.Count == 0)
        {
            _batchStartedAt = time.GetTimestamp();
        }

        _batch.Add(operation);
        _pendingBytes += operation.Lines.Length;
        _bufferedCount++;
        if (_batch.Count >= _batchSize)
        {
            await SendBatchWhenAllowedAsync(cancellation);
        }
    }

    private async ValueTask SendBatchWhenAllowedAsync(CancellationToken cancellation)
    {
        while (_requests.Count >= _maxRequests)
        {
            await CompleteNextRequestAsync(cancellation);
        }

        SendBatch();
    }

    private void SendBatch()
    {
        var operations = _batch;
        _batch = [];
        _pendingBytes = 0;
        var request = _sender.SendAsync(operations, _ending.Token);
        _requests.Add(request);
        _recordCountsByRequest.Add(request, operations.Count);
    }

    /// <summary>Waits until a request ends.</summary>
    private async ValueTask CompleteNextRequestAsync(CancellationToken cancellation)
    {
        try
        {
            var request = await Task.WhenAny(_requests).WaitAsync(_flushTimeout, time, cancellation);
            await CompleteRequestAsync(request, cancellation);
        }
        catch (TimeoutException e)
        {
            throw new ConnectException(
                $"{_server.Name} has not written documents within {_flushTimeout.TotalSeconds} s ({SinkKeys.FlushTimeout}).",
                e);
        }
    }

    private async ValueTask CompleteRequestAsync(
        Task<IReadOnlyList<RejectedRecord>> request, CancellationToken cancellation)
    {
        _requests.Remove(request);
        _recordCountsByRequest.Remove(request, out var size);
        _bufferedCount -= size;
        foreach (var (record, reason) in await request)
        {
            if (_onMalformed == SinkKeys.Fail)
            {
                throw new ConnectException(
                    $"{_server.Name} refuses the document of the record at {DescribePosition(record)}: {reason}. "
                    + $"{SinkKeys.OnMalformed}={SinkKeys.Ignore} passes over such records.");
            }

            if (_onMalformed == SinkKeys.Warn)
            {
                IsRefused(_context.Logger, DescribePosition(record), reason);
            }

            await ReportSkippedRecordAsync(
                record, new DataException($"{_server.Name} refuses the document: {reason}"), cancellation);
        }
    }

    /// <summary>
    /// Rejects a skipped record if a dead letter queue or error logging is configured, and otherwise only counts it.
    /// </summary>
    private ValueTask ReportSkippedRecordAsync(SinkRecord record, DataException cause, CancellationToken cancellation)
    {
        if (_reportsErrors)
        {
            return _context.RejectAsync(record, cause, cancellation);
        }

        _context.ReportDropped(DescribePosition(record), cause.Message);
        return ValueTask.CompletedTask;
    }

    private static string DescribePosition(SinkRecord record) =>
        $"{record.Origin.Topic}-{record.Origin.Partition}@{record.LogOffset}";

    [LoggerMessage(Level = LogLevel.Warning, Message = "The document of the record at {Place} is refused: {Reason}")]
    private static partial void IsRefused(ILogger log, string place, string reason);
}
