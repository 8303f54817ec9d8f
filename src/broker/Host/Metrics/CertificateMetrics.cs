using Milena.Metrics;
using Milena.Host.Services;

namespace Milena.Host.Metrics;

/// <summary>The remaining lifetime of this node's certificates.</summary>
/// <param name="cluster">The TLS between nodes; null if they use clear text.</param>
internal sealed class CertificateMetrics(KafkaPortsService ports, ClusterTls? cluster, TimeProvider time) : IMetricsSource
{
    public void Write(MetricsText text)
    {
        text.Gauge("milena_certificate_days_left", "Days until the certificate of a listener expires; below 0, it has.");
        foreach (var (listener, end) in ports.Listeners?.CertificateEnds ?? [])
        {
            Add(listener, end);
        }

        if (cluster is not null)
        {
            Add("cluster", cluster.CertificateEnd);
        }

        void Add(string listener, DateTimeOffset end) => text.Add(Math.Round((end - time.GetUtcNow()).TotalDays, 2), ("listener", listener));
    }
}
