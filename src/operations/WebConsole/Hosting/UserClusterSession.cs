using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Clusters;

namespace Milena.WebConsole.Hosting;

/// <summary>The cluster as one user sees it: the clients and caches that the user's pages share.</summary>
/// <param name="ownsClient">Whether this view disposes the client.</param>
internal sealed class UserClusterSession(ClusterWays ways, bool ownsClient) : IAsyncDisposable
{
    private readonly Lazy<HttpClient> _http = new(
        () => new HttpClient(ways.Handler ?? new SocketsHttpHandler()) { Timeout = TimeSpan.FromMinutes(1) });

    public ClusterWays Ways => ways;

    /// <summary>Rates, and what was written since the console began.</summary>
    public ClusterHistory History { get; } = new(ways.Client.Admin);

    public RecentAnswers Recent { get; } = new(TimeProvider.System);

    public HttpClient Http => _http.Value;

    /// <returns>Null where the node serves no SQL.</returns>
    public SqlClient? OpenSql() => ways switch
    {
        { Sql: null } => null,
        { Handler: null, Sql: { } address } => new SqlClient(address.ToString()),
        // The HttpClient needs no disposal, because this view owns and disposes the handler.
        { Handler: { } handler, Sql: { } address } => new SqlClient(new HttpClient(handler, disposeHandler: false) { BaseAddress = address }),
    };

    public async ValueTask DisposeAsync()
    {
        await History.DisposeAsync();
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }

        ways.Handler?.Dispose();
        if (ownsClient)
        {
            await ways.Client.DisposeAsync();
        }
    }
}
