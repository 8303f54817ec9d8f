namespace Milena.Host.Commands;

/// <summary>What a node prints when clients can connect: its addresses, and a line to try.</summary>
internal static class Greeting
{
    /// <param name="health">Null where health is not served.</param>
    public static string Of(MilenaNode node, Uri? health)
    {
        var (listener, port) = node.Bound[0];
        var address = listener.AdvertisedWith(port);
        List<(string Name, string? Value)> lines =
        [
            ("Kafka clients", string.Join(", ", node.Bound.Select(one => $"{one.Listener.Name} {one.Listener.Bind with { Port = one.Port }}"))),
            ("console", TextOf(node.ConsoleAddress)),
            ("schema registry", TextOf(node.RegistryAddress)),
            ("REST proxy", TextOf(node.RestAddress)),
            ("connectors", TextOf(node.ConnectAddress)),
            ("SQL", TextOf(node.SqlAddress)),
            ("PostgreSQL", node.PostgresAddress?.ToString()),
            ("health", TextOf(health)),
            ("data", node.DataDirectory),
            // No example for a listener with TLS or a login: it would need more than one line.
            ("try", listener.HasTls || listener.HasSasl
                ? null
                : $"echo hello | kcat -b {address} -t greetings -P; kcat -b {address} -t greetings -C -e"),
        ];
        return string.Join(
            Environment.NewLine,
            [
                $"Milena {typeof(MilenaNode).Assembly.GetName().Version?.ToString(3)}, node {node.NodeId} of cluster {node.ClusterId}",
                .. lines.Where(line => line.Value is not null).Select(line => $"  {line.Name,-15} {line.Value}"),
            ]);
    }

    private static string? TextOf(Uri? address) => address?.ToString().TrimEnd('/');
}
