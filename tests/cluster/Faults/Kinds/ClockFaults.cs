namespace Milena.Faults.Kinds;

/// <summary>Wrong wall clocks. The durability of records must not depend on the wall clock.</summary>
internal static class ClockFaults
{
    private const int MinSeconds = 8;
    private const int MaxSeconds = 20;

    /// <summary>
    /// Stays below one hour. A broker whose clock is further behind correctly rejects the timestamps of others
    /// (<c>message.timestamp.after.max.ms</c>).
    /// </summary>
    private const int MaxShiftMinutes = 55;

    public static IReadOnlyList<FaultKind> All { get; } =
    [
        new(
            "clock-shifted",
            "a node's wall clock jumps by up to 55 minutes, ahead or back, and returns after 8 to 20 s",
            Bar.OfEachPartition(5),
            Needs.Clocks,
            ShiftClock),
    ];

    private static void ShiftClock(Scene scene)
    {
        var (id, role) = scene.SomeLeader();
        var minutes = scene.Random.Next(1, MaxShiftMinutes + 1) * (scene.Random.Next(2) == 0 ? 1 : -1);
        var time = scene.Duration(MinSeconds, MaxSeconds);
        scene.Print($"node {id}, {role}, by {minutes} min for {time.TotalSeconds} s");
        var clock = scene.Cluster.Clocks![id - 1];
        clock.Shift(TimeSpan.FromMinutes(minutes));
        Scene.Hold(time);
        clock.Shift(TimeSpan.Zero);
    }
}
