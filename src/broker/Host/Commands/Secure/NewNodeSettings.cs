using System.Text.RegularExpressions;
using Milena.Host.Configuration;

namespace Milena.Host.Commands.Secure;

/// <summary>
/// Derives the settings of a new node from those of an existing one. So it gets the nodes' password, and whatever the
/// operator has changed since <c>milena secure init</c>.
/// </summary>
internal sealed partial class NewNodeSettings
{
    private const string NodeIdKey = "node.id";

    private readonly PropertiesText _template;
    private readonly List<HostPort> _clusterAddresses;

    /// <param name="nodes">The settings of the existing nodes. The first is the template.</param>
    /// <exception cref="StartupException">An address is malformed.</exception>
    public NewNodeSettings(IReadOnlyList<PropertiesText> nodes)
    {
        _template = nodes[0];
        _clusterAddresses =
            [.. nodes.Select(node => HostPort.Parse(node.Values[NodeKeys.ClusterListen], NodeKeys.ClusterListen))];
    }

    /// <summary>The keys that the settings of every existing node need.</summary>
    public static IReadOnlyList<string> RequiredKeys { get; } = [NodeIdKey, NodeKeys.ClusterListen];

    public string Create(int id, string host)
    {
        var slot = FindFreeSlot(host);
        var settings = _template
            .With(NodeIdKey, $"{id}")
            .With(NodeKeys.Join, string.Join(',', _clusterAddresses));
        foreach (var (key, value) in _template.Values)
        {
            if (FindPortStep(key) is { } step)
            {
                var addresses = value.Split(',').Select(entry => MoveAddress(entry.Trim(), key, host, slot * step));
                settings = settings.With(key, string.Join(',', addresses));
            }
            else if (key == "log.dirs" || key.EndsWith("ssl.keystore.location", StringComparison.Ordinal))
            {
                settings = settings.With(key, NumberedFile().Replace(value, $"{id}"));
            }
        }

        return Heading().Replace(settings.Text, $"# Node {id}.");
    }

    /// <returns>The distance between the ports of two nodes on one host; null if the key has no address.</returns>
    private static int? FindPortStep(string key) => key switch
    {
        "listeners" or "advertised.listeners" or NodeKeys.MetricsListen => 1,
        NodeKeys.ClusterListen or NodeKeys.QuorumListen => SecuredCluster.ClusterPortStep,
        _ when ServiceAddressKey().IsMatch(key) => SecuredCluster.ServicePortStep,
        _ => null,
    };

    /// <summary>Finds how many steps the ports must move, so that no other node on the host has them.</summary>
    private int FindFreeSlot(string host)
    {
        var firstPort = _clusterAddresses[0].Port;
        var slot = 0;
        while (_clusterAddresses.Contains(new HostPort(host, firstPort + (slot * SecuredCluster.ClusterPortStep))))
        {
            slot++;
        }

        return slot;
    }

    /// <param name="entry"><c>HOST:PORT</c>, <c>NAME://HOST:PORT</c>, or a word that switches the port off.</param>
    private string MoveAddress(string entry, string key, string host, int portOffset)
    {
        if (!entry.Contains(':', StringComparison.Ordinal))
        {
            return entry;
        }

        var addressText = entry.Split("://")[^1];
        var address = HostPort.Parse(addressText, key);

        // The metrics port has no login, so it stays on loopback even if the template's node is there too.
        var staysOnLoopback = key == NodeKeys.MetricsListen && address.Host == "127.0.0.1";
        var namesOwnHost = address.Host == _clusterAddresses[0].Host && !staysOnLoopback;
        var newHost = namesOwnHost ? host : address.Host;
        var newPort = address.Port == 0 ? 0 : address.Port + portOffset;
        var moved = new HostPort(newHost, newPort);
        return $"{entry[..^addressText.Length]}{moved}";
    }

    [GeneratedRegex(@"^milena\.[a-z.-]+\.listen$")]
    private static partial Regex ServiceAddressKey();

    /// <summary>Matches the number in <c>node-1.pem</c> and <c>data-1</c>.</summary>
    [GeneratedRegex(@"(?<=\b(node|data)-)\d+\b")]
    private static partial Regex NumberedFile();

    [GeneratedRegex(@"^# Node \d+( of \d+)?\.")]
    private static partial Regex Heading();
}
