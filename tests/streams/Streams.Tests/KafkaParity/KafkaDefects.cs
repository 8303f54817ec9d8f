namespace Milena.Streams.Tests.KafkaParity;

/// <summary>The recorded topologies that show a defect of Kafka Streams, and so can be compared only in part.</summary>
internal static class KafkaDefects
{
    /// <summary>The updates of the omitted windows. Each window begins just after a late record.</summary>
    public static IReadOnlyList<string> OmittedUpdates { get; } =
    [
        """["out","0x6b330000000000007fe7","0x0000000000000001",34752]""",
        """["out","0x3900000000000065ba","0x0000000000000001",28344]""",
        """["out","0x3000000000000071a5","0x0000000000000001",30974]""",
        """["out","0x3000000000000071a5","0x0000000000000002",32343]""",
    ];

    /// <summary>It omits a window after a late record. All other windows are the same.</summary>
    public static bool OmitsWindows(string topology) => topology is "sliding-named" or "sliding-with-options";

    /// <summary>It subtracts the initial 0 of each new row. That adds updates, but leaves the sums the same.</summary>
    public static bool SubtractsInitialValues(string topology) => topology is "sum-of-counts" or "cogroup-grouped";

    /// <summary>Its suppression buffer gives a new window an old value.</summary>
    public static bool BuffersInitialValues(string topology) =>
        topology is "suppress-named" or "suppress-sliding" or "suppress-tumbling" or "cogroup-suppressed";

    /// <summary>Its sums are wrong. <c>RegroupedTableTests</c> checks such topologies against their rows.</summary>
    public static bool HasWrongSums(string topology) =>
        topology is "sliding-grouped" or "session-dense-grouped" or "limit-grouped";
}
