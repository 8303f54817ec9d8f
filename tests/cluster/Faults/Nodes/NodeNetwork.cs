using System.Globalization;
using System.Net.NetworkInformation;

namespace Milena.Faults.Nodes;

/// <summary>
/// A network namespace for each node, all on one bridge of this machine, on which the clients are. Needs Linux, root
/// and <c>ip</c>.
/// </summary>
/// <remarks>
/// To cut one direction of a link, the sender gets a permanent neighbour entry with an unused MAC address. Its packets
/// are then dropped without either side being notified.
/// </remarks>
public sealed class NodeNetwork : IDisposable
{
    /// <summary>The pseudo node ID that represents the clients.</summary>
    public const int Clients = 0;

    private const string UnusedMacAddress = "02:00:00:00:00:01";
    private const string NodesInterface = "eth0";
    private const int ClientsHost = 254;

    /// <summary>A subnet counts as free until the bridge has its address.</summary>
    private static readonly Lock SubnetLock = new();

    /// <summary>
    /// Gives each network in a process a unique name, so that disposing one doesn't affect another.
    /// </summary>
    private static int _lastNetworkNumber;

    private readonly int _nodes;
    private readonly string _name = string.Create(
        CultureInfo.InvariantCulture, $"mf{Environment.ProcessId:x}x{Interlocked.Increment(ref _lastNetworkNumber)}");
    private readonly string _subnet;
    private readonly HashSet<(int From, int To)> _cutLinks = [];
    private readonly HashSet<int> _throttledNodes = [];

    /// <exception cref="InvalidOperationException">
    /// It is not permitted here; the message has the system's reason.
    /// </exception>
    public NodeNetwork(int nodes)
    {
        _nodes = nodes;
        try
        {
            Shell.Run("ip", "link", "add", Bridge, "type", "bridge");
            lock (SubnetLock)
            {
                _subnet = FreeSubnet();
                Shell.Run("ip", "addr", "add", $"{HostOf(Clients)}/24", "dev", Bridge);
                Shell.Run("ip", "link", "set", Bridge, "up");
            }

            for (var id = 1; id <= nodes; id++)
            {
                AddNode(id);
            }
        }
        catch (InvalidOperationException)
        {
            Dispose();
            throw;
        }
    }

    private string Bridge => $"{_name}b";

    /// <param name="id">A node's, or <see cref="Clients"/>.</param>
    public string HostOf(int id) =>
        string.Create(CultureInfo.InvariantCulture, $"{_subnet}.{(id == Clients ? ClientsHost : id)}");

    /// <summary>What runs a program in a node's namespace.</summary>
    public IReadOnlyList<string> LauncherOf(int id) => ["ip", "netns", "exec", Namespace(id)];

    /// <summary>What <paramref name="from"/> sends to <paramref name="to"/> is lost from now on.</summary>
    public void Cut(int from, int to)
    {
        ChangeNeighbourEntry("replace", from, to, "lladdr", UnusedMacAddress, "nud", "permanent");
        _cutLinks.Add((from, to));
    }

    public void CutBothWays(int one, int other)
    {
        Cut(one, other);
        Cut(other, one);
    }

    /// <summary>
    /// Limits the rate and the queue length in both directions. Queued packets are delayed, and the rest are dropped.
    /// </summary>
    public void Slow(int one, int other, int kbit, int packets)
    {
        SlowOneWay(one, other, kbit, packets);
        SlowOneWay(other, one, kbit, packets);
    }

    /// <summary>Restores all cut and throttled links.</summary>
    public void Heal()
    {
        foreach (var (from, to) in _cutLinks)
        {
            ChangeNeighbourEntry("del", from, to);
        }

        foreach (var id in _throttledNodes)
        {
            Shell.Run("tc", "-n", Namespace(id), "qdisc", "del", "dev", NodesInterface, "root");
        }

        _cutLinks.Clear();
        _throttledNodes.Clear();
    }

    /// <summary>Deletes the namespaces and the bridge, if they exist.</summary>
    public void Dispose()
    {
        for (var id = 1; id <= _nodes; id++)
        {
            Shell.TryRun("ip", "netns", "del", Namespace(id));
        }

        Shell.TryRun("ip", "link", "del", Bridge);
    }

    private static string FreeSubnet()
    {
        var taken = NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(networkInterface => networkInterface.GetIPProperties().UnicastAddresses)
            .Select(information => information.Address.ToString()).ToList();
        return Enumerable.Range(0, byte.MaxValue)
            .Select(
                step => string.Create(
                    CultureInfo.InvariantCulture, $"10.231.{(Environment.ProcessId + step) % byte.MaxValue}"))
            .First(subnet => !taken.Exists(address => address.StartsWith($"{subnet}.", StringComparison.Ordinal)));
    }

    private string Namespace(int id) => string.Create(CultureInfo.InvariantCulture, $"{_name}n{id}");

    private string GetBridgePortName(int id) => string.Create(CultureInfo.InvariantCulture, $"{_name}v{id}");

    private void AddNode(int id)
    {
        Shell.Run("ip", "netns", "add", Namespace(id));
        Shell.Run(
            "ip", "link", "add", GetBridgePortName(id), "type", "veth", "peer", "name", NodesInterface, "netns",
            Namespace(id));
        Shell.Run("ip", "link", "set", GetBridgePortName(id), "master", Bridge, "up");
        Shell.Run("ip", "-n", Namespace(id), "addr", "add", $"{HostOf(id)}/24", "dev", NodesInterface);
        Shell.Run("ip", "-n", Namespace(id), "link", "set", NodesInterface, "up");
        Shell.Run("ip", "-n", Namespace(id), "link", "set", "lo", "up");
    }

    private void ChangeNeighbourEntry(string verb, int from, int to, params string[] more)
    {
        string[] namespaceArguments = from == Clients ? [] : ["-n", Namespace(from)];
        Shell.Run(
            "ip",
            [
                .. namespaceArguments, "neigh", verb, HostOf(to), .. more, "dev",
                from == Clients ? Bridge : NodesInterface,
            ]);
    }

    private void SlowOneWay(int from, int to, int kbit, int packets)
    {
        string[] link = ["dev", NodesInterface];
        string[] tc = ["-n", Namespace(from)];
        Shell.Run("tc", [.. tc, "qdisc", "add", .. link, "root", "handle", "1:", "htb", "default", "10"]);
        _throttledNodes.Add(from);
        Shell.Run("tc", [.. tc, "class", "add", .. link, "parent", "1:", "classid", "1:10", "htb", "rate", "10gbit"]);
        Shell.Run(
            "tc", [.. tc, "class", "add", .. link, "parent", "1:", "classid", "1:20", "htb", "rate", $"{kbit}kbit"]);
        Shell.Run("tc", [.. tc, "qdisc", "add", .. link, "parent", "1:20", "pfifo", "limit", $"{packets}"]);
        Shell.Run(
            "tc",
            [
                .. tc, "filter", "add", .. link, "parent", "1:", "protocol", "ip", "u32", "match", "ip", "dst",
                $"{HostOf(to)}/32", "flowid", "1:20",
            ]);
    }
}
