namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>What differs between the clusters of two runs.</summary>
/// <param name="Settings">Broker settings, each as <c>name=value</c>.</param>
internal sealed record ClusterOptions(int NodeCount, IReadOnlyList<string> Settings)
{
    /// <summary>Whether unsynced records are acknowledged, so that only one node may lose power.</summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>Whether clients act at the same moments, so that a broker has several requests in progress.</summary>
    public bool HasBursts { get; init; }

    /// <summary>Each setting hides some bugs, so the seed varies those that decide what is on disk, and when.</summary>
    public static ClusterOptions ChooseForFaults(Random random)
    {
        string[] settings =
        [
            $"log.roll.ms={random.Pick([2000, 6000, 600_000])}",
            $"replica.high.watermark.checkpoint.interval.ms={random.Pick([500, 5000])}",
            $"group.consumer.assignment.interval.ms={random.Pick([0, 0, 1000])}",
            .. BrokerSettings.ShortIntervals,
        ];
        return new ClusterOptions(SimulatedCluster.ReplicationFactor + random.Next(2), settings)
        {
            AcceptsLoss = random.Chance(0.25),
            HasBursts = random.Chance(0.7),
        };
    }

    public override string ToString() =>
        $"{NodeCount} brokers; acceptable loss: {AcceptsLoss}; bursts: {HasBursts}; "
        + string.Join(' ', Settings.Except(BrokerSettings.ShortIntervals));
}
