using System.Diagnostics;
using Milena.Bench.Raw;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Nodes of one build of Milena, with default settings. Unlike in tests, all services listen.</summary>
/// <param name="settings">Each is KEY=VALUE.</param>
internal sealed class MilenaCluster(
    string system, string program, int nodes, string[] settings, CancellationToken cancellationToken)
    : MeasuredCluster(system, nodes, cancellationToken)
{
    private static readonly string[] Services = ["REGISTRY", "REST", "CONNECT", "SQL", "POSTGRES", "CONSOLE"];

    private readonly string[] _clusterAddresses = [.. ReservePorts(nodes).Select(FormatAddress)];

    /// <summary>More environment variables of the nodes.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>Where a client reaches the first node over Akka remoting.</summary>
    public string AkkaAddress => $"akka.tcp://milena@{_clusterAddresses[0]}";

    public override void ForgetVerifiedBatches(IEnumerable<LoadTopic> topics) => RestartNodes(topics);

    protected override ProcessStartInfo BuildCommand(int node)
    {
        List<string> arguments =
        [
            "start", "--node-id", $"{node + 1}", "--data", GetDataFolder(node),
            "--cluster-listen", _clusterAddresses[node],
            .. BuildListenerSettings(node).Concat(settings).SelectMany(setting => new[] { "--set", setting }),
        ];
        if (Ports.Count > 1)
        {
            arguments.AddRange(["--join", string.Join(',', _clusterAddresses)]);
        }

        var command = new ProcessStartInfo(program, arguments);
        foreach (var service in Services)
        {
            // Use an environment variable: an older build without this service would reject a command-line option.
            command.Environment[$"MILENA_{service}_LISTEN"] = FormatAddress(FreePorts.One());
        }

        foreach (var (name, value) in Variables)
        {
            command.Environment[name] = value;
        }

        return command;
    }
}
