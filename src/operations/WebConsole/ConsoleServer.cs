using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Http;
using Milena.Operations.Clusters;
using Milena.Security;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Hosting.Sso;

namespace Milena.WebConsole;

/// <summary>Serves the console: pages that show a cluster and change it.</summary>
public sealed class ConsoleServer : IAsyncDisposable
{
    private readonly ConsoleCluster _cluster;
    private HttpHost _host = null!;

    private ConsoleServer(IReadOnlyList<OtherCluster> others) => _cluster = new ConsoleCluster(others);

    public Uri Address => _host.Address;

    /// <inheritdoc cref="HttpHost.Routes"/>
    public IEnumerable<string> Routes => _host.Routes;

    /// <summary>The cluster history that all pages share; null if each user has a separate one.</summary>
    internal ClusterHistory? History => _cluster.Common?.History;

    /// <summary>Binds the address. Until <see cref="Open"/> is called, pages say that the node is starting.</summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static async Task<ConsoleServer> BindAsync(
        IPEndPoint listen,
        ILoggerFactory? logs = null,
        HttpSecurity? security = null,
        IReadOnlyList<OtherCluster>? others = null,
        SsoOptions? sso = null)
    {
        var server = new ConsoleServer(others ?? []);
        logs ??= NullLoggerFactory.Instance;
        SingleSignOn? signOn = null;
        if (sso is not null)
        {
            var logins = security?.Logins ?? throw new ArgumentNullException(nameof(security));
            signOn = new SingleSignOn(sso, logins, logs);
        }

        server._host = await HttpHost.StartAsync(
            listen, ConsolePages.Api(server._cluster, security?.Logins, signOn), logs, security: security);
        return server;
    }

    /// <summary>Begins to show the cluster. Called once.</summary>
    /// <param name="clients">The caller disposes the client after the server.</param>
    public void Open(ClusterClients clients) => _cluster.Open(clients);

    /// <summary>Starts showing the cluster to authenticated users, each with their own rights. Call it once.</summary>
    /// <param name="connect">
    /// Creates the client and service addresses for a user. The console disposes the client.
    /// </param>
    public void Open(Func<Requester, ClusterClients> connect) => _cluster.Open(connect);

    public async ValueTask DisposeAsync()
    {
        _cluster.Close();
        await _host.DisposeAsync();
        await _cluster.DisposeAsync();
    }
}
