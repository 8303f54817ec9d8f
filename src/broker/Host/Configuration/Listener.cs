using System.Net;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// One Kafka listener: its name, its bound address, its advertised address and its security protocol.
/// </summary>
public sealed record Listener(string Name, HostPort Bind, HostPort Advertised, short SecurityProtocol)
{
    /// <summary>The security protocols, indexed by Kafka's numbers.</summary>
    private static readonly string[] Protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

    /// <summary>Kafka's name of the security protocol.</summary>
    public string Protocol => Protocols[SecurityProtocol];

    public bool HasTls => Protocol.EndsWith("SSL", StringComparison.Ordinal);

    public bool HasSasl => Protocol.StartsWith("SASL", StringComparison.Ordinal);

    /// <param name="port">The port that is really bound. It replaces an advertised port of 0.</param>
    public HostPort AdvertisedWith(int port) => Advertised.Port == 0 ? Advertised with { Port = port } : Advertised;

    /// <param name="listen">The short form, HOST:PORT of one plain listener; it wins over <c>listeners</c>.</param>
    /// <exception cref="StartupException">A listener is named twice, or its protocol is missing or unknown.</exception>
    public static IReadOnlyList<Listener> Parse(string? listen, IReadOnlyDictionary<string, string> kafka)
    {
        var protocols = ParseProtocolMap(
            kafka.GetValueOrDefault("listener.security.protocol.map")
                ?? SettingTable.Broker.Find("listener.security.protocol.map")!.Default!);
        // Kafka's controller listeners are skipped: here the quorum has its own address.
        var controllers = SettingDefinition.SplitList(kafka.GetValueOrDefault("controller.listener.names") ?? "")
            .Select(name => name.ToUpperInvariant())
            .ToHashSet();
        var bound = ParseBindAddresses(listen, kafka, controllers);
        var advertised = ParseListenerList(
            kafka.GetValueOrDefault("advertised.listeners") ?? "", "advertised.listeners", controllers)
            .ToDictionary(entry => entry.Name, entry => entry.Address);
        var listeners = new List<Listener>();
        foreach (var (name, address) in bound)
        {
            if (name == BrokerEndPoint.ClusterListener)
            {
                throw new StartupException(
                    $"The listener name {name} is taken: under it a node is known to the others.");
            }

            var protocol = Array.IndexOf(Protocols, protocols.GetValueOrDefault(name, name));
            if (protocol < 0)
            {
                throw new StartupException(
                    $"The listener {name} has no security protocol: name it in listener.security.protocol.map, "
                        + $"with one of {string.Join(", ", Protocols)}.");
            }

            var advertisedAddress = advertised.GetValueOrDefault(name) ?? GetDefaultAdvertisedAddress(address);
            listeners.Add(new Listener(name, address, advertisedAddress, (short)protocol));
        }

        if (advertised.Keys.FirstOrDefault(name => listeners.All(listener => listener.Name != name)) is { } unknown)
        {
            throw new StartupException($"advertised.listeners names {unknown}, but listeners does not.");
        }

        if (listeners.Count <= 0)
        {
            throw new StartupException(
                "listeners has none for clients, and a node needs one, such as PLAINTEXT://127.0.0.1:9092.");
        }

        return listeners;
    }

    private static List<(string Name, HostPort Address)> ParseBindAddresses(
        string? listen, IReadOnlyDictionary<string, string> kafka, HashSet<string> controllers)
    {
        if (listen is not null)
        {
            return [("PLAINTEXT", HostPort.Parse(listen, NodeKeys.Listen))];
        }

        if (kafka.GetValueOrDefault("listeners") is { } configured)
        {
            return ParseListenerList(configured, "listeners", controllers);
        }

        return [("PLAINTEXT", new HostPort("127.0.0.1", 9092) { IsDefaultHost = true })];
    }

    /// <summary>
    /// Replaces a wildcard host with the machine's DNS name. Environment.MachineName is not used, because it cuts the
    /// name off at the first dot.
    /// </summary>
    private static HostPort GetDefaultAdvertisedAddress(HostPort bind) =>
        bind.IsWildcard ? bind with { Host = Dns.GetHostName() } : bind;

    private static List<(string Name, HostPort Address)> ParseListenerList(
        string text, string setting, HashSet<string> controllers)
    {
        var entries = SettingDefinition.SplitList(text)
            .Select(item => ParseListenerEntry(item, setting))
            .Where(entry => !controllers.Contains(entry.Name))
            .ToList();
        if (entries.CountBy(entry => entry.Name).FirstOrDefault(pair => pair.Value > 1).Key is { } duplicateName)
        {
            throw new StartupException(
                $"{setting} has the listener {duplicateName} twice: every listener needs a name of its own.");
        }

        return entries;
    }

    private static (string Name, HostPort Address) ParseListenerEntry(string item, string setting)
    {
        if (item.Split("://") is not [var name, var address])
        {
            throw new StartupException($"'{item}' is no value for {setting}: it takes NAME://HOST:PORT.");
        }

        return (name.Trim().ToUpperInvariant(), HostPort.Parse(address.Trim(), setting));
    }

    /// <summary>Parses the protocol map. If a name appears twice, the last entry counts, as in Kafka.</summary>
    internal static Dictionary<string, string> ParseProtocolMap(string text)
    {
        var protocols = new Dictionary<string, string>();
        foreach (var pair in SettingDefinition.SplitList(text)
            .Select(pair => pair.Split(':', 2, StringSplitOptions.TrimEntries)))
        {
            protocols[pair[0].ToUpperInvariant()] = pair[^1].ToUpperInvariant();
        }

        return protocols;
    }
}
