using System.Diagnostics;
using System.Globalization;
using Milena.Client;
using Milena.Support;

namespace Milena.Benchmarks;

/// <summary>
/// Keeps a node under a steady load while retention deletes and consumers lag, and compares the end of the run with its
/// start.
/// </summary>
internal sealed class Soak(NodeProcess node, SoakProducers producers, SoakConsumer[] consumers, int rate)
{
    public const string Name = "soak";
    public const string Topic = "soak";
    public const int Partitions = 8;

    /// <summary>
    /// The retention size per partition. A whole burst fits, so retention cannot overtake the consumers that keep up.
    /// </summary>
    private const int RetentionBytes = 64 << 20;
    private const int BurstRecords = 200_000;
    private const int Bursts = 5;

    /// <summary>The ratios compare the medians of up to this many lines from each end of the run.</summary>
    private const int ComparedLines = 5;

    private static readonly Column[] Columns =
    [
        new("records/s", line => line.RecordsPerSecond),
        new("p99 ms", line => line.P99Ms),
        new("CPU µs/record", line => line.CpuMicroseconds),
        new("RSS MiB", line => line.MemoryBytes >> 20),
        new("open files", line => line.OpenFiles),
        new("disk MiB", line => line.DiskBytes >> 20),
        new("cores in all", line => line.Cores),
    ];

    private sealed record Column(string Title, Func<Line, double> Of);

    /// <param name="Cores">
    /// The cores used by the node and the clients together. The other resource figures cover only the node.
    /// </param>
    private sealed record Line(
        double RecordsPerSecond,
        double P99Ms,
        double CpuMicroseconds,
        long MemoryBytes,
        int OpenFiles,
        long DiskBytes,
        double Cores);

    /// <param name="arguments"><c>--minutes</c> of steady load, and its <c>--rate</c> in records a second.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new Dictionary<string, double> { ["--minutes"] = 30, ["--rate"] = 2000 };
        foreach (var pair in arguments.Chunk(2))
        {
            if (!options.ContainsKey(pair[0])
                || !double.TryParse(pair[^1], CultureInfo.InvariantCulture, out var value)
                || value <= 0)
            {
                Console.Error.WriteLine(
                    "Usage: Benchmarks soak [--minutes N] [--rate RECORDS-PER-SECOND], with numbers above 0");
                return 2;
            }

            options[pair[0]] = value;
        }

        using var node = new NodeProcess();
        node.Start([.. NodeProcess.SmallCoordinators, "--set", "log.retention.check.interval.ms=1000"]);
        try
        {
            await LoadAsync(node, options["--minutes"], (int)Math.Ceiling(options["--rate"]));
            return 0;
        }
        catch (Exception e) when (e is ClientException or InvalidDataException or TimeoutException)
        {
            Console.WriteLine(
                $"FAILED: {e.Message}\nThe end of the node's log:\n{string.Join('\n', node.Output.Split('\n').TakeLast(30))}");
            return 1;
        }
    }

    private static async Task LoadAsync(NodeProcess node, double minutes, int rate)
    {
        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync(Topic, Partitions, configs: new Dictionary<string, string>
        {
            ["retention.bytes"] = $"{RetentionBytes}",
            ["segment.bytes"] = $"{RetentionBytes / 16}",
            ["file.delete.delay.ms"] = "1000",
        });
        await using var producers = new SoakProducers(node.Address);
        await using var first = new SoakConsumer(client, "current-1");
        await using var second = new SoakConsumer(client, "current-2");
        await using var slow = new SoakConsumer(client, "slow", maxRate: rate * 0.9);
        await using var slower = new SoakConsumer(client, "slower", maxRate: rate * 0.25);
        await new Soak(node, producers, [first, second, slow, slower], rate).CompareAsync(minutes);
    }

    private async Task CompareAsync(double minutes)
    {
        var lines = Math.Max(2, (int)Math.Ceiling(minutes));
        var interval = TimeSpan.FromMinutes(minutes / lines);
        Print("", column => column.Title);

        // The warm-up also fills the topic, so that retention deletes from the first line on.
        await MeasureBurstsAsync("warm-up");
        await MeasureSteadyAsync("warm-up", interval / 2);
        var burstsAtStart = await MeasureBurstsAsync("unthrottled");
        var steady = new List<Line>();
        for (var line = 1; line <= lines; line++)
        {
            steady.Add(await MeasureSteadyAsync($"minute {(interval * line).TotalMinutes:0.##}", interval));
        }

        var burstsAtEnd = await MeasureBurstsAsync("unthrottled");
        foreach (var consumer in consumers)
        {
            Console.WriteLine(await consumer.FinishAsync(producers.Sent));
        }

        Console.WriteLine("All records came once and in order, except those that retention had deleted.\nEnd ÷ start:");
        var compared = Math.Min(ComparedLines, lines / 2);
        Print("steady", column => $"{Median(steady[^compared..], column) / Median(steady[..compared], column):F2}");
        Print("unthrottled", column => $"{Median(burstsAtEnd, column) / Median(burstsAtStart, column):F2}");
    }

    private async Task<Line> MeasureSteadyAsync(string title, TimeSpan length)
    {
        var line = await MeasureAsync(() => producers.SendSteadilyAsync(rate, length));
        Print(title, column => $"{column.Of(line):0.##}");
        return line;
    }

    private async Task<List<Line>> MeasureBurstsAsync(string title)
    {
        var bursts = new List<Line>();
        while (bursts.Count < Bursts)
        {
            bursts.Add(await MeasureAsync(() => producers.SendUnthrottledAsync(BurstRecords)));
        }

        Print(title, column => $"{Median(bursts, column):0.##}");
        return bursts;
    }

    private async Task<Line> MeasureAsync(Func<Task<double[]>> send)
    {
        using var process = Process.GetProcessById(node.ProcessId);
        var nodeCpuBefore = process.TotalProcessorTime;
        var ownCpuBefore = Environment.CpuUsage.TotalTime;
        var sentBefore = producers.Sent;
        var began = Stopwatch.GetTimestamp();
        var latencies = await send();
        await Task.WhenAll(consumers.Select(consumer => consumer.CheckAsync(producers.Sent)));
        var elapsed = Stopwatch.GetElapsedTime(began);
        process.Refresh();
        var nodeCpu = process.TotalProcessorTime - nodeCpuBefore;
        var records = producers.Sent - sentBefore;
        Array.Sort(latencies);
        return new Line(
            Math.Round(records / elapsed.TotalSeconds),
            latencies[(int)(latencies.Length * 0.99)],
            nodeCpu.TotalMicroseconds / records,
            process.WorkingSet64,
            process.HandleCount,
            new DirectoryInfo(node.Data)
                .EnumerateFiles("*", SearchOption.AllDirectories)
                .Where(file => file.Exists)
                .Sum(file => file.Length),
            (nodeCpu + Environment.CpuUsage.TotalTime - ownCpuBefore) / elapsed);
    }

    private static double Median(List<Line> lines, Column column) =>
        lines.Select(column.Of).Order().ElementAt(lines.Count / 2);

    private static void Print(string title, Func<Column, string> cell) =>
        Console.WriteLine($"{title,-12}{string.Concat(Columns.Select(column => $"{cell(column),15}"))}");
}
