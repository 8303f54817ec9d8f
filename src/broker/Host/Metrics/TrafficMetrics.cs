using Milena.Metadata.Image;
using Milena.Metrics;
using Milena.Replication;

namespace Milena.Host.Metrics;

/// <summary>
/// Produce and fetch traffic, per topic and in total, under the names that Kafka's metrics have in Prometheus.
/// </summary>
internal sealed class TrafficMetrics(BrokerTraffic traffic, MetadataStore metadata) : IMetricsSource
{
    private static readonly (string Name, string Help, Func<TopicTraffic, Count> Of)[] Counts =
    [
        ("messagesin", "Records that clients have written.", topic => topic.RecordsIn),
        ("bytesin", "Bytes that clients have written.", topic => topic.BytesIn),
        ("bytesout", "Bytes that consumers have read.", topic => topic.BytesOut),
        ("replicationbytesin", "Bytes that this broker has read from the leaders of partitions.",
            topic => topic.BytesFromLeaders),
        ("replicationbytesout", "Bytes that followers have read from this broker.", topic => topic.BytesToFollowers),
        ("totalproducerequests", "Attempts to write to a partition.", topic => topic.Produces),
        ("failedproducerequests", "Attempts to write to a partition that failed.", topic => topic.FailedProduces),
        ("totalfetchrequests", "Attempts to read from a partition.", topic => topic.Fetches),
        ("failedfetchrequests", "Attempts to read from a partition that failed.", topic => topic.FailedFetches),
    ];

    public void Write(MetricsText text)
    {
        // Drop the counters of deleted topics.
        traffic.RemoveDeletedTopics(metadata.Current.TopicsByName.ContainsKey);
        var topics = traffic.Topics.OrderBy(topic => topic.Key, StringComparer.Ordinal).ToList();
        foreach (var (name, help, getCount) in Counts)
        {
            text.Counter($"kafka_server_brokertopicmetrics_{name}_total", help + " Without a topic: of all.")
                .Add(getCount(traffic.All).Value);
            foreach (var (topic, topicTraffic) in topics)
            {
                text.Add(getCount(topicTraffic).Value, ("topic", topic));
            }
        }
    }
}
