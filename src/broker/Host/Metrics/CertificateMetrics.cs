using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>The remaining lifetime of this node's certificates.</summary>
internal sealed class CertificateMetrics(LocalBroker broker, TimeProvider time) : IMetricsSource
{
    public void Write(MetricsText text)
    {
        text.Gauge(
            "milena_certificate_days_left",
            "Days until the certificate of a listener expires, or a CA that it depends on; below 0, it has.");
        foreach (var status in broker.ReadCredentialStatus().Certificates)
        {
            text.Add(Math.Round((status.End - time.GetUtcNow()).TotalDays, 2), ("listener", status.Name));
        }
    }
}
