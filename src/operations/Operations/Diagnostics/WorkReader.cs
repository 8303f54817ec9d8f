using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Connectors;
using Milena.Operations.Services;
using Milena.Operations.Sql;
using Milena.Platform;

namespace Milena.Operations.Diagnostics;

/// <summary>Asks a Connect worker and an SQL server over HTTP for the cluster's connectors and queries.</summary>
public sealed class WorkReader
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(5);

    private readonly Func<Uri?> _connect;
    private readonly Func<Uri?> _sql;
    private readonly Func<Uri, HttpClient> _openClient;

    /// <param name="connect">The worker's address; null where there is none to ask.</param>
    /// <param name="sql">The SQL server's address; null where there is none to ask.</param>
    /// <param name="handler">Sends the requests to both. The caller disposes it.</param>
    public WorkReader(Func<Uri?> connect, Func<Uri?> sql, Func<HttpMessageHandler> handler)
        : this(connect, sql, address => OpenClient(handler(), address))
    {
    }

    /// <param name="openClient">Creates a client with this base address. The reader disposes it.</param>
    internal WorkReader(Func<Uri?> connect, Func<Uri?> sql, Func<Uri, HttpClient> openClient)
    {
        _connect = connect;
        _sql = sql;
        _openClient = openClient;
    }

    public bool HasConnect => _connect() is not null;

    public bool HasSql => _sql() is not null;

    public Task<Listing<ConnectorStatus>> ConnectorsAsync(CancellationToken cancellation) =>
        FetchListingAsync(
            _connect(),
            (http, deadline) => new ConnectorAdministration(http, http.BaseAddress!).ListAsync(deadline),
            cancellation);

    public Task<Listing<CatalogQuery>> QueriesAsync(CancellationToken cancellation) => FetchListingAsync(
        _sql(),
        async (http, deadline) =>
        {
            using var client = new SqlClient(http);
            return await SqlCatalog.LoadQueriesAsync(client, deadline).ConfigureAwait(false);
        },
        cancellation);

    private static HttpClient OpenClient(HttpMessageHandler handler, Uri address) =>
        HttpClientFactory.CreateClient(handler, new HttpClientOptions { BaseAddress = address }, disposeHandler: false);

    private async Task<Listing<T>> FetchListingAsync<T>(
        Uri? service, Func<HttpClient, CancellationToken, Task<IReadOnlyList<T>>> fetch, CancellationToken cancellation)
    {
        if (service is null)
        {
            return new([]);
        }

        using var http = _openClient(service);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        try
        {
            return new(await fetch(http, deadline.Token).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            return new([], $"it has not responded within {Timeout.TotalSeconds} s.");
        }
        catch (Exception e) when (e is ServiceException or HttpRequestException or SqlClientException or JsonException)
        {
            return new([], e.Message);
        }
    }
}
