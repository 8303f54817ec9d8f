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

/// <summary>A hosted consumer of any types, as the health check, the inbox and the other consumers see it.</summary>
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
/// The reader waits for no handler, so commits and rebalances go on beside them. A permanent cluster error ends this
/// service, and with it the host, unless <c>HostOptions.BackgroundServiceExceptionBehavior</c> says otherwise.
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
    private IHostedConsumer[] _allConsumers = [];
    private volatile Consumer<byte[], byte[]>? _consumer;
    private volatile HandlerRunner? _handlers;
    private volatile string? _readError;
    private volatile bool _hasJoined;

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

            return (HealthStatus.Healthy, "It reads.");
        }
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _allConsumers = [.. _services.GetServices<IHostedConsumer>()];
        return base.StartAsync(cancellationToken);
    }

    /// <summary>
    /// Stops all consumers of the host. The host stops its services in turn, so one consumer could use up the time of
    /// all.
    /// </summary>
    public override Task StopAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(_allConsumers.Select(consumer => consumer.StopAloneAsync(cancellationToken)));

    public Task StopAloneAsync(CancellationToken cancellation) => base.StopAsync(cancellation);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        string[] retryTopics = [.. _options.RetryTopics.Select(topic => topic.Name)];
        using var givingUp = new CancellationTokenSource();
        await using var outageCheck = _time.CreateTimer(
            _ => GiveUpInOutage(givingUp), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        // A record is committed once it is in another topic, so that write must not depend on the application's acks or
        // transactions.
        await using var sender = _client.With(
            _client.Options with { Producer = _client.Options.Producer.WithAllAcks() });
        // A dead letter that is given up is not lost: its record is not committed.
        _ = givingUp.Token.Register(() => _ = sender.AbortAsync());
        var failedRecords = new FailedRecords(sender, Group, _options, _time, _logger);
        // Read bytes, so that a record that the serde cannot read can still be sent to the dead-letter topic. A member
        // that left its group during a slow handler could not commit the record, and would process it again for ever.
        await using var consumer = _client.CreateConsumer<byte[], byte[]>(Group, _options.Consumer with
        {
            StaysWhileWorking = true,
            Work = _backlog,
            ReplayFrom = _options.ReplayFrom,
            OwnTopics = retryTopics,
            GivenUp = givingUp.Token,
        });
        _consumer = consumer;
        consumer.Subscribe(
            [.. _registration.Topics, .. retryTopics], new RebalanceCallbacks { Shared = OnGroupJoinedAsync });

        await using var handlers = new HandlerRunner(_services, _options, _time, _logger);
        _handlers = handlers;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        // Stop the backlog at once, and not after the reader: workers would spin on records that they may no longer
        // begin.
        await using var stop = ending.Token.Register(_backlog.Stop);
        var worker = new Worker<TKey, TValue>(_registration, handlers, failedRecords, _time, _logger);
        var workers = Enumerable.Range(0, _options.Workers)
            .Select(_ => Task.Run(() => worker.RunAsync(_backlog, ending), CancellationToken.None))
            .ToList();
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
            await consumer.CommitAsync(givingUp.Token).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is ClientException || (e is OperationCanceledException && givingUp.IsCancellationRequested))
        {
            NotCommitted(_logger, Group, _client.Outage ?? e.Message);
        }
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
        if (!_hasJoined)
        {
            return "It has not joined its group yet.";
        }

        if (_backlog.Stuck is { } stuck)
        {
            return $"{stuck.Partition}, offset {stuck.Read.Offset}: the record fails, and is repeated.";
        }

        return _handlers?.Slowest ?? _consumer?.StallReason;
    }

    private void GiveUpInOutage(CancellationTokenSource givingUp)
    {
        if (_client.Outage is not null)
        {
            givingUp.Cancel();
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

            // An error here must end the consumer. The next read would make records committable that the backlog does
            // not have.
            _backlog.Add(consumer, records.Select(failedRecords.Receive).OfType<PendingRecord>());
            _readError = null;
        }
    }

    private Task OnGroupJoinedAsync()
    {
        _hasJoined = true;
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
