namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A computer on the simulated network. It outlives its processes.</summary>
internal sealed class Machine(int id)
{
    public int Id => id;

    public bool HasPower { get; private set; } = true;

    /// <summary>A power cut makes the machine forget its connections, and this count tells them so.</summary>
    public int PowerCutCount { get; private set; }

    /// <summary>How far the wall clock is set ahead; negative if it is behind.</summary>
    public TimeSpan WallClockError { get; set; }

    public Dictionary<Port, RequestServer> Servers { get; } = [];

    public void CutPower()
    {
        HasPower = false;
        PowerCutCount++;
    }

    public void RestorePower() => HasPower = true;
}
