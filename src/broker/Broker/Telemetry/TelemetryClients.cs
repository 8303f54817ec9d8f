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

/// <summary>
/// Tracks the client metrics subscriptions (KIP-714) and the telemetry state of connected clients. Thread-safe.
/// </summary>
/// <remarks>
/// State is stored per connection, so the connection limits also bound its size. Every broker computes the same
/// subscription id, so a client can get its subscription from one broker and push metrics to another.
/// </remarks>
public sealed partial class TelemetryClients(BrokerContext broker)
{
    private readonly ConditionalWeakTable<ClientConnection, Client> _clients = [];
    private readonly ConditionalWeakTable<ImmutableSortedDictionary<string, string>, MetricsSubscription> _parsedSubscriptions = [];
    private volatile Snapshot _snapshot = new(MetadataImage.Empty.Configs, []);

    private sealed record Snapshot(object Configs, MetricsSubscription[] Subscriptions);

    /// <summary>
    /// The state of one client. It needs no lock, because a connection's requests are handled in turn.
    /// </summary>
    internal sealed record Client(
        Guid InstanceId,
        MetricsClient Names,
        MetricsSubscription[] Subscriptions,
        AskedMetrics Asked,
        int SubscriptionId)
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
            var snapshot = _snapshot;
            var configs = broker.Image.Configs;
            if (!ReferenceEquals(snapshot.Configs, configs))
            {
                var subscriptions = configs
                    .Where(config => config.Key.Type == ConfigResourceType.ClientMetrics)
                    .OrderBy(config => config.Key.Name, StringComparer.Ordinal)
                    .Select(
                        config =>
                            _parsedSubscriptions.GetValue(config.Value, settings => new MetricsSubscription(settings)));
                snapshot = new Snapshot(configs, [.. subscriptions]);
                _snapshot = snapshot;
            }

            return snapshot.Subscriptions;
        }
    }

    internal Client GetOrCreateClient(RequestContext context, Guid instanceId)
    {
        var connection = context.Connection;
        var subscriptions = Subscriptions;
        if (_clients.TryGetValue(connection, out var cached)
            && cached.InstanceId == instanceId
            && cached.Subscriptions.SequenceEqual(subscriptions))
        {
            return cached;
        }

        var identity = new MetricsClient(
            Uuid.ToText(instanceId),
            context.ClientId,
            connection.SoftwareName,
            connection.SoftwareVersion,
            connection.RemoteAddress,
            connection.RemotePort);
        var metrics = MergeSubscriptions(subscriptions, identity);
        var fingerprint = $"{identity.InstanceId},{metrics.IntervalMs},{string.Join(',', metrics.Prefixes)}";
        var subscriptionId = unchecked((int)Crc32C.Compute(Encoding.UTF8.GetBytes(fingerprint)));
        var client = new Client(instanceId, identity, subscriptions, metrics, subscriptionId);
        _clients.AddOrUpdate(connection, client);
        return client;
    }

    /// <summary>The metrics of all subscriptions that select the client, at the shortest of their intervals.</summary>
    private AskedMetrics MergeSubscriptions(MetricsSubscription[] subscriptions, MetricsClient client)
    {
        var selected = subscriptions
            .Where(subscription => IsClientSelected(subscription, client))
            .DefaultIfEmpty(MetricsSubscription.None)
            .ToList();
        var prefixes = selected
            .SelectMany(subscription => subscription.Metrics)
            .Distinct()
            .Order(StringComparer.Ordinal)
            .ToList();
        if (prefixes.Contains(MetricsSubscription.All))
        {
            prefixes = [MetricsSubscription.All];
        }

        return new AskedMetrics(prefixes, selected.Min(subscription => subscription.IntervalMs));
    }

    private bool IsClientSelected(MetricsSubscription subscription, MetricsClient client)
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
        Level = LogLevel.Warning,
        Message = "A subscription to client metrics leaves out a client at {Address}: its 'match' takes too long")]
    private static partial void MatchTakesTooLong(ILogger log, string address);
}
