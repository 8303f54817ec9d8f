using Milena.Faults.Kinds;
using Milena.Faults.Nodes;

namespace Milena.Faults;

/// <summary>
/// Provides a separate network, disk, and clock for each node, as far as this machine permits.
/// </summary>
internal sealed class Dependencies : IDisposable
{
    private const int DiskMegabytes = 256;

    private readonly Dictionary<Needs, string> _unavailableReasons = [];

    /// <param name="nodes">How many nodes there will be.</param>
    public Dependencies(int nodes)
    {
        try
        {
            Network = new NodeNetwork(nodes);
        }
        catch (InvalidOperationException e)
        {
            _unavailableReasons.Add(Needs.Network, e.Message.ReplaceLineEndings(" "));
        }

        if (SmallDisk.WhyNot is { } reason)
        {
            _unavailableReasons.Add(Needs.Disks, reason);
        }
        else
        {
            Disks = [.. Enumerable.Range(0, nodes).Select(_ => new SmallDisk(DiskMegabytes))];
        }

        if (WallClock.WhyNot is { } noClock)
        {
            _unavailableReasons.Add(Needs.Clocks, noClock.ReplaceLineEndings(" "));
        }
        else
        {
            Clocks = [.. Enumerable.Range(0, nodes).Select(_ => new WallClock())];
        }
    }

    public NodeNetwork? Network { get; }

    public SmallDisk[]? Disks { get; }

    public WallClock[]? Clocks { get; }

    /// <summary>Empty unless a chosen kind cuts the power.</summary>
    public List<PowerCutDisk> PowerCutDisks { get; } = [];

    /// <summary>
    /// Returns the requested fault kinds that this machine supports, and prints why any others are skipped.
    /// </summary>
    /// <exception cref="FaultsException">None of the requested kinds is supported.</exception>
    public IReadOnlyList<FaultKind> Choose(FaultsOptions options, Action<string> print)
    {
        if (options.From is null)
        {
            _unavailableReasons[Needs.AnotherBuild] = "--from names no other build";
        }
        else
        {
            _unavailableReasons[Needs.Registries] = "the build that --from names may have none";
        }

        if (options.Nodes == RealCluster.Replicas)
        {
            _unavailableReasons[Needs.SpareNodes] = "all nodes have all partitions; it needs --nodes 4 or more";
        }

        var wanted = options switch
        {
            { Kinds.Count: > 0 } => FaultKind.All.Where(kind => options.Kinds.Contains(kind.Name)),
            { Acks: 1 } => FaultKind.All.Where(kind => kind.Name == "paused-ahead"),
            _ => FaultKind.All.Where(
                kind => kind != CopyFaults.Kind && kind != Untouched.Kind && kind != Untouched.WithTopics)
                .Except(DamageFaults.All),
        };
        if (wanted.Any(kind => kind.Needs == Needs.PowerCuts))
        {
            MountPowerCutDisks(options.Nodes);
        }

        var byAvailability = wanted.ToLookup(kind => !_unavailableReasons.ContainsKey(kind.Needs));
        foreach (var kind in byAvailability[false])
        {
            print($"left out: {kind.Name}: {_unavailableReasons[kind.Needs]}");
        }

        if (!byAvailability[true].Any())
        {
            throw new FaultsException("None of the kinds of faults that were asked for can be inflicted here.");
        }

        return [.. byAvailability[true]];
    }

    public void Dispose()
    {
        foreach (var disposable in (IEnumerable<IDisposable>)[.. Disks ?? [], .. Clocks ?? [], .. PowerCutDisks])
        {
            disposable.Dispose();
        }

        Network?.Dispose();
    }

    private void MountPowerCutDisks(int nodes)
    {
        try
        {
            while (PowerCutDisks.Count < nodes)
            {
                PowerCutDisks.Add(new PowerCutDisk());
            }
        }
        catch (InvalidOperationException e)
        {
            _unavailableReasons.Add(Needs.PowerCuts, e.Message.ReplaceLineEndings(" "));
        }
    }
}
