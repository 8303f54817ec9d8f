using Milena.Metadata.Quorum;
using Milena.Metrics;
using Milena.Operations.Connectors;
using Milena.Operations.Sql;

namespace Milena.Node.Metrics;

/// <summary>The states of connectors and persistent queries. The quorum's leader reports them for the whole cluster.</summary>
/// <param name="states">Disposed with this.</param>
internal sealed class WorkMetrics(Func<QuorumStatus> quorum, WorkStates states) : IMetricsSource, IDisposable
{
    private IReadOnlyList<ConnectorStatus> _connectors = [];
    private IReadOnlyList<CatalogQuery> _queries = [];

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        var isTold = quorum().Role == QuorumRole.Leader;
        var connectors = isTold ? states.ConnectorsAsync(cancellation) : Task.FromResult<IReadOnlyList<ConnectorStatus>?>(null);
        var queries = isTold ? states.QueriesAsync(cancellation) : Task.FromResult<IReadOnlyList<CatalogQuery>?>(null);
        // Report nothing for a service that does not answer, so that a stale state does not look current.
        (_connectors, _queries) = (await connectors ?? [], await queries ?? []);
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
                text.Add(1, ("connector", connector.Name), ("task", $"{task}"), ("status", state.Name.ToLowerInvariant()));
            }
        }

        text.Gauge("milena_sql_query_status", "1 for the state that a query of SQL is in.");
        foreach (var query in _queries)
        {
            text.Add(1, ("query", query.Id), ("status", query.State.ToLowerInvariant()));
        }
    }

    public void Dispose() => states.Dispose();
}
