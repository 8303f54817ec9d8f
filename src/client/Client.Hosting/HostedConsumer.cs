using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Milena.Platform;

namespace Milena.Client.Hosting;

/// <summary>What a hosted consumer reads, and what it does with the records.</summary>
/// <param name="TakesBatches">False if <paramref name="Handle"/> must get one record at a time.</param>
/// <param name="Keys">
/// Null until the client's default is looked up. The same holds for <paramref name="Values"/>.
/// </param>
internal sealed record ConsumerRegistration<TKey, TValue>(
    IReadOnlySet<string> Topics,
    string Group,
    bool TakesBatches,
    Func<IReadOnlyList<ConsumedRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> Handle,
    HostedConsumerOptions Options,
    ISerde<TKey>? Keys,
    ISerde<TValue>? Values);

/// <summary>The non-generic view of a hosted consumer, for the health check, the inbox and other consumers.</summary>
internal interface IHostedConsumer
{
    string Group { get; }

    (HealthStatus Status, string Reason) Health { get; }

    /// <summary>Stops only this consumer.</summary>
    Task StopAloneAsync(CancellationToken cancellation);
}

/// <summary>
/// Reads topics into a <see cref="Backlog"/> while the host runs, and runs the workers that empty it.
/// </summary>
/// <remarks>
/// The read loop never waits for a handler, so commits and rebalances continue while handlers run. A permanent cluster
/// error stops this service and the host, unless <c>HostOptions.BackgroundServiceExceptionBehavior</c> prevents that.
/// </remarks>
internal sealed partial class HostedConsumer<TKey, TValue> : BackgroundService, IHostedConsumer
{
    /// <summary>
    /// How often a stopping consumer checks whether a broker responds. A broker that is back is noticed within this
    /// time.
    /// </summary>
    private static readonly TimeSpan OutageCheckInterval = TimeSpan.FromSeconds(2);

    private readonly ConsumerRegistration<TKey, TValue> _registration;
    private readonly HostedConsumerOptions _options;
    private readonly IServiceProvider _services;
    private readonly MilenaClient _client;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Backlog _backlog;
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IHostedConsumer[] _allConsumers = [];
    private volatile Consumer<byte[], byte[]>? _consumer;
    private volatile HandlerRunner? _handlers;
    private volatile ConsumerRisks? _risks;
    private volatile string? _readError;

    /// <exception cref="NotSupportedException">There is no serde for the keys or the values.</exception>
    public HostedConsumer(ConsumerRegistration<TKey, TValue> registration, IServiceProvider services)
    {
        _options = registration.Options;
        _services = services;
        _client = ClientServices.GetRequiredClient(services, _options.ClientKey);
        _registration = registration with
        {
            Keys = registration.Keys ?? _client.SerdeOf<TKey>(),
            Values = registration.Values ?? _client.SerdeOf<TValue>(),
        };
        _time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Milena.Client.Hosting.Consumer");
        _backlog = new Backlog(_options, registration.TakesBatches ? _options.BatchSize : 1, _time);
    }

    public string Group => _registration.Group;

    public (HealthStatus Status, string Reason) Health
    {
        get
        {
            if (FindUnhealthyReason() is { } error)
            {
                return (HealthStatus.Unhealthy, error);
            }

            if (FindDegradedReason() is { } reason)
            {
                return (HealthStatus.Degraded, reason);
            }

            return (HealthStatus.Healthy, string.Join(' ', ["It reads.", .. _risks?.Warnings ?? []]));
        }
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _allConsumers = [.. _services.GetServices<IHostedConsumer>()];
        return base.StartAsync(cancellationToken);
    }

    /// <summary>
    /// Stops all consumers of the host in parallel. The host stops its services one by one, so a single consumer could
    /// otherwise use up the whole shutdown timeout.
    /// </summary>
    public override Task StopAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(_allConsumers.Select(consumer => consumer.StopAloneAsync(cancellationToken)));

