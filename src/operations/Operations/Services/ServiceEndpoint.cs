using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Protocol;

namespace Milena.Operations.Services;

/// <summary>Where a node serves an HTTP API. It is exchanged between versions, so do not rename members.</summary>
/// <param name="Key">As in the setting <c>milena.KEY.listen</c>.</param>
/// <param name="Host">Null if the service listens on all addresses.</param>
public sealed record ServiceEndpoint(string Key, string Scheme, string? Host, int Port)
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(5);

    /// <summary>Asks the brokers for a service, until one has it.</summary>
    /// <remarks>In the order of their ids, so that consecutive commands use the same node.</remarks>
    /// <returns>Null if no broker names an address that this client can reach.</returns>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    internal static async Task<Uri?> FindUrlAsync(AdminClient admin, string key)
    {
        var cluster = await admin.DescribeClusterAsync().ConfigureAwait(false);
        foreach (var broker in cluster.Brokers.OrderBy(broker => broker.Id))
        {
            var endpoints = await ResponseTimeout
                .OrNullAsync(deadline => ReadAsync(admin, broker.Id, deadline), Timeout, CancellationToken.None)
                .ConfigureAwait(false);
            if (endpoints?.Find(endpoint => endpoint.Key == key)?.ToUrl(broker.Host) is { } url)
            {
                return url;
            }
        }

        return null;
    }

    /// <param name="brokerHost">The host by which the client reaches the node's broker.</param>
    /// <returns>Null if the service listens only on the loopback address of what may be another machine.</returns>
    internal Uri? ToUrl(string brokerHost)
    {
        var urlAtBroker = new UriBuilder(Scheme, brokerHost, Port).Uri;

        // A certificate for the broker at localhost need not be for its address too.
        var isAtBroker = Host is null || (Scheme, Host, brokerHost) is ("https", "127.0.0.1", "localhost");
        var url = isAtBroker ? urlAtBroker : new UriBuilder(Scheme, Host, Port).Uri;
        return url.IsLoopback && !urlAtBroker.IsLoopback ? null : url;
    }

    private static Task<List<ServiceEndpoint>?> ReadAsync(
        AdminClient admin, int broker, CancellationToken cancellation) =>
        NodeReport.ReadAsync<List<ServiceEndpoint>>(admin, broker, ReportKind.Services, cancellation);
}
