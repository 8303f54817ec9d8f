namespace Milena.Bench.Compare;

/// <summary>The machine and the versions that a comparison ran on.</summary>
public sealed record BenchMachine(int Cores, string Processor, string KafkaVersion, string JavaVersion);

/// <summary>Knows which figure belongs in which cell of the README and of the manual.</summary>
/// <param name="options">Only the cells of its rows change.</param>
/// <param name="findMedian">Takes a row, a unit and a system, as <see cref="Measurements.FindMedian"/> does.</param>
public sealed class PublishedFigures(
    CompareOptions options, BenchMachine machine, Func<string, string, string, double?> findMedian)
{
    public const string Readme = "README.md";
    public const string Manual = "docs/performance.md";

    private const string ReadmeSection = "Performance";
    private const string ConditionsSection = "Beside Kafka";

    private static readonly (string Label, string Row, string Unit)[] RequestLines =
    [
        ("produce 100 B", "produce-1", Units.RequestRate),
        ("the same on 64 connections", "produce-64", Units.RequestRate),
        ("the same on 512 partitions", "produce-512", Units.RequestRate),
        ("the same on 4,000 partitions", "produce-4000", Units.RequestRate),
        ("produce batches of 16 KB", "produce-16k", Units.Throughput),
        ("the same over TLS", "produce-tls", Units.Throughput),
        ("the same with lz4", "produce-lz4", Units.Throughput),
        ("the same with zstd", "produce-zstd", Units.Throughput),
        ("produce batches of 500 KB", "produce-500k", Units.Throughput),
        ("fetch 32 KiB", "fetch-32k", Units.Throughput),
        ("fetch 1 MiB, MB/s", "fetch-1m", Units.Throughput),
        ("CPU µs for a fetch", "fetch-1m", Units.CpuPerRequest),
        ("fetch 1 MiB for the first time", "fetch-1m-first", Units.Throughput),
        ("fetch 1 MiB over TLS", "fetch-tls", Units.Throughput),
        ("commits of 200 groups", "commits", Units.RequestRate),
        ("transactions", "transactions", Units.TransactionRate),
        ("2,000 waiting consumers", "waiting", Units.P99),
        ("the same, CPU seconds", "waiting", Units.Cpu),
        ("waiting consumers beside one", "lagging", Units.P99),
    ];

    private bool IsOneNode => options.Nodes == 1;

    private string NodesLabel => IsOneNode ? "one" : "three";

    private string[] Conditions =>
    [
        $"{machine.Cores} cores, {machine.Processor}",
        $"{machine.KafkaVersion} on Java {machine.JavaVersion}",
        $"medians of {options.Rounds} rounds of {options.Duration.TotalSeconds} s, each system warm",
    ];

    /// <summary>The pages give one set of conditions for all rows, so only a run of all rows may change it.</summary>
    /// <param name="root">The working copy.</param>
    /// <exception cref="BenchException">The other rows were measured under other conditions.</exception>
    public void CheckConditions(string root)
    {
        var recorded = new MarkdownTables(Path.Combine(root, Manual)).ReadCells(ConditionsSection, NodesLabel);
        if (options.RowNames is not null && !recorded.SequenceEqual(Conditions))
        {
            throw new BenchException(
                $"The other rows' conditions are '{string.Join("; ", recorded)}', and this run's are "
                    + $"'{string.Join("; ", Conditions)}'. Leave out --rows or --write.",
                BenchException.Unusable);
        }
    }

    /// <param name="root">The working copy.</param>
    /// <returns>The pages that were written.</returns>
    /// <exception cref="BenchException">A figure or its cell is missing. No page has changed.</exception>
    public IReadOnlyList<string> WritePages(string root)
    {
        var manual = new MarkdownTables(Path.Combine(root, Manual));
        var readme = new MarkdownTables(Path.Combine(root, Readme));
        manual.SetCells(ConditionsSection, NodesLabel, 1, Conditions);
        foreach (var row in options.Rows)
        {
            FillManual(manual, row);
            FillReadme(readme, row.Name);
        }

        manual.SavePage();
        if (!IsOneNode)
        {
            return [Manual];
        }

        readme.SetCells(
            ReadmeSection, "On ", 0, $"On {machine.Cores} cores", "Milena", $"Kafka {machine.KafkaVersion}");
        readme.SavePage();
        return [Readme, Manual];
    }

    private void FillReadme(MarkdownTables page, string row)
    {
        switch (row)
        {
            case "produce-64":
                page.SetCells(ReadmeSection, "requests/s", 1, FormatPair(row, Units.RequestRate));
                break;
            case "produce-512":
                page.SetCells(ReadmeSection, "the same on 512", 1, FormatPair(row, Units.RequestRate));
                break;
            case "produce-500k":
                page.SetCells(ReadmeSection, "batches of 500 KB", 1, FormatPair(row, Units.Throughput));
                break;
            case "fetch-32k":
                page.SetCells(ReadmeSection, "fetches of 32 KiB", 1, FormatPair(row, Units.Throughput));
                break;
            case "fetch-1m":
                page.SetCells(ReadmeSection, "fetches of 1 MiB", 1, FormatPair(row, Units.Throughput));
                break;
            case "compaction":
                page.SetCells(ReadmeSection, "compaction", 1, FormatPair(row, Units.Throughput));
                break;
            case "streams-count":
                page.SetCells(ReadmeSection, "Streams counting", 1, $"{FormatRatio(row, Units.RecordRate)}×");
                break;
            case "streams-filter":
                page.SetCells(ReadmeSection, "Streams filtering", 1, $"{FormatRatio(row, Units.RecordRate)}×");
                break;
            case "partitions":
                page.SetCells(ReadmeSection, "restart", 1, FormatPair(row, Units.Start, " s"));
                break;
            case "memory":
                page.SetCells(ReadmeSection, "memory", 1, FormatPair(row, Units.Memory, " MiB"));
                break;
        }
    }

    private void FillManual(MarkdownTables page, Row row)
    {
        const string newNodeSection = "Memory and start time";
        switch (row)
        {
            case ProduceRow { IsDurable: true }:
                FillDurableWrites(page, row.Name);
                break;
            case ClientRow client:
                FillClient(page, client);
                break;
            case CompactionRow:
                FillCompaction(page, row.Name);
                break;
            case IdleMemoryRow:
                page.SetCells(newNodeSection, "resident memory", 1, FormatPair(row.Name, Units.Memory, " MiB"));
                break;
            case StartRow:
                page.SetCells(newNodeSection, "from the start", 1, FormatPair(row.Name, Units.Start, " s"));
                break;
            case ManyPartitionsRow:
                FillPartitions(page, "5,000 on one node", row.Name, SystemNames.Milena);
                FillPartitions(page, "the same on Kafka", row.Name, SystemNames.Kafka);
                break;
            case StreamsRow streams:
                FillStreams(page, streams);
                break;
            default:
                FillRequests(page, row);
                break;
        }
    }

    private void FillRequests(MarkdownTables page, Row row)
    {
        const string section = "Requests";
        var kafkaColumn = IsOneNode ? 2 : 5;
        foreach (var (label, _, unit) in RequestLines.Where(line => line.Row == row.Name))
        {
            page.SetCells(section, label, kafkaColumn, FormatComparison(row.Name, unit));
            if (IsOneNode && row.Supports(SystemNames.Floor, options.Nodes))
            {
                page.SetCells(section, label, 1, FormatMedian(row.Name, unit, SystemNames.Floor));
            }
        }
    }

    private void FillDurableWrites(MarkdownTables page, string row)
    {
        const string section = "When Kafka syncs too";
        var rateLabel = $"requests/s, {NodesLabel}";
        var latencyLabel = $"p99, {NodesLabel}";
        page.SetCells(section, rateLabel, 1, FormatPair(row, Units.RequestRate));
        page.SetCells(section, latencyLabel, 1, FormatPair(row, Units.P99, " ms"));
        if (IsOneNode)
        {
            var floorP99 = $"{FormatMedian(row, Units.P99, SystemNames.Floor)} ms";
            page.SetCells(section, rateLabel, 3, FormatMedian(row, Units.RequestRate, SystemNames.Floor));
            page.SetCells(section, latencyLabel, 3, floorP99, FormatRatio(row, Units.P99, SystemNames.Floor));
        }
    }

    private void FillClient(MarkdownTables page, ClientRow row)
    {
        const string section = "The .NET client";
        var transport = row.UsesAkka ? "Akka" : "TCP";
        page.SetCells(section, $"produce over {transport}", 1, FormatComparison(row.Name, Units.ProducedPerCpuSecond));
        page.SetCells(section, $"consume over {transport}", 1, FormatComparison(row.Name, Units.ConsumedPerCpuSecond));
    }

    private void FillCompaction(MarkdownTables page, string row)
    {
        page.SetCells("Compaction", "MB/s", 1, FormatPair(row, Units.Throughput));
        page.SetCells("Compaction", "p99", 1, FormatPair(row, Units.P99, " ms"));
        page.SetCells("Compaction", "the same without", 1, FormatPair(row, Units.UndisturbedP99, " ms"));
    }

    private void FillPartitions(MarkdownTables page, string label, string row, string system)
    {
        var creation = FormatMedian(row, Units.Creation, system);
        var restart = FormatMedian(row, Units.Start, system);
        var memory = FormatMedian(row, Units.Memory, system);
        page.SetCells("Many partitions and failover", label, 1, $"{creation} s", $"{restart} s", $"{memory} MiB");
    }

    private void FillStreams(MarkdownTables page, StreamsRow row)
    {
        var label = $"`{row.Topology}`";
        page.SetCells("Streams", label, 3, FormatRatio(row.Name, Units.RecordRate));
        page.SetCells("Memory of Streams", label, 1, FormatRatio(row.Name, Units.Memory));
    }

    /// <returns>Milena's cell, and Kafka's.</returns>
    private string[] FormatPair(string row, string unit, string suffix = "") =>
        [FormatMedian(row, unit, SystemNames.Milena) + suffix, FormatMedian(row, unit, SystemNames.Kafka) + suffix];

    /// <returns>Kafka's cell, Milena's, and their ratio.</returns>
    private string[] FormatComparison(string row, string unit) =>
        [.. Enumerable.Reverse(FormatPair(row, unit)), FormatRatio(row, unit)];

    private string FormatMedian(string row, string unit, string system) =>
        Measurements.FormatFigure(GetMedian(row, unit, system));

    private string FormatRatio(string row, string unit, string peer = SystemNames.Kafka) =>
        Measurements.FormatFigure(GetMedian(row, unit, SystemNames.Milena) / GetMedian(row, unit, peer));

    private double GetMedian(string row, string unit, string system)
    {
        var median = findMedian(row, unit, system);
        if (median is null or 0)
        {
            throw new BenchException($"The row {row} has no figure '{unit}' for {system}.", BenchException.Failed);
        }

        return median.Value;
    }
}
