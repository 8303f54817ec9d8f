using Milena.Host.Modules;

namespace Milena.Host.Child;

/// <summary>
/// The services of a node's child process, as the modules in the broker's process see them. Thread-safe.
/// </summary>
public sealed class ChildServices : IHealthCheck
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _ports = [];
    private readonly Dictionary<string, long> _lostLogEntries = [];
    private volatile ChildStatus? _status;

    internal ChildServices(TimeProvider time) => Failures = new ChildFailures(time);

    internal ChildFailures Failures { get; }

    /// <summary>Null while no child serves.</summary>
    internal ChildStatus? Status => _status;

    /// <returns>Null if no child has failed.</returns>
    public ChildFailureSummary? SummarizeFailures() => Failures.Summarize();

    /// <summary>Lists the children's logs, with the losses of all children together.</summary>
    public IEnumerable<LossyLog> ListLossyLogs()
    {
        lock (_gate)
        {
            return [.. _lostLogEntries.Select(log => new LossyLog(log.Key, () => log.Value))];
        }
    }

    /// <summary>A child that is down does not make the node unready, because its broker still serves.</summary>
    public Task<IReadOnlyList<string>> FindWarningsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        List<string> warnings = [.. (_status?.Endpoints ?? []).Select(endpoint => endpoint.Warning).OfType<string>()];
        if (SummarizeFailures() is { IsDown: true } failures)
        {
            warnings.Add($"The child process with this node's services is down: {failures.LastReason}.");
        }

        return Task.FromResult<IReadOnlyList<string>>(warnings);
    }

    internal IServiceEndpoint CreateEndpoint(ServicePort port) => new Endpoint(this, port);

    /// <inheritdoc cref="ChildLaunch.EarlierPorts"/>
    internal Dictionary<string, int> ListPorts()
    {
        lock (_gate)
        {
            return new(_ports);
        }
    }

    internal void Update(ChildStatus status)
    {
        lock (_gate)
        {
            foreach (var endpoint in status.Endpoints.Where(endpoint => endpoint.Address is not null))
            {
                _ports[endpoint.Key] = endpoint.Address!.Port;
            }

            foreach (var (log, count) in status.LostLogEntries)
            {
                var added = count - (_status?.LostLogEntries.GetValueOrDefault(log) ?? 0);
                _lostLogEntries[log] = _lostLogEntries.GetValueOrDefault(log) + Math.Max(0, added);
            }

            _status = status;
        }
    }

    /// <summary>Forgets the status of a child that has ended.</summary>
    internal void Clear() => _status = null;

    private sealed class Endpoint(ChildServices services, ServicePort port) : IServiceEndpoint
    {
        public ServicePort Port => port;

        public Uri? Address => Current?.Address;

        public string? WorkTopic => Current?.WorkTopic;

        private EndpointStatus? Current => services.Status?.Endpoints.FirstOrDefault(status => status.Key == port.Key);
    }
}
