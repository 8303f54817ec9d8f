using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>
/// Runs the handlers of one consumer, each in its own service scope and with the configured timeout. Logs a warning
/// for slow handlers.
/// </summary>
internal sealed partial class HandlerRunner : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    private readonly IServiceProvider _services;
    private readonly HostedConsumerOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly ConcurrentDictionary<Work, bool> _running = new(ReferenceEqualityComparer.Instance);

    public HandlerRunner(IServiceProvider services, HostedConsumerOptions options, TimeProvider time, ILogger logger)
    {
        _services = services;
        _options = options;
        _time = time;
        _logger = logger;
        var interval = options.Consumer.MaxPollInterval < CheckInterval
            ? options.Consumer.MaxPollInterval
            : CheckInterval;
        _timer = time.CreateTimer(_ => WarnIfSlow(), null, interval, interval);
    }

    /// <summary>
    /// Names a handler that has worked for longer than <see cref="ConsumerOptions.MaxPollInterval"/>; null if there is
    /// none.
    /// </summary>
    public string? SlowHandlerDescription
    {
        get
        {
            if (_running.Keys.MinBy(work => work.Since) is not { } oldest)
            {
                return null;
            }

            var elapsed = _time.GetElapsedTime(oldest.Since);
            if (elapsed <= _options.Consumer.MaxPollInterval)
            {
                return null;
            }

            return $"{oldest.Partition}, offset {oldest.Offset}: the handler has worked for {elapsed}, and rebalances wait for it.";
        }
    }

    /// <exception cref="TimeoutException">
    /// The handler has exceeded <see cref="HostedConsumerOptions.HandlerTimeout"/>.
    /// </exception>
    public async Task RunAsync(
        TopicPartition partition,
        long offset,
        Func<IServiceProvider, CancellationToken, Task> handle,
        CancellationToken stopping)
    {
        var work = new Work(partition, offset, _time.GetTimestamp());
        _running[work] = true;
        try
        {
            if (_options.HandlerTimeout is { } limit)
            {
                await RunWithTimeoutAsync(limit, handle, stopping).ConfigureAwait(false);
            }
            else
            {
                await RunInScopeAsync(handle, stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            _running.TryRemove(work, out _);
        }
    }

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private async Task RunWithTimeoutAsync(
        TimeSpan limit, Func<IServiceProvider, CancellationToken, Task> handle, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(limit, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(stopping, timeout.Token);
        var token = linked.Token;
        // Use another thread, so that the limit also holds for a handler that blocks.
        var running = Task.Run(() => RunInScopeAsync(handle, token), CancellationToken.None);
        try
        {
            await running.WaitAsync(2 * limit, _time, CancellationToken.None).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested && !stopping.IsCancellationRequested)
        {
            throw new TimeoutException($"The handler has not ended within its HandlerTimeout of {limit}.", e);
        }
        catch (TimeoutException e) when (e != running.Exception?.InnerException)
        {
            // The timeout came from WaitAsync, not from the handler: the handler has ignored the cancellation.
            await linked.CancelAsync().ConfigureAwait(false);
            throw new TimeoutException(
                $"The handler has not ended within its HandlerTimeout of {limit}. It ignores its token, and is left running.");
        }
    }

    private async Task RunInScopeAsync(Func<IServiceProvider, CancellationToken, Task> handle, CancellationToken token)
    {
        var scope = _services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await handle(scope.ServiceProvider, token).ConfigureAwait(false);
        }
    }

    private void WarnIfSlow()
    {
        if (SlowHandlerDescription is { } slow)
        {
            Slow(_logger, slow);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Reason} HandlerTimeout sets a limit")]
    private static partial void Slow(ILogger logger, string reason);

    private sealed record Work(TopicPartition Partition, long Offset, long Since);
}
