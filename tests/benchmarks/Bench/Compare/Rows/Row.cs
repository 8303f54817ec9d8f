using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>A measurement that <c>--rows</c> can select.</summary>
internal abstract class Row(string name)
{
    /// <summary>All benchmarks, in execution order.</summary>
    public static IReadOnlyList<Row> All { get; } =
    [
        new ProduceRow(
            "produce-1", partitions: 1, new ProduceShape(Connections: 1, InFlight: 1, Records: 1, ValueBytes: 100)),
        new ProduceRow(
            "produce-64", partitions: 8, new ProduceShape(Connections: 64, InFlight: 5, Records: 1, ValueBytes: 100)),
        new ProduceRow(
            "produce-16k",
            partitions: 8,
            new ProduceShape(Connections: 16, InFlight: 5, Records: 16, ValueBytes: 1000)),
        new ProduceRow(
            "produce-500k",
            partitions: 8,
            new ProduceShape(Connections: 8, InFlight: 2, Records: 500, ValueBytes: 1000)),
        new ProduceRow(
            "durable",
            partitions: 4,
            new ProduceShape(Connections: 64, InFlight: 5, Records: 1, ValueBytes: 1000),
            isDurable: true),
        new FetchRow("fetch-32k", maxBytes: 32 << 10),
        new FetchRow("fetch-1m", maxBytes: 1 << 20),
        new WaitingConsumersRow("waiting"),
        new CommitRow("commits"),
        new ManyPartitionsRow("partitions"),
        new CompactionRow("compaction"),
        new IdleMemoryRow("memory"),
        new StartRow("start"),
        new StreamsRow("streams-count", "disk-count-100"),
        new StreamsRow("streams-filter", "filter-1k"),
    ];

    public string Name => name;

    public abstract bool Supports(string system, int nodes);
}

/// <summary>The clusters that a row needs.</summary>
internal enum ClusterSetup
{
    /// <summary>Started and warmed up once, for all such rows.</summary>
    Warm,

    /// <summary>Started and warmed up for this row alone.</summary>
    Dedicated,

    /// <summary>Started once, with a log cleaner that looks for work often.</summary>
    Compacting,

    /// <summary>New for each round, and not yet started.</summary>
    Fresh,
}

/// <summary>A row that measures brokers.</summary>
internal abstract class ClusterRow(string name, ClusterSetup setup = ClusterSetup.Warm) : Row(name)
{
    protected const long Megabyte = 1_000_000;

    public ClusterSetup Setup => setup;

    /// <summary>False if a round leaves the cluster unfit for another one.</summary>
    public virtual bool IsRepeatable => true;

    public override bool Supports(string system, int nodes) =>
        system != SystemNames.Floor && (nodes == 1 || setup is ClusterSetup.Warm or ClusterSetup.Dedicated);

    /// <returns>The figures, by their <see cref="Units"/>.</returns>
    public abstract Dictionary<string, double> MeasureRound(
        MeasuredCluster cluster, CompareOptions options, CancellationToken stop);

    /// <param name="rateUnit"><see cref="Units.RequestRate"/> or <see cref="Units.Throughput"/>.</param>
    protected static Dictionary<string, double> MeasureLoad(
        MeasuredCluster cluster, string rateUnit, Func<RawLoadResult> runLoad)
    {
        var cpuBefore = cluster.CpuSeconds;
        var result = runLoad();
        var cpu = TimeSpan.FromSeconds(cluster.CpuSeconds - cpuBefore);
        var amount = rateUnit == Units.Throughput ? (double)result.Bytes / Megabyte : result.Requests;
        return new()
        {
            [rateUnit] = amount / result.Elapsed.TotalSeconds,
            [Units.P99] = result.Latency.P99,
            [Units.CpuPerRequest] = cpu.TotalMicroseconds / result.Requests,
        };
    }
}
