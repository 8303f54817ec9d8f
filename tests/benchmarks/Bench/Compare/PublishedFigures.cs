namespace Milena.Bench.Compare;

/// <summary>The machine and Kafka version that a comparison ran on.</summary>
public sealed record BenchMachine(int Cores, string Processor, string KafkaVersion);

/// <summary>Knows which figure belongs in which cell of the README and of the manual.</summary>
/// <param name="findMedian">Takes a row, a unit and a system, as <see cref="Measurements.FindMedian"/> does.</param>
public sealed class PublishedFigures(
    CompareOptions options, BenchMachine machine, Func<string, string, string, double?> findMedian)
{
    public const string Readme = "README.md";
    public const string Manual = "docs/performance.md";

    private static readonly (string Label, string Row, string Unit)[] RequestRows =
    [
        ("produce 100 B", "produce-1", Units.RequestRate),
        ("the same on 64 connections", "produce-64", Units.RequestRate),
        ("produce batches of 16 KB", "produce-16k", Units.Throughput),
        ("produce batches of 500 KB", "produce-500k", Units.Throughput),
        ("fetch 32 KiB", "fetch-32k", Units.Throughput),
        ("fetch 1 MiB", "fetch-1m", Units.Throughput),
        ("commits of 200 groups", "commits", Units.RequestRate),
        ("2,000 waiting consumers", "waiting", Units.P99),
        ("the same, CPU seconds", "waiting", Units.Cpu),
    ];

    private bool IsOneNode => options.Nodes == 1;

    private string NodesLabel => IsOneNode ? "one" : "three";

    /// <param name="root">The working copy.</param>
    /// <returns>The pages that were written.</returns>
    /// <exception cref="BenchException">A figure or its cell is missing. No page has changed.</exception>
    public IReadOnlyList<string> WritePages(string root)
    {
        var manual = new MarkdownTables(Path.Combine(root, Manual));
        FillConditions(manual);
        FillRequests(manual);
        FillDurableWrites(manual);
        if (!IsOneNode)
        {
            manual.SavePage();
            return [Manual];
        }

        FillCompaction(manual);
        FillMemoryAndStart(manual);
        FillPartitions(manual, "5,000 on one node", SystemNames.Milena);
        FillPartitions(manual, "the same on Kafka", SystemNames.Kafka);
        FillStreams(manual, "`disk-count-100`", "streams-count");
        FillStreams(manual, "`filter-1k`", "streams-filter");

        var readme = new MarkdownTables(Path.Combine(root, Readme));
        FillReadme(readme);
        manual.SavePage();
        readme.SavePage();
        return [Readme, Manual];
    }

    private static string[] JoinCells(string[] first, string[] second) =>
        [.. first.Zip(second, (left, right) => $"{left}; {right}")];

    private void FillReadme(MarkdownTables page)
    {
        const string section = "Performance";
        var fetches = JoinCells(FormatPair("fetch-32k", Units.Throughput), FormatPair("fetch-1m", Units.Throughput));
        var streams =
            $"{FormatRatio("streams-count", Units.RecordRate)}×; {FormatRatio("streams-filter", Units.RecordRate)}×";
        page.SetCells(section, "On ", 0, $"On {machine.Cores} cores", "Milena", $"Kafka {machine.KafkaVersion}");
        page.SetCells(section, "requests/s", 1, FormatPair("produce-64", Units.RequestRate));
        page.SetCells(section, "the same with 1 KB", 1, FormatPair("durable", Units.RequestRate));
        page.SetCells(section, "fetches", 1, fetches);
        page.SetCells(section, "compaction", 1, FormatPair("compaction", Units.Throughput));
        page.SetCells(section, "Streams", 1, streams);
        page.SetCells(section, "restart", 1, FormatPair("partitions", Units.Start, " s"));
        page.SetCells(section, "memory", 1, FormatPair("memory", Units.Memory, " MiB"));
    }

    private void FillConditions(MarkdownTables page)
    {
        var method = $"medians of {options.Rounds} rounds of {options.Duration.TotalSeconds} s, after {options.WarmUp.TotalSeconds} s of warm-up";
        page.SetCells(
            "Beside Kafka", NodesLabel, 1, $"{machine.Cores} cores, {machine.Processor}", machine.KafkaVersion, method);
    }

    private void FillRequests(MarkdownTables page)
    {
        const string section = "Requests";
        var kafkaColumn = IsOneNode ? 2 : 5;
        foreach (var (label, row, unit) in RequestRows)
        {
            var kafka = FormatMedian(row, unit, SystemNames.Kafka);
            var milena = FormatMedian(row, unit, SystemNames.Milena);
            page.SetCells(section, label, kafkaColumn, kafka, milena, FormatRatio(row, unit));
            var hasFloor = Row.All.Single(known => known.Name == row).Supports(SystemNames.Floor, options.Nodes);
            if (IsOneNode && hasFloor)
            {
                page.SetCells(section, label, 1, FormatMedian(row, unit, SystemNames.Floor));
            }
        }
    }

    private void FillDurableWrites(MarkdownTables page)
    {
        const string section = "Durable acknowledgements";
        page.SetCells(section, NodesLabel, 1, FormatPair("durable", Units.RequestRate));
        page.SetCells(section, NodesLabel, 4, FormatPair("durable", Units.P99, " ms"));
        if (IsOneNode)
        {
            page.SetCells(section, NodesLabel, 3, FormatMedian("durable", Units.RequestRate, SystemNames.Floor));
        }
    }

    private void FillCompaction(MarkdownTables page)
    {
        var latencies = JoinCells(
            FormatPair("compaction", Units.P99, " ms"), FormatPair("compaction", Units.UndisturbedP99, " ms"));
        page.SetCells("Compaction", "MB/s", 1, FormatPair("compaction", Units.Throughput));
        page.SetCells("Compaction", "p99", 1, latencies);
    }

    private void FillMemoryAndStart(MarkdownTables page)
    {
        const string section = "Memory and start time";
        page.SetCells(section, "resident memory", 1, FormatPair("memory", Units.Memory, " MiB"));
        page.SetCells(section, "from the start", 1, FormatPair("start", Units.Start, " s"));
    }

    private void FillPartitions(MarkdownTables page, string label, string system)
    {
        var creation = FormatMedian("partitions", Units.Creation, system);
        var restart = FormatMedian("partitions", Units.Start, system);
        var memory = FormatMedian("partitions", Units.Memory, system);
        page.SetCells("Many partitions and failover", label, 1, $"{creation} s", $"{restart} s", $"{memory} MiB");
    }

    private void FillStreams(MarkdownTables page, string label, string row) =>
        page.SetCells("Streams", label, 3, FormatRatio(row, Units.RecordRate), FormatRatio(row, Units.Memory));

    /// <returns>Milena's cell, and Kafka's.</returns>
    private string[] FormatPair(string row, string unit, string suffix = "") =>
        [FormatMedian(row, unit, SystemNames.Milena) + suffix, FormatMedian(row, unit, SystemNames.Kafka) + suffix];

    private string FormatMedian(string row, string unit, string system) =>
        Measurements.FormatFigure(GetMedian(row, unit, system));

    private string FormatRatio(string row, string unit) =>
        Measurements.FormatFigure(GetMedian(row, unit, SystemNames.Milena) / GetMedian(row, unit, SystemNames.Kafka));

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
