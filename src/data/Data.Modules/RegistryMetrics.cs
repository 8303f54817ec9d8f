using Milena.Host.Metrics;
using Milena.Metrics;

namespace Milena.Data.Modules;

/// <summary>The metrics of this node's schema registry, under the names that Confluent's registry uses.</summary>
internal sealed class RegistryMetrics(RegistryService registry) : IMetricsSource
{
    public void Write(MetricsText text)
    {
        var (subjects, schemas) = registry.Server?.Count() ?? (0, 0);
        WriteGauge("kafka_schema_registry_master_slave_role", "1 where this node's registry takes changes. All do.", 1);
        WriteGauge("kafka_schema_registry_registered_count", "Schemas that are registered, each once.", schemas);
        WriteGauge("milena_schema_registry_subjects", "Subjects that have a schema.", subjects);

        void WriteGauge(string name, string help, double value)
        {
            text.Gauge(name, help);
            if (registry.Address is not null)
            {
                text.Add(value);
            }
        }
    }
}
