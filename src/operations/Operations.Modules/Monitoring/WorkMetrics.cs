using Milena.Host.Metrics;
using Milena.Host.Modules;
using Milena.Metrics;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Sql;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Cluster-wide metrics for the states and dropped records of connectors and persistent queries.
/// </summary>
internal sealed class WorkMetrics(IClusterAccess cluster, WorkService work) : IMetricsSource
{
    private IReadOnlyList<ConnectorStatus> _connectors = [];
    private IReadOnlyList<CatalogQuery> _queries = [];

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        if (!cluster.ReportsForCluster)
        {
            _connectors = [];
            _queries = [];
            return;
        }

        // A service that does not respond gives no items, so that a stale state does not look current.
        var connectorsTask = work.Reader.ConnectorsAsync(cancellation);
        var queriesTask = work.Reader.QueriesAsync(cancellation);
        var connectors = await connectorsTask;
        var queries = await queriesTask;
        _connectors = connectors.Items;
        _queries = queries.Items;
    }

    public void Write(MetricsText text)
    {
        text.Gauge("kafka_connect_connector_status", "1 for the state that a connector is in.");
        foreach (var connector in _connectors)
        {
            text.Add(1, ("connector", connector.Name), ("status", connector.State.Name.ToLowerInvariant()));
        }

        text.Gauge("kafka_connect_connector_task_status", "1 for the state that a connector's task is in.");
        foreach (var connector in _connectors)
        {
            foreach (var (task, state) in connector.Tasks.Index())
            {
                text.Add(
                    1, ("connector", connector.Name), ("task", $"{task}"), ("status", state.Name.ToLowerInvariant()));
            }
        }

        text.Counter("milena_connect_dropped_records_total", "Records that a connector and its tasks have dropped.");
        foreach (var connector in _connectors)
        {
            text.Add(connector.DroppedRecords, ("connector", connector.Name));
        }

        text.Counter(
            "milena_sql_dropped_records_total", "Records that a query of SQL has dropped because of an error.");
        foreach (var query in _queries)
        {
            text.Add(query.Dropped?.Total ?? 0, ("query", query.Id));
        }

        text.Gauge("milena_sql_query_status", "1 for the state that a query of SQL is in.");
        foreach (var query in _queries)
        {
            text.Add(1, ("query", query.Id), ("status", query.State.ToLowerInvariant()));
        }
    }
}
