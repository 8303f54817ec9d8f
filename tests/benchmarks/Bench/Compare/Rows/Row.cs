using Milena.Bench.Raw;
using Milena.Model;

namespace Milena.Bench.Compare;

/// <summary>A measurement that <c>--rows</c> can select.</summary>
internal abstract class Row(string name)
{
    private static readonly ProduceShape OneSmallRecord = new(Connections: 1, InFlight: 1, Records: 1, ValueBytes: 100);
    private static readonly ProduceShape Batches = new(Connections: 16, InFlight: 5, Records: 16, ValueBytes: 1000);

    /// <summary>The rows, in parts that are each planned for less than ten minutes on two cores.</summary>
    public static IReadOnlyList<(string Name, Row[] Rows)> Parts { get; } =
    [
        ("records",
        [
            new ProduceRow("produce-64", partitions: 8, OneSmallRecord with { Connections = 64, InFlight = 5 }),
            new ProduceRow("produce-1", partitions: 1, OneSmallRecord),
            new ProduceRow("produce-512", partitions: 512, OneSmallRecord with { Connections = 512 }),
            new ProduceRow("produce-4000", partitions: 4000, OneSmallRecord with { Connections = 4000 }),
            new ProduceRow("durable", partitions: 4, Batches with { Connections = 64, Records = 1 })
            {
                IsDurable = true,
            },
        ]),
        ("batches",
        [
            new ProduceRow("produce-16k", partitions: 8, Batches),
            new ProduceRow(
                "produce-500k", partitions: 8, Batches with { Connections = 8, InFlight = 2, Records = 500 }),
            new ProduceRow("produce-lz4", partitions: 8, Batches with { Codec = CompressionCodec.Lz4 }),
            new ProduceRow("produce-zstd", partitions: 8, Batches with { Codec = CompressionCodec.Zstd }),
        ]),
        ("reads",
        [
            new FetchRow("fetch-32k", maxBytes: 32 << 10),
            new FetchRow("fetch-1m", maxBytes: 1 << 20),
            new WaitingConsumersRow("waiting"),
            new LaggingConsumerRow("lagging"),
            new FirstFetchRow("fetch-1m-first"),
        ]),
        ("coordinators", [new CommitRow("commits"), new TransactionRow("transactions")]),

        // After the other requests, because Java's compiled code gets slower once it has seen both kinds of socket.
        ("tls",
        [
            new ProduceRow("produce-tls", partitions: 8, Batches) { NeedsTls = true },
            new FetchRow("fetch-tls", maxBytes: 1 << 20) { NeedsTls = true },
        ]),
        ("libraries",
        [
            new ClientRow("client", usesAkka: false),
            new ClientRow("client-akka", usesAkka: true),
            new StreamsRow("streams-count", "disk-count-100"),
            new StreamsRow("streams-filter", "filter-1k"),
        ]),
        ("node",
        [
            new CompactionRow("compaction"),
            new ManyPartitionsRow("partitions"),
            new IdleMemoryRow("memory"),
            new StartRow("start"),
        ]),
    ];

    public static IReadOnlyList<Row> All { get; } = [.. Parts.SelectMany(part => part.Rows)];

    public string Name => name;

    public abstract bool Supports(string system, int nodes);
}

/// <summary>The settings of the clusters that rows share.</summary>
internal enum ClusterSetup
{
    Default,

    /// <summary>With a log cleaner that looks for work often.</summary>
    Compacting,
}

/// <summary>A row that runs on started clusters, which other rows use before and after it.</summary>
internal abstract class ClusterRow(string name, ClusterSetup setup = ClusterSetup.Default) : Row(name)
{
    public ClusterSetup Setup => setup;

    public bool NeedsTls { get; init; }

    public override bool Supports(string system, int nodes) => system != SystemNames.Floor;

    /// <returns>The system whose cluster runs while this one is measured.</returns>
    public virtual string ChooseBroker(string system) => system;

    /// <summary>
    /// Warms up, and measures <see cref="CompareOptions.Rounds"/> rounds. The other systems have their turn after each
    /// round, so no load may go on then.
    /// </summary>
    /// <returns>The figures of each round, by their <see cref="Units"/>.</returns>
    public abstract IEnumerable<Dictionary<string, double>> MeasureRounds(RowRun run);
}

/// <summary>A row with a kind of request whose cost has a budget in CI.</summary>
internal abstract class RequestRow(string name) : ClusterRow(name)
{
    /// <summary>Sends the row's request, one at a time, and has the meter count what the node does for it.</summary>
    public abstract RequestCounts CountRequests(MeasuredCluster cluster, RequestMeter meter, CancellationToken stop);
}

/// <summary>A row that measures nodes from their start, so without a warm-up.</summary>
internal abstract class NewClusterRow(string name) : Row(name)
{
    /// <summary>False if the row is too slow or too steady for more than one round.</summary>
    public virtual bool IsRepeated => false;

    public override bool Supports(string system, int nodes) => system != SystemNames.Floor && nodes == 1;

    /// <param name="cluster">Not yet started.</param>
    /// <returns>The figures, by their <see cref="Units"/>.</returns>
    public abstract Dictionary<string, double> MeasureRound(MeasuredCluster cluster, CompareOptions options);
}
