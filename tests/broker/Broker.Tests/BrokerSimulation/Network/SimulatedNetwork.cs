namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Carries packets between machines. It delays and loses them, and each direction can be cut.</summary>
internal sealed class SimulatedNetwork(SimulationLoop loop)
{
    private static readonly TimeSpan MaxUsualDelay = TimeSpan.FromMilliseconds(1);

    /// <summary>A link is listed once for each fault that cuts it.</summary>
    private readonly List<(Machine From, Machine To)> _cutLinks = [];

    public SimulatedProcess World => loop.World;

    public double LossShare { get; set; }

    public TimeSpan MaxExtraDelay { get; set; }

    public ConnectionResets Resets { get; } = new(loop);

    /// <summary>All that connections have carried, including their setup. Heartbeats and probes do not count.</summary>
    public long MessageCount { get; set; }

    /// <summary>The size of all requests and responses on the brokers' ports.</summary>
    public long FrameBytes { get; set; }

    public void CutLink(Machine from, Machine to) => _cutLinks.Add((from, to));

    public void RepairLink(Machine from, Machine to) => _cutLinks.Remove((from, to));

    public bool IsOpenBothWays(Machine first, Machine second) => IsOpen(first, second) && IsOpen(second, first);

    /// <param name="arrive">Runs outside of the machine's processes, like its kernel.</param>
    /// <returns>False if the packet is lost.</returns>
    public bool TrySendPacket(Machine from, Machine to, Action arrive)
    {
        if (!IsOpen(from, to) || loop.Random.Chance(LossShare))
        {
            return false;
        }

        World.Post(loop.Random.NextDuration(MaxUsualDelay + MaxExtraDelay), arrive);
        return true;
    }

    private bool IsOpen(Machine from, Machine to) => from.HasPower && to.HasPower && !_cutLinks.Contains((from, to));
}
