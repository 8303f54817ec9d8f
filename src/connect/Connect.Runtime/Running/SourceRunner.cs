using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>The base of both source runners: polls a plug-in, and converts its records for their topics.</summary>
internal abstract partial class SourceRunner : TaskRunner, ISourceTaskContext
{
    /// <summary>How often a paused source is notified of records that have arrived.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Timers cannot wait much longer.</summary>
    private static readonly TimeSpan MaxWatchedPollTime = TimeSpan.FromDays(30);

    private readonly ConfigValues _config;
    private readonly RecordConverters _converters;
    private readonly TransformChain _transforms;
    private readonly TopicCreation _topics;
    private readonly CallRetries _retries;
    private readonly StandbyWatch _standby;
    private readonly TopicRefreshes _refreshes;
    private readonly bool _waitsForAllReplicas;
    private string? _usedTopic;
    private TimeSpan? _maxPollTime;

    /// <param name="configureProducer">Adjusts the producer options that result from the connector's settings.</param>
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    protected SourceRunner(
        TaskSetup setup, SourceConnector connector, Func<ProducerOptions, ProducerOptions> configureProducer)
        : base(setup, connector)
    {
        _config = connector.Config.Parse(Settings);
        _converters = new RecordConverters(
            setup.Parts.Plugins, setup.Parts.Schemas, Settings, setup.Parts.WorkerSettings, this);
        _transforms = new TransformChain(setup.Parts.Plugins, Settings);
        _topics = new TopicCreation(setup.Parts.Client.Admin, Settings, setup.Parts.WorkerSettings);
        _retries = new CallRetries(this, Errors, setup.Parts.Time);
        Offsets = new ConnectorOffsets(setup.Parts, Settings);
        var client = GetOrCreateClient(ClientSettings.ProducerPrefix);
        _standby = new StandbyWatch(this, client.Admin, isSink: false);
        var configuredOptions = ClientSettings.ReadProducerOptions(Settings, setup.Parts.WorkerSettings);
        var producerOptions = configureProducer(configuredOptions);
        _refreshes = new TopicRefreshes(client);
        _waitsForAllReplicas = producerOptions.Acks == -1;
        Producer = client.CreateProducer(producerOptions);
        Plugin = connector.CreateTask();
    }

    /// <inheritdoc cref="ISourceTaskContext.Transactions"/>
    public virtual ISourceTransactions? Transactions => null;

    protected SourceTask Plugin { get; }

    protected Producer Producer { get; }

    protected ConnectorOffsets Offsets { get; }

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
        Offsets.FindAsync(Setup.Connector, partition, cancellation);

    public IAvroReader CreateAvroReader(string schema) => new AvroReader(schema);

    /// <summary>Also counts the dropped records as read, because they never appear in a poll's result.</summary>
    public override void ReportDropped(string position, string cause, long count = 1)
    {
        Drops.AddRead(Math.Max(0, count));
        base.ReportDropped(position, cause, count);
    }

    public override async ValueTask DisposeAsync()
    {
        await RunShutdownStepAsync("end its plug-in", () => CallPluginAsync(Plugin.DisposeAsync));
        await RunShutdownStepAsync("close its producer", () => Producer.DisposeAsync().AsTask().WaitAsync(Abandoned));
        await Offsets.DisposeAsync();
        _transforms.Dispose();
        _converters.Dispose();
        await base.DisposeAsync();
    }

    protected async Task StartPluginAsync(CancellationToken cancellation)
    {
        await CallPluginAsync(() => new ValueTask(Plugin.StartAsync(this, _config, cancellation)));
        _maxPollTime = Plugin.MaxPollTime;
    }

    /// <summary>Completes when the source is not paused.</summary>
    protected async Task WaitWhilePausedAsync(CancellationToken cancellation)
    {
        if (Gate.IsClosed)
        {
            await CallPluginAsync(() => Plugin.PausedAsync(cancellation));
        }

        while (Gate.IsClosed)
        {
            await Task.WhenAny(Gate.WhenOpenAsync(cancellation), Task.Delay(CheckInterval, cancellation));
            cancellation.ThrowIfCancellationRequested();
            await ReportArrivedAsync();
        }
    }

    /// <summary>The next records of the plug-in. Empty if it has none, or has failed with a retriable error.</summary>
    protected async Task<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        _usedTopic = null;
        var remainingPause = _retries.GetRemainingPause(max: CheckInterval);
        if (remainingPause > TimeSpan.Zero)
        {
            await Task.Delay(remainingPause, Setup.Parts.Time, cancellation);
            return [];
        }

