namespace Milena.Bench.Streams;

/// <summary>One measurement: a topology of <see cref="Passes"/> and its input.</summary>
/// <param name="Others">The records of the second input of a join.</param>
/// <param name="StateMegabytes">
/// The memory that Milena.Streams may use before it writes to RocksDB; 0 keeps its state in memory.
/// </param>
internal sealed record Row(
    string Name, string Topology, int ValueBytes, int Records, int Keys, int Others = 0, int StateMegabytes = 0)
{
    public static IReadOnlyList<Row> All { get; } =
    [
        new("filter-100", "filter", 100, 1_500_000, 100_000),
        new("table-join-100", "table-join", 100, 600_000, 100_000, Others: 100_000),
        new("count-100", "count", 100, 600_000, 600_000),
        new("disk-count-100", "count", 100, 400_000, 400_000, StateMegabytes: 16),
        new("window-100", "window", 100, 400_000, 100_000),
        new("stream-join-100", "stream-join", 100, 150_000, 100_000, Others: 150_000),
        new("filter-1k", "filter", 1024, 400_000, 100_000),
        new("table-join-1k", "table-join", 1024, 400_000, 100_000, Others: 100_000),
        new("count-1k", "count", 1024, 400_000, 100_000),
        new("window-1k", "window", 1024, 400_000, 100_000),
        new("disk-join-1k", "stream-join", 1024, 150_000, 100_000, Others: 150_000, StateMegabytes: 256),
        new("spilled-join-1k", "stream-join", 1024, 150_000, 100_000, Others: 150_000, StateMegabytes: 16),
        new("restore", "restore", sizeof(long), 5_000_000, 5_000_000, StateMegabytes: 256),
    ];

    /// <summary>
    /// Whether the input is a changelog. Such a row has two results: restoring the store, and starting again with it on
    /// the disk.
    /// </summary>
    public bool IsRestore => Topology == "restore";

    /// <summary>
    /// Whether the output is the changes of a table, of which only the last one of each key has to be the same.
    /// </summary>
    public bool IsTable => Topology is "count" or "window";

    public Row ScaleBy(double scale) =>
        this with { Records = (int)(Records * scale), Keys = (int)(Keys * scale), Others = (int)(Others * scale) };
}