    public Task StopAloneAsync(CancellationToken cancellation) => base.StopAsync(cancellation);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var setup = new ConsumerSetup(_client, Group, _registration.Topics, _options);
        var startup = new ConsumerStartup(setup, _services, _time, _logger);
        if (await startup.TryPrepareTopicsAsync(stoppingToken).ConfigureAwait(false))
        {
            await ConsumeAsync(setup, stoppingToken).ConfigureAwait(false);
        }
    }

    private async Task ConsumeAsync(ConsumerSetup setup, CancellationToken stoppingToken)
    {
        string[] retryTopics = [.. _options.RetryTopics.Select(topic => topic.Name)];
        // Cancelled if no broker is reachable during shutdown, so that the final commit and sends do not delay it.
        using var abortOnOutage = new CancellationTokenSource();
        await using var outageCheck = _time.CreateTimer(
            _ => CancelIfClusterUnreachable(abortOnOutage), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        // A failed record's offset is committed once the record is in a retry or dead-letter topic. That write must
        // therefore be durable, regardless of the application's acks and transaction settings.
        var sending = RecordForwarder.LiftSizeLimit(_client.Options.Producer.WithAllAcks());
        await using var sender = _client.With(_client.Options with { Producer = sending });
        await using var forwarder = new RecordForwarder(sender, sending);
        // Aborting a dead-letter send loses nothing, because the original record's offset is not committed.
        _ = abortOnOutage.Token.Register(() => _ = sender.AbortAsync());
        var failedRecords = new FailedRecords(sender, forwarder, Group, _options, _time, _logger);
        // Read bytes, so that a record that the serde cannot read can still be sent to the dead-letter topic.
        // Stay in the group during slow handlers: a member that left could not commit, and would reprocess the record
        // forever.
        await using var consumer = _client.CreateConsumer<byte[], byte[]>(Group, _options.Consumer with
        {
            ReadCommitted = _options.ReadsCommitted,
            StaysWhileWorking = true,
            Work = _backlog,
            ReplayFrom = _options.ReplayFrom,
            OwnTopics = retryTopics,
            GivenUp = abortOnOutage.Token,
        });
        _consumer = consumer;
        consumer.Subscribe(
            [.. _registration.Topics, .. retryTopics], new RebalanceCallbacks { Shared = OnGroupJoinedAsync });

        await using var handlers = new HandlerRunner(_services, _options, _time, _logger);
        _handlers = handlers;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        // Stop the backlog immediately on cancellation, without waiting for the read loop.
        await using var stop = ending.Token.Register(_backlog.Stop);
        var worker = new Worker<TKey, TValue>(_registration, handlers, failedRecords, _time, _logger);
        var workers = Enumerable.Range(0, _options.Workers)
            .Select(_ => Task.Run(() => worker.RunAsync(_backlog, ending), CancellationToken.None))
            .ToList();
        var risks = new ConsumerRisks(setup, _services.GetServices<IConsumerCheck>(), _time, _logger);
        _risks = risks;
        var checks = risks.WatchAsync(_joined.Task, ending.Token);
        try
        {
            await ReadIntoBacklogAsync(consumer, failedRecords, ending.Token).ConfigureAwait(false);
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(workers).ConfigureAwait(false);
            outageCheck.Change(OutageCheckInterval, OutageCheckInterval);
        }

        try
        {
            await consumer.CommitAsync(abortOnOutage.Token).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is ClientException || (e is OperationCanceledException && abortOnOutage.IsCancellationRequested))
        {
            NotCommitted(_logger, Group, _client.Outage ?? e.Message);
        }

        await checks.ConfigureAwait(false);
    }

    private string? FindUnhealthyReason()
    {
        if (ExecuteTask is { IsCompleted: true } ended)
        {
            return ended.Exception?.InnerException?.Message ?? "It has stopped.";
        }

        return _client.Outage ?? _readError;
    }

    private string? FindDegradedReason()
    {
        if (!_joined.Task.IsCompleted)
        {
            return "It has not joined its group yet.";
        }

        if (_backlog.FirstFailedRecord is { } stuck)
        {
            return $"{stuck.Partition}, offset {stuck.Consumed.Offset}: the record fails, and is repeated.";
        }

        return _handlers?.SlowHandlerDescription ?? _consumer?.StallReason ?? _risks?.PendingLoss;
    }

    private void CancelIfClusterUnreachable(CancellationTokenSource abortOnOutage)
    {
        if (_client.Outage is not null)
        {
            abortOnOutage.Cancel();
        }
    }

    private async Task ReadIntoBacklogAsync(
        Consumer<byte[], byte[]> consumer, FailedRecords failedRecords, CancellationToken stopping)
    {
        while (true)
        {
            IReadOnlyList<ConsumedRecord<byte[], byte[]>> records;
            try
            {
                if (!_backlog.WantsRecords())
                {
                    await consumer.IdleAsync(stopping).ConfigureAwait(false);
                    continue;
                }

                records = await consumer.NextBatchAsync(stopping).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is ClientException { IsRetriable: true } || Causes.IsOutOfMemory(e))
            {
                _readError = e.Message;
                NotRead(_logger, Group, e.Message);
                await Task.Delay(_options.RetryBackoff, _time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            // Keep this outside the try block: an error here must stop the consumer. Otherwise the next read would
            // allow a commit of records that never reached the backlog.
            _backlog.Add(consumer, records.Select(failedRecords.Receive).OfType<PendingRecord>());
            _readError = null;
        }
    }

    private Task OnGroupJoinedAsync()
    {
        _joined.TrySetResult();
        _readError = null;
        return Task.CompletedTask;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group}: records cannot be read, and the consumer tries again: {Reason}")]
    private static partial void NotRead(ILogger logger, string group, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group}: offsets are not committed, and their records will be read again: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string group, string reason);
}
