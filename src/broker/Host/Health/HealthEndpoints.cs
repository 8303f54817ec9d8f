using System.Net.Security;
using System.Security.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Milena.Http;
using Milena.Host.Configuration;
using Milena.Host.Metrics;

namespace Milena.Host.Health;

/// <summary>
/// HTTP paths for operators and their tools: probes, restart safety, decommission progress and draining.
/// </summary>
/// <remarks>
/// The endpoints outlive the node instances of the process, and report when a node is starting or restarting.
/// They are off unless an address is configured.
/// </remarks>
public sealed class HealthEndpoints : IAsyncDisposable
{
    private static readonly HttpLimits Limits = new() { MaxConnections = 100, MaxBodyBytes = 1024 };

    private readonly HealthPaths _paths;
    private readonly HttpHost _host;

    private HealthEndpoints(HealthPaths paths, HttpHost host)
    {
        _paths = paths;
        _host = host;
    }

    /// <summary>The node that runs now; null while none does.</summary>
    public NodeHealth? Node
    {
        get => _paths.Node;
        set => _paths.Node = value;
    }

    /// <summary>The metrics of the running node.</summary>
    internal MetricsPage? Metrics
    {
        get => _paths.Metrics;
        set => _paths.Metrics = value;
    }

    /// <inheritdoc cref="HealthPaths.Wait"/>
    internal NodeWait? Wait
    {
        get => _paths.Wait;
        set => _paths.Wait = value;
    }

    /// <summary>The address that is really bound.</summary>
    public Uri Address => _host.Address;

    /// <exception cref="StartupException">The address cannot be listened on.</exception>
    public static Task<HealthEndpoints> StartAsync(HostPort listen, ILoggerFactory logs) =>
        StartAsync(listen, configuration: null, logs);

    /// <param name="configuration">Null for the defaults.</param>
    /// <exception cref="StartupException">The address cannot be listened on.</exception>
    internal static async Task<HealthEndpoints> StartAsync(
        HostPort listen, NodeConfiguration? configuration, ILoggerFactory logs)
    {
        var hasTls = configuration is { Http.HasTls: true };
        var paths = new HealthPaths(needsLogin: configuration is { MetricsNeedLogin: true }, hasTls);
        var security = new HttpSecurity
        {
            AllowedHosts = configuration?.Http.AllowedHosts ?? [],
            Tls = hasTls ? host => CreateTlsOptions(paths.Node, host) : null,
            // Probes have no client certificate, and must work while the node starts.
            AlsoTakesClearText = true,
        };
        // Allow any media type: probes send all kinds of headers, and evaluate only the status code.
        var api = new HttpApi("health endpoint", [], routes => routes.Map("{**path}", paths.RespondAsync))
        {
            IsOfBroker = true,
        };
        try
        {
            return new HealthEndpoints(
                paths, await HttpHost.StartAsync(listen.ToEndPoint(), api, logs, Limits, security));
        }
        catch (IOException e)
        {
            throw new StartupException(
                $"Cannot listen on {listen} for health and draining: {e.Message.TrimEnd('.')}. Choose another address with --metrics-listen.",
                e);
        }
    }

    public async ValueTask DisposeAsync() => await _host.DisposeAsync();

    /// <summary>The running node owns the TLS of its HTTP ports, and audits failed handshakes.</summary>
    private static SslServerAuthenticationOptions CreateTlsOptions(NodeHealth? node, string host) =>
        node?.Guard.Tls?.Invoke(host) ?? throw new AuthenticationException("The node has not started yet.");
}
