using Microsoft.Extensions.Logging;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// Logs one warning when a broker has been unreachable for a second, and one message when it returns.
/// </summary>
/// <remarks>
/// Calls retry for a minute or more, and consumers retry forever, so until then only the log shows what is wrong. All
/// bootstrap addresses are tracked together as one broker. They are ignored once the cluster's brokers are known,
/// because they are only aliases of those brokers.
/// </remarks>
internal sealed partial class Outages(
    Func<ClusterView> view, IReadOnlyList<BrokerView> bootstrap, TimeProvider time, ILogger logger)
{
    private const int BootstrapBrokerId = -1;
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    /// <summary>By broker id. The message is null until it is logged.</summary>
    private readonly Dictionary<int, (long Since, string? Message)> _outagesByBroker = [];

    /// <summary>The outage messages if all brokers are unreachable; otherwise null.</summary>
    public string? ClusterOutageReason
    {
        get
        {
            lock (_lock)
            {
                var knownBrokers = view().Brokers;
                IEnumerable<int> brokers = knownBrokers.Count > 0 ? knownBrokers.Keys : [BootstrapBrokerId];
                var messages = brokers.Select(broker => _outagesByBroker.GetValueOrDefault(broker).Message).ToList();
                return messages.Contains(null) ? null : string.Join(" ", messages);
            }
        }
    }

    /// <summary>
    /// Observes a connection attempt. Never throws, because the code that awaits the connection receives the error.
    /// </summary>
    public async Task WatchAsync(BrokerView broker, Task connecting, CancellationToken closing)
    {
        var startedAt = time.GetTimestamp();
        await connecting.WaitAsync(WarningDelay, time, closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (closing.IsCancellationRequested)
        {
            return;
        }

        if (!connecting.IsCompleted)
        {
            MarkUnreachable(broker, startedAt, "no response yet", isOverdue: true);
            await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (connecting.IsCompletedSuccessfully)
        {
            MarkReachable(broker);
        }
        else if (connecting.Exception?.InnerException is { } error and not LoginRefusedException)
        {
            MarkUnreachable(broker, startedAt, error.Message, isOverdue: false);
        }
    }

    private void MarkUnreachable(BrokerView broker, long startedAt, string reason, bool isOverdue)
    {
        lock (_lock)
        {
            var isBootstrapAddress = broker.Id < 0;
            if (isBootstrapAddress && view().Brokers.Count > 0)
            {
                return;
            }

            var id = Math.Max(broker.Id, BootstrapBrokerId);
            var outage = _outagesByBroker.GetValueOrDefault(id, (Since: startedAt, Message: null));
            var isWarningDue = isOverdue || time.GetElapsedTime(outage.Since) >= WarningDelay;
            if (outage.Message is null && isWarningDue)
            {
                var summary = id switch
                {
                    BootstrapBrokerId => $"No broker responds at {string.Join(", ", bootstrap.Select(FormatAddress))}",
                    _ => $"Broker {id} does not respond at {FormatAddress(broker)}",
                };
                outage.Message = $"{summary}: {reason.TrimEnd('.')}.";
                Away(logger, outage.Message);
            }

            _outagesByBroker[id] = outage;
        }
    }

    private void MarkReachable(BrokerView broker)
    {
        lock (_lock)
        {
            if (_outagesByBroker.Remove(Math.Max(broker.Id, BootstrapBrokerId), out var outage)
                && outage.Message is not null)
            {
                var address = FormatAddress(broker);
                var seconds = time.GetElapsedTime(outage.Since).TotalSeconds;
                Back(logger, address, seconds);
            }
        }
    }

    private static string FormatAddress(BrokerView broker) => $"{broker.Host}:{broker.Port}";

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Reason} The client goes on trying")]
    private static partial void Away(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "The broker at {Address} responds, after {Seconds:0} s")]
    private static partial void Back(ILogger logger, string address, double seconds);
}
