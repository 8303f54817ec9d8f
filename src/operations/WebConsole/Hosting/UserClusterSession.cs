using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Clusters;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Platform;

namespace Milena.WebConsole.Hosting;

/// <summary>The cluster as one user sees it: the clients and caches that the user's pages share.</summary>
internal sealed class UserClusterSession : IAsyncDisposable
{
    private readonly bool _ownsClient;
    private readonly Lazy<HttpClient> _http;
    private readonly ClusterMonitor _monitor;

    /// <param name="ownsClient">Whether this session disposes the client.</param>
    public UserClusterSession(ClusterClients clients, bool ownsClient)
    {
        var handler = clients.Handler
            ?? HttpClientFactory.CreateHandler(
                HttpHandlerOptions.RuntimeDefaults with { DrainsAbandonedResponses = false });
        if (clients.IsReadOnly)
        {
            handler = new ReadOnlyHandler(handler);
        }

        if (clients.Masks is not null)
        {
            handler = new MaskHandler(handler);
        }

        Clients = clients with { Handler = handler };
        History = new ClusterHistory(clients.Client.Admin);
        Lags = clients.Lags ?? new LagHistory(TimeProvider.System);
        _ownsClient = ownsClient;
        _http = new(
            () => HttpClientFactory.CreateClient(handler, new HttpClientOptions { Timeout = TimeSpan.FromMinutes(1) }));
        var facts = new FactsReader(
            clients.Client,
            security: null,
            new WorkReader(() => clients.Connect, () => clients.Sql, () => Clients.Handler));
        _monitor = new ClusterMonitor(
            cancellation => facts.ReadAsync(machine: null, cancellation),
            new AlertTracker(TimeSpan.Zero, TimeProvider.System),
            TimeSpan.FromSeconds(30),
            TimeProvider.System);
    }

    public ClusterClients Clients { get; }

    /// <summary>
    /// How fast all producers write to the topics that this user may see, now and over the last hour.
    /// </summary>
    public ClusterHistory History { get; }

    public LagHistory Lags { get; }

    public RecentResults Recent { get; } = new(TimeProvider.System);

    public HttpClient Http => _http.Value;

    /// <returns>Null where the node serves no SQL.</returns>
    /// <remarks>The client's HttpClient needs no disposal, because this session owns the handler.</remarks>
    public SqlClient? OpenSql()
    {
        if (Clients.Sql is not { } address)
        {
            return null;
        }

        var options = new HttpClientOptions { BaseAddress = address };
        return new SqlClient(HttpClientFactory.CreateClient(Clients.Handler!, options, disposeHandler: false));
    }

    /// <inheritdoc cref="ClusterMonitor.GetHealthAsync"/>
    public async Task<HealthReport> GetHealthAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var report = await (Clients.Judge ?? _monitor.GetHealthAsync)(timeout, cancellation);
        if (Clients is { Judge: not null, User: not null, Rules: { } rules })
        {
            report = new AlertVisibility(rules.Authorizer, rules.Requester).Filter(report);
        }

        return Clients.Masks is null ? report : ErrorMasks.HideInAlerts(report);
    }

    public async ValueTask DisposeAsync()
    {
        await History.DisposeAsync();
        await _monitor.DisposeAsync();
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }

        Clients.Handler?.Dispose();
        if (_ownsClient)
        {
            await Clients.Client.DisposeAsync();
        }
    }
}
