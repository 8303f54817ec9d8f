using Milena.Host.Modules;
using Milena.Host.Remote;

namespace Milena.Host.Commands;

/// <summary>The text that a node prints when it is ready: its addresses and an example command.</summary>
internal static class StartupBanner
{
    /// <param name="health">The address of the health endpoints; null if they are off.</param>
    public static string Format(MilenaNode node, Uri? health)
    {
        var version = typeof(MilenaNode).Assembly.GetName().Version?.ToString(fieldCount: 3);
        var role = node.Context.Broker is null ? "services for cluster" : $"node {node.NodeId} of cluster";
        List<string> lines = [$"Milena {version}, {role} {node.ClusterId}"];
        foreach (var (name, value) in ListEntries(node, health))
        {
            if (value is not null)
            {
                lines.Add($"  {name,-15} {value}");
            }
        }

        return string.Join(Environment.NewLine, lines);
    }

    private static IEnumerable<(string Name, string? Value)> ListEntries(MilenaNode node, Uri? health)
    {
        if (node.Context.Broker is null)
        {
            yield return ("brokers", node.Context.Configuration.Remote!.Servers);
        }
        else
        {
            var listeners = node.Bound.Select(
                bound => $"{bound.Listener.Name} {bound.Listener.Bind with { Port = bound.Port }}");
            yield return ("Kafka clients", string.Join(", ", listeners));
        }

        var browserEndpointsFirst = node.Context.All<IServiceEndpoint>()
            .OrderBy(endpoint => !endpoint.Port.IsForBrowsers);
        foreach (var endpoint in browserEndpointsFirst)
        {
            var address = endpoint.Port.IsHttp ? FormatUrl(endpoint.Address) : endpoint.Address?.Authority;
            yield return (endpoint.Port.Name, address);
        }

        yield return ("health", FormatUrl(health));
        yield return ("data", FormatDataDirectories(node));
        yield return ("try", CreateExampleCommand(node));
    }

    private static string? FormatDataDirectories(MilenaNode node) => node.Context.Cluster switch
    {
        LocalBroker local => string.Join(", ", local.Directories),
        RemoteCluster { HasDirectory: true } => node.Context.Configuration.FirstDirectory,
        _ => null,
    };

    /// <returns>Null for a listener with TLS or a login, whose example would need more than one line.</returns>
    private static string? CreateExampleCommand(MilenaNode node)
    {
        if (node.Bound is not [var (listener, port), ..] || listener.HasTls || listener.HasSasl)
        {
            return null;
        }

        var address = listener.AdvertisedWith(port);
        return $"echo hello | kcat -b {address} -t greetings -P; kcat -b {address} -t greetings -C -e";
    }

    private static string? FormatUrl(Uri? address) => address?.ToString().TrimEnd('/');
}
