using Milena.Client.Sql;
using Milena.Operations.Connectors;
using Milena.Operations.Services;
using Milena.Operations.Sql;

namespace Milena.Node.Metrics;

/// <summary>Asks this node's services for the states of the cluster's connectors and queries.</summary>
/// <param name="connect">Where connectors are managed on this node; null where they are not.</param>
/// <param name="sql">Where SQL is served on this node; null where it is not.</param>
/// <param name="handler">Sends the requests to both; null for the usual one. Disposed with this.</param>
internal sealed class WorkStates(Func<Uri?> connect, Func<Uri?> sql, HttpMessageHandler? handler) : IDisposable
{
    private readonly HttpClient _http = new(handler ?? new SocketsHttpHandler());

    /// <returns>Null where the service does not answer.</returns>
    public Task<IReadOnlyList<ConnectorStatus>?> ConnectorsAsync(CancellationToken cancellation) =>
        FindAsync(connect(), worker => new ConnectorAdministration(_http, worker).ListAsync(cancellation));

    /// <returns>Null where the service does not answer.</returns>
    public Task<IReadOnlyList<CatalogQuery>?> QueriesAsync(CancellationToken cancellation) => FindAsync(sql(), async server =>
    {
        using var http = handler is null ? null : new HttpClient(handler, disposeHandler: false) { BaseAddress = server };
        using var client = http is null ? new SqlClient(server.ToString()) : new SqlClient(http);
        return (await SqlCatalog.LoadAsync(client, cancellation)).Queries;
    });

    public void Dispose() => _http.Dispose();

    private static async Task<IReadOnlyList<T>?> FindAsync<T>(Uri? service, Func<Uri, Task<IReadOnlyList<T>>> find)
    {
        try
        {
            return service is null ? [] : await find(service);
        }
        catch (Exception e) when (e is ServiceException or HttpRequestException or OperationCanceledException or SqlClientException)
        {
            return null;
        }
    }
}
