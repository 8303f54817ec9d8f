using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;

namespace Milena.Host.Services;

/// <summary>
/// Starts a node's services in dependency order, and drains and stops them in reverse order.
/// </summary>
/// <remarks>
/// Independent services keep the order in which they are given. Not thread-safe, except for
/// <see cref="Problems"/>.
/// </remarks>
public sealed partial class ServiceList
{
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly List<INodeService> _services;
    private readonly Stack<INodeService> _started = new();

    /// <exception cref="ArgumentException">
    /// Two services have the same name, a dependency is missing, or the dependencies form a cycle.
    /// </exception>
    public ServiceList(IEnumerable<INodeService> services, TimeProvider time, ILogger logger)
    {
        _time = time;
        _logger = logger;
        _services = SortByDependencies([.. services]);
    }

    /// <summary>The names of the services, in start order.</summary>
    public IEnumerable<string> Names => _services.Select(service => service.Name);

    /// <summary>
    /// The current problems of all services, in reverse start order, so that client-visible problems come first.
    /// </summary>
    public IEnumerable<string> Problems =>
        _services.AsEnumerable().Reverse().Select(service => service.Problem).OfType<string>();

    /// <summary>
    /// Starts all services. When one fails, it is stopped with those that started before it, and its exception is
    /// thrown.
    /// </summary>
    /// <remarks>
    /// Startup has no timeout, because a node may have to wait for other nodes. The operator can cancel the wait.
    /// </remarks>
    /// <exception cref="StartupException">
    /// A service cannot start, for a reason that the operator can change.
    /// </exception>
    /// <exception cref="OperationCanceledException">The start was ended by <paramref name="stopping"/>.</exception>
    /// <exception cref="ServiceFailedException">A service failed in any other way.</exception>
    public async Task StartAsync(CancellationToken stopping)
    {
        foreach (var service in _services)
        {
            _started.Push(service);
            try
            {
                await StartServiceAsync(service, stopping);
            }
            catch (Exception e)
            {
                foreach (var failure in await DrainAndStopAllAsync(failed: service))
                {
                    // Only log these failures, so that they do not hide the original startup exception.
                    StopFailed(_logger, failure);
                }

                if (e is StartupException or OperationCanceledException)
                {
                    throw;
                }

                throw new ServiceFailedException(service.Name, "start", e);
            }
        }
    }

    /// <summary>
    /// Drains all started services, and then stops them. A service that fails or takes too long does not block the
    /// others.
    /// </summary>
    /// <exception cref="AggregateException">
    /// A <see cref="ServiceFailedException"/> for each service that failed.
    /// </exception>
    public async Task StopAsync()
    {
        var failures = await DrainAndStopAllAsync();
        if (failures.Count > 0)
        {
            throw new AggregateException(failures);
        }
    }

    /// <summary>Ends every service without an orderly stop, as if the process were killed.</summary>
    public async Task KillAsync()
    {
        var failures = new List<ServiceFailedException>();
        while (_started.TryPop(out var service))
        {
            await RunPhaseAsync(service, "end", service.KillAsync, service.StopTimeout, failures);
        }

        failures.ForEach(failure => StopFailed(_logger, failure));
    }

    private async Task StartServiceAsync(INodeService service, CancellationToken stopping)
    {
        await using var reminder = CreateReminder(service, "start");
        await service.StartAsync(stopping);
    }

    /// <summary>Names the service in the log at intervals, until the timer is disposed.</summary>
    private ITimer CreateReminder(INodeService service, string phase)
    {
        var startedAt = _time.GetTimestamp();
        return _time.CreateTimer(
            _ => IsSlow(_logger, (int)_time.GetElapsedTime(startedAt).TotalSeconds, service.Name, phase),
            null,
            ReminderInterval,
            ReminderInterval);
    }