        try
        {
            using var watch = WatchPoll();
            var startedAt = Setup.Parts.Time.GetTimestamp();
            var records = await CallPluginAsync(() => Plugin.PollAsync(cancellation)) ?? [];
            _retries.ResetFailures();
            var count = records.Count(record => !record.IsOffsetAlone);
            if (count > 0)
            {
                Drops.AddRead(count);
                Setup.Parts.Rates?.AddRead(Setup, count);
                ConnectMetrics.RecordPoll(Setup, count, Setup.Parts.Time.GetElapsedTime(startedAt));
            }

            return records;
        }
        catch (RetriableException e)
        {
            if (!_retries.TryScheduleRetry(e))
            {
                throw;
            }

            PollsAgain(Logger, $"{Setup.Connector}-{Setup.Index}", _retries.Pause, e.Message);
            return [];
        }
    }

    /// <summary>
    /// Transforms and converts a record, creates its topic if the settings ask for that, and waits until this cluster
    /// is the topic's active site.
    /// </summary>
    /// <returns>Null if a transform or a failure dropped the record, and for an offset without a record.</returns>
    protected async ValueTask<OutgoingRecord?> PrepareAsync(SourceRecord record, CancellationToken cancellation)
    {
        if (record.Refresh != RefreshStep.None)
        {
            await RunRefreshStepAsync(record.Topic, record.Refresh, cancellation);
        }

        if (record.IsOffsetAlone)
        {
            return null;
        }

        var attempt = await Errors.ProcessRecordAsync<SourceRecord, OutgoingRecord>(
            record, TransformAndConvertAsync, cancellation);
        if (attempt.Failure is { } failure)
        {
            Errors.ReportSkippedRecord(failure, () => Describe(record));
        }

        if (attempt.Result is not { } outgoing)
        {
            return null;
        }

        await _topics.EnsureAsync(outgoing.Topic, cancellation);
        if (outgoing.Topic != _usedTopic)
        {
            _usedTopic = outgoing.Topic;
            Setup.Parts.UseTopic(Setup.Connector, outgoing.Topic);
            if (_standby.IsCheckDue(outgoing.Topic))
            {
                await _standby.WaitUntilActiveAsync([outgoing.Topic], cancellation);
            }
        }

        return outgoing;
    }

    /// <summary>Notifies the plug-in of the records that have arrived since the last call.</summary>
    protected async Task ReportArrivedAsync()
    {
        if (TakeArrived() is { Count: > 0 } arrived)
        {
            await CallPluginAsync(() => Plugin.ArrivedAsync(arrived, Abandoned));
        }
    }

    /// <summary>Returns the records that the cluster has acknowledged since the last call.</summary>
    protected abstract IReadOnlyList<SourceRecord> TakeArrived();

    /// <summary>Completes when consumers can read all records that were sent.</summary>
    protected abstract Task FlushRecordsAsync(CancellationToken cancellation);

    /// <summary>Writes tombstones without a source offset, and waits until consumers can read them.</summary>
    protected virtual async Task DeleteKeysAsync(
        string topic, IReadOnlyCollection<PlacedKey> keys, CancellationToken cancellation)
    {
        foreach (var (key, partition) in keys)
        {
            await Producer.PostAsync(topic, key, value: null, partition: partition, cancellation: cancellation);
            ConnectMetrics.CountWritten(Setup);
        }

        await Producer.FlushAsync(cancellation);
    }

    protected static string Describe(SourceRecord record) =>
        $"topic='{record.Topic}', sourcePartition={SourceMap.ToCanonicalText(record.SourcePartition)}, sourceOffset={SourceMap.ToCanonicalText(record.SourceOffset)}";

    /// <returns>Null if the plug-in has no limit: its poll may wait for records for ever.</returns>
    private IDisposable? WatchPoll()
    {
        if (_maxPollTime is not { } limit || limit <= TimeSpan.Zero || limit > MaxWatchedPollTime)
        {
            return null;
        }

        const string Reason = "A read of the source has not returned. Check the files or the server that it reads.";
        return WatchForStall(FailureTracker.Polls, Reason, limit);
    }

    private async Task RunRefreshStepAsync(string topic, RefreshStep step, CancellationToken cancellation)
    {
        if (!_waitsForAllReplicas)
        {
            // An acknowledged record might not be readable yet, and its key would be deleted.
            throw new ConnectException($"To refresh the topic {topic}, the source's producer needs acks=all.");
        }

        Setup.Owner.Require(Operation.Read, Resource.Topic(topic));
        Setup.Owner.Require(Operation.Write, Resource.Topic(topic));
        await FlushRecordsAsync(cancellation);
        if (_standby.IsCheckDue(topic))
        {
            await _standby.WaitUntilActiveAsync([topic], cancellation);
        }

        if (step == RefreshStep.Begin)
        {
            await _refreshes.BeginAsync(topic, cancellation);
        }
        else
        {
            await _refreshes.EndAsync(topic, keys => DeleteKeysAsync(topic, keys, cancellation), cancellation);
        }
    }

    /// <returns>Null for a record that a transform has left out.</returns>
    private async ValueTask<OutgoingRecord?> TransformAndConvertAsync(SourceRecord source, ProcessingContext processing)
    {
        if (_transforms.Apply(source, processing) is not { } record)
        {
            return null;
        }

        // Before the converters, which may register a schema for the topic.
        Setup.Owner.Require(Operation.Write, Resource.Topic(record.Topic));
        var headers = new List<KeyValuePair<string, byte[]?>>(record.Headers.Count);
        processing.Set(ErrorStage.HeaderConverter, _converters.HeaderClass);
        foreach (var header in record.Headers)
        {
            headers.Add(KeyValuePair.Create(header.Name, _converters.Header.Write(record.Topic, header)));
        }

        processing.Set(ErrorStage.KeyConverter, _converters.KeyClass);
        var key = await _converters.Key.WriteAsync(
            record.Topic, headers, new SchemaAndValue(record.KeySchema, record.Key), Abandoned);
        processing.Set(ErrorStage.ValueConverter, _converters.ValueClass);
        var value = await _converters.Value.WriteAsync(
            record.Topic, headers, new SchemaAndValue(record.ValueSchema, record.Value), Abandoned);
        var timestamp = RecordTimestamps.DropIfBefore1970(record.Timestamp);
        return new OutgoingRecord(record.Topic, record.Partition, key, value, headers, timestamp);
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "{Task} could not read its source, and tries again in {Pause}: {Reason}")]
    private static partial void PollsAgain(ILogger log, string task, TimeSpan pause, string reason);

    /// <summary>A source record that is serialized and ready to be produced.</summary>
    protected sealed record OutgoingRecord(
        string Topic,
        int? Partition,
        byte[]? Key,
        byte[]? Value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> Headers,
        DateTimeOffset? Timestamp);
}
