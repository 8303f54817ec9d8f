using Milena.Metadata.Image;
using Milena.Metrics;
using Milena.Replication;
using Milena.Tier;

namespace Milena.Host.Metrics;

/// <summary>
/// The traffic and availability of the tiered storage, under the names that Kafka's metrics have in Prometheus.
/// </summary>
/// <param name="tiers">Null without tiered storage.</param>
internal sealed class TierMetrics(TierMaintenance? tiers, MetadataStore metadata) : IMetricsSource
{
    private static readonly (string Name, string Help, Func<TierTraffic, Count> Of)[] Counts =
    [
        ("remotecopybytes", "Bytes copied to the tiered storage.", traffic => traffic.CopiedBytes),
        ("remotecopyrequests", "Segments copied to the tiered storage.", traffic => traffic.Copies),
        ("remotecopyerrors", "Attempts to copy a segment to the tiered storage that failed.",
            traffic => traffic.FailedCopies),
        ("remotefetchbytes", "Bytes read from the tiered storage for consumers.", traffic => traffic.ReadBytes),
        ("remotefetchrequests", "Reads from the tiered storage for consumers.", traffic => traffic.Reads),
        ("remotefetcherrors", "Reads from the tiered storage for consumers that failed.",
            traffic => traffic.FailedReads),
    ];

    public void Write(MetricsText text)
    {
        text.Gauge("milena_tier_offline", "1 while there is tiered storage that cannot be used, else 0.")
            .Add(tiers?.Failure is null ? 0 : 1);
        if (tiers is null)
        {
            return;
        }

        var topics = tiers.TrafficOf(metadata.Current.TopicsByName.ContainsKey);
        foreach (var (name, help, getCount) in Counts)
        {
            text.Counter($"kafka_server_brokertopicmetrics_{name}_total", help + " Without a topic: of all.")
                .Add(getCount(tiers.Traffic).Value);
            foreach (var (topic, traffic) in topics)
            {
                text.Add(getCount(traffic).Value, ("topic", topic));
            }
        }
    }
}
