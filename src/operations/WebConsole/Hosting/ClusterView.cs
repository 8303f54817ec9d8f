using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Clusters;

namespace Milena.WebConsole.Hosting;

/// <summary>The cluster as one user sees it: what its pages ask with, and what they have in common.</summary>
/// <param name="ownsClient">Whether the client ends with this.</param>
internal sealed class ClusterView(ClusterWays ways, bool ownsClient) : IAsyncDisposable
{
    private readonly Lazy<HttpClient> _http = new(() => new HttpClient(ways.Handler ?? new SocketsHttpHandler()) { Timeout = TimeSpan.FromMinutes(1) });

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
        // Nothing of it is to be disposed: the handler ends with this object.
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