    /// <param name="failed">The service that failed to start and is not drained; null if all started.</param>
    private async Task<List<ServiceFailedException>> DrainAndStopAllAsync(INodeService? failed = null)
    {
        var failures = new List<ServiceFailedException>();
        foreach (var service in _started.Where(service => service != failed))
        {
            await RunPhaseAsync(service, "drain", service.DrainAsync, service.DrainTimeout, failures);
        }

        while (_started.TryPop(out var service))
        {
            var hasEnded = await RunPhaseAsync(service, "stop", service.StopAsync, service.StopTimeout, failures);
            if (!hasEnded)
            {
                await RunPhaseAsync(service, "abort", service.AbortAsync, AbortTimeout, failures);
            }
        }

        return failures;
    }

    /// <returns>False if the phase still runs after its timeout.</returns>
    private async Task<bool> RunPhaseAsync(
        INodeService service, string phase, Func<Task> run, TimeSpan timeout, List<ServiceFailedException> failures)
    {
        // Before the call, which may block this thread.
        await using var reminder = CreateReminder(service, phase);
        var running = InvokePhaseAsync();
        try
        {
            await running.WaitAsync(timeout, _time);
        }
        // The filter distinguishes a timeout of WaitAsync from a TimeoutException of the service. IsCompleted would be
        // unreliable for this, because the task may complete between the timeout and the check.
        catch (TimeoutException e) when (e != running.Exception?.InnerException)
        {
            TookTooLong(_logger, service.Name, phase, timeout);
            _ = running.ContinueWith(
                faulted => StopFailed(
                    _logger, new ServiceFailedException(service.Name, phase, faulted.Exception!.InnerException!)),
                CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            return false;
        }
        catch (Exception e)
        {
            failures.Add(new ServiceFailedException(service.Name, phase, e));
        }

        return true;

        // Async, so that a synchronous exception becomes a faulted task.
        async Task InvokePhaseAsync() => await run();
    }

    private static void ValidateNames(List<INodeService> services)
    {
        var duplicate = services.GroupBy(service => service.Name).FirstOrDefault(group => group.Count() > 1);
        if (duplicate is not null)
        {
            throw new ArgumentException($"Two services are named '{duplicate.Key}'.", nameof(services));
        }

        foreach (var service in services)
        {
            var missing = service.After.FirstOrDefault(needed => !ContainsService(services, needed));
            if (missing is not null)
            {
                throw new ArgumentException(
                    $"The service '{service.Name}' needs '{missing}', which is not there.", nameof(services));
            }
        }
    }

    private static bool ContainsService(List<INodeService> services, string name) =>
        services.Exists(service => service.Name == name);

    private static List<INodeService> SortByDependencies(List<INodeService> services)
    {
        ValidateNames(services);
        var ordered = new List<INodeService>();
        while (services.Count > 0)
        {
            var next = services.Find(service => service.After.All(needed => ContainsService(ordered, needed)));
            if (next is null)
            {
                var cycle = string.Join(" -> ", FindCycle(services));
                throw new ArgumentException($"These services need each other: {cycle}.", nameof(services));
            }

            ordered.Add(next);
            services.Remove(next);
        }

        return ordered;
    }

    /// <param name="services">Services that each need another service of this list.</param>
    private static List<string> FindCycle(List<INodeService> services)
    {
        var path = new List<string>();
        var name = services[0].Name;
        while (!path.Contains(name))
        {
            path.Add(name);
            var current = services.Find(service => service.Name == name)!;
            name = current.After.First(needed => ContainsService(services, needed));
        }

        return [.. path[path.IndexOf(name)..], name];
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The service {Service} did not {Phase} within {Timeout}: the node goes on without it")]
    private static partial void TookTooLong(ILogger log, string service, string phase, TimeSpan timeout);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "The node has waited {Seconds} s for the service {Service} to {Phase}")]
    private static partial void IsSlow(ILogger log, int seconds, string service, string phase);

    [LoggerMessage(Level = LogLevel.Error, Message = "The node did not stop in order")]
    private static partial void StopFailed(ILogger log, ServiceFailedException cause);
}

/// <summary>A service failed in a way that it does not expect: a bug, or a broken machine.</summary>
/// <param name="phase">The operation that failed: start, drain or stop.</param>
public sealed class ServiceFailedException(string service, string phase, Exception cause)
    : Exception($"The service '{service}' failed to {phase}: {cause.Message}", cause);
