using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;

namespace Milena.Broker.Telemetry;

/// <summary>The subscriptions to the metrics of clients, and the clients that follow them at this broker. Thread-safe.</summary>
/// <remarks>
/// A client's state belongs to its connection, so the limits on connections bound it. Every broker computes the same subscription id, so a client may
/// push at another broker than the one that it has asked.
/// </remarks>
public sealed partial class TelemetryClients(BrokerContext broker)
{
    private readonly ConditionalWeakTable<ClientConnection, Client> _clients = [];
    private readonly ConditionalWeakTable<ImmutableSortedDictionary<string, string>, MetricsSubscription> _parsed = [];
    private volatile Snapshot _snapshot = new(MetadataImage.Empty.Configs, []);

    private sealed record Snapshot(object Configs, MetricsSubscription[] Subscriptions);

    /// <summary>One client on one connection. The connection's requests come one after the other.</summary>
    internal sealed record Client(Guid InstanceId, MetricsClient Names, MetricsSubscription[] Subscriptions, AskedMetrics Asked, int SubscriptionId)
    {
        /// <summary>The timestamp of the last push that was accepted.</summary>
        public long? PushedAt { get; set; }

        public bool HasTerminated { get; set; }
    }

    public bool HasSubscriptions => Subscriptions.Length > 0;

    private MetricsSubscription[] Subscriptions
    {
        get
        {
            var known = _snapshot;
            var configs = broker.Image.Configs;
            if (!ReferenceEquals(known.Configs, configs))
            {
                _snapshot = known = new Snapshot(
                    configs,
                    [.. configs.Where(config => config.Key.Type == ConfigResourceType.ClientMetrics)
                        .OrderBy(config => config.Key.Name, StringComparer.Ordinal)
                        .Select(config => _parsed.GetValue(config.Value, settings => new MetricsSubscription(settings)))]);
            }

            return known.Subscriptions;
        }
    }

    internal Client Of(RequestContext context, Guid instanceId)
    {
        var connection = context.Connection;
        var subscriptions = Subscriptions;
        if (_clients.TryGetValue(connection, out var known) && known.InstanceId == instanceId && known.Subscriptions.SequenceEqual(subscriptions))
        {
            return known;
        }

        var names = new MetricsClient(
            Uuid.ToText(instanceId), context.ClientId, connection.SoftwareName, connection.SoftwareVersion, connection.RemoteAddress,
            connection.RemotePort);
        var selected = subscriptions.Where(subscription => Selects(subscription, names)).DefaultIfEmpty(MetricsSubscription.None).ToList();
        var prefixes = selected.SelectMany(subscription => subscription.Metrics).Distinct().Order(StringComparer.Ordinal).ToList();
        var asked = new AskedMetrics(
            prefixes.Contains(MetricsSubscription.All) ? [MetricsSubscription.All] : prefixes, selected.Min(subscription => subscription.IntervalMs));
        var id = Crc32C.Compute(Encoding.UTF8.GetBytes($"{names.InstanceId},{asked.IntervalMs},{string.Join(',', asked.Prefixes)}"));
        var client = new Client(instanceId, names, subscriptions, asked, unchecked((int)id));
        _clients.AddOrUpdate(connection, client);
        return client;
    }

    private bool Selects(MetricsSubscription subscription, MetricsClient client)
    {
        try
        {
            return subscription.Selects(client);
        }
        catch (RegexMatchTimeoutException)
        {
            MatchTakesTooLong(broker.Logs.CreateLogger("Milena.Broker"), client.Address);
            return false;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "A subscription to client metrics leaves out a client at {Address}: its 'match' takes too long")]
    private static partial void MatchTakesTooLong(ILogger log, string address);
}
