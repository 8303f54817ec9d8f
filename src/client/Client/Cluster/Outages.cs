using Microsoft.Extensions.Logging;
using Milena.Wire;

namespace Milena.Client;

/// <summary>Logs once that a broker has accepted no connection for a second, and once that it is back.</summary>
/// <remarks>
/// Calls retry for a minute or more, and consumers forever, so only the log shows the cause meanwhile. The bootstrap
/// addresses count as one broker, and only until the cluster is known: afterwards they are other names of its brokers.
/// </remarks>
internal sealed partial class Outages(
    Func<ClusterView> view, IReadOnlyList<BrokerView> bootstrap, TimeProvider time, ILogger logger)
{
    private const int BootstrapBrokerId = -1;
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    /// <summary>By broker id. The message is null until it is logged.</summary>
    private readonly Dictionary<int, (long Since, string? Message)> _outagesByBroker = [];

    /// <summary>Why the client reaches no broker at all; null while it may reach one.</summary>
    public string? OfAll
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
    /// Follows an attempt to connect. Never throws: the caller that waits for the connection gets its error.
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
