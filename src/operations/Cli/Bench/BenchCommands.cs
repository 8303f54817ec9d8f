using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Cli.Bench;

/// <summary>
/// <c>milena bench</c>: measures throughput and latency. Prints the same lines as Kafka's tools, because scripts parse
/// them.
/// </summary>
internal static class BenchCommands
{
    private const double Megabyte = 1 << 20;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    public static Command Create() =>
        new("bench") { CreateProduceCommand(), CreateConsumeCommand(), CreateEndToEndCommand() };

    private static ClusterCommand CreateProduceCommand()
    {
        var topic = Options.Topic();
        var records = CreateRecordsOption(1_000_000);
        var size = CreateSizeOption();
        var settings = CreateSettingsOption();
        var rate = new Option<double?>("--rate")
        {
            HelpName = "N",
            Description = "records a second  (default: as many as possible)",
        };
        return new ClusterCommand(
            "produce", "send records, and tell how many a second and how long each took", async session =>
            {
                var name = session.Get(topic);
                var total = GetPositiveValue(session, records);
                var values = Payloads.Make(GetPositiveValue(session, size));
                await session.Admin.DescribeTopicAsync(name).ConfigureAwait(false);
                await using var producer = session.Client.CreateProducer(
                    session.Settings.With(Options.ParseAssignments(session.Get(settings)!)).Producer);
                // Send one record before measuring, so that the producer already knows the leaders.
                await producer.SendAsync(name, null, values[0], cancellation: session.Stopped).ConfigureAwait(false);
                var latencies = new Latencies();
                var run = new ProduceRun(producer, name, values, latencies);
                var sending = run.RunAsync(total, session.Get(rate), session.Stopped);
                if (!session.Output.IsJson)
                {
                    while (await Task.WhenAny(sending, Task.Delay(ReportInterval)).ConfigureAwait(false) != sending)
                    {
                        PrintProduceProgress(session, latencies.NextWindow(), values[0].Length);
                    }
                }

                await sending.ConfigureAwait(false);
                PrintProduceResult(session, latencies, values[0].Length);
            }, "Prints what kafka-producer-perf-test prints.") { topic, records, size, rate, settings };
    }

    /// <summary>The progress line of kafka-producer-perf-test, which Kafka's system tests parse by position.</summary>
    private static void PrintProduceProgress(Session session, Latencies.Summary window, int valueBytes)
    {
        var megabytesPerSecond = window.RecordsPerSecond * valueBytes / Megabyte;
        session.Terminal.Output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{window.Records} records sent, {window.RecordsPerSecond:0.0} records/sec "
                + $"({megabytesPerSecond:0.00} MB/sec), "
                + $"{window.AverageMs:0.0} ms avg latency, {window.MaxMs:0.0} ms max latency."));
    }

    /// <summary>The last line of kafka-producer-perf-test, which scripts parse by position.</summary>
    private static void PrintProduceResult(Session session, Latencies latencies, int valueBytes)
    {
        var sent = latencies.Total();
        var percentiles = latencies.Percentiles(50, 95, 99, 99.9);
        var megabytesPerSecond = sent.RecordsPerSecond * valueBytes / Megabyte;
        var line = string.Create(
            CultureInfo.InvariantCulture,
            $"{sent.Records} records sent, {sent.RecordsPerSecond:0.000000} records/sec "
                + $"({megabytesPerSecond:0.00} MB/sec), "
                + $"{sent.AverageMs:0.00} ms avg latency, {sent.MaxMs:0.00} ms max latency, "
                + $"{percentiles[0]:0} ms 50th, {percentiles[1]:0} ms 95th, "
                + $"{percentiles[2]:0} ms 99th, {percentiles[3]:0} ms 99.9th.");
        session.Output.WriteResult(
            line,
            ("records", sent.Records),
            ("seconds", sent.Elapsed.TotalSeconds),
            ("records per second", sent.RecordsPerSecond),
            ("megabytes per second", megabytesPerSecond),
            ("average ms", sent.AverageMs),
            ("max ms", sent.MaxMs),
            ("p50 ms", percentiles[0]),
            ("p95 ms", percentiles[1]),
            ("p99 ms", percentiles[2]),
            ("p999 ms", percentiles[3]));
    }

    private static ClusterCommand CreateConsumeCommand()
    {
        var topic = Options.Topic();
        var records = new Option<long?>("--records", "-n")
        {
            HelpName = "N",
            Description = "how many to read  (default: all that the topic has)"
        };
        var settings = CreateSettingsOption();
        return new ClusterCommand(
            "consume", "read a topic from its beginning, and tell how many records a second come", async session =>
            {
                var name = session.Get(topic);
                var startOffsets =
                    await session.Admin.ListOffsetsAsync(name, OffsetSpec.Earliest).ConfigureAwait(false);
                var endOffsets = (await session.Admin.ListOffsetsAsync(name, OffsetSpec.Latest).ConfigureAwait(false))
                    .Where(end => end.Value.Offset > startOffsets[end.Key].Offset)
                    .ToDictionary(end => new TopicPartition(name, end.Key), end => end.Value.Offset!.Value);
                await using var consumer = session.Client.CreateConsumer<byte[], byte[]>(
                    options: session.Settings.With(Options.ParseAssignments(session.Get(settings)!)).Consumer);
                consumer.Assign(
                    endOffsets.Keys.ToDictionary(
                        partition => partition, partition => startOffsets[partition.Partition].Offset ?? 0));
                var startTime = DateTimeOffset.Now;
                var start = Stopwatch.GetTimestamp();
                var maxRecords = session.Get(records) ?? long.MaxValue;
                var recordsRead = 0L;
                var bytes = 0L;
                var timeToFirstBatch = TimeSpan.Zero;
                var availableRecords = endOffsets.Sum(end => end.Value - (startOffsets[end.Key.Partition].Offset ?? 0));
                using var progress = session.Progress("Reading");
                while (recordsRead < maxRecords && endOffsets.Count > 0)
                {
                    foreach (var record in await consumer.NextBatchAsync(session.Stopped).ConfigureAwait(false))
                    {
                        recordsRead++;
                        bytes += (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
                    }

                    if (timeToFirstBatch == TimeSpan.Zero)
                    {
                        timeToFirstBatch = Stopwatch.GetElapsedTime(start);
                    }

                    progress.Report(recordsRead, Math.Min(maxRecords, availableRecords));
                    foreach (var partition in endOffsets.Keys.Where(
                        partition => consumer.Position(partition) >= endOffsets[partition]).ToList())
                    {
                        endOffsets.Remove(partition);
                    }
                }

                progress.Hide();
                var elapsed = Stopwatch.GetElapsedTime(start);
                var megabytes = bytes / Megabyte;
                var fetchTime = elapsed - timeToFirstBatch;
                if (!session.Output.IsJson)
                {
                    session.Terminal.Output.WriteLine(
                        "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, "
                            + "fetch.MB.sec, fetch.nMsg.sec");
                }

                var line = string.Create(
                    CultureInfo.InvariantCulture,
                    $"{startTime:yyyy-MM-dd HH:mm:ss:fff}, {startTime + elapsed:yyyy-MM-dd HH:mm:ss:fff}, "
                        + $"{megabytes:0.0000}, {megabytes / elapsed.TotalSeconds:0.0000}, "
                        + $"{recordsRead}, {recordsRead / elapsed.TotalSeconds:0.0000}, "
                        + $"{timeToFirstBatch.TotalMilliseconds:0}, {fetchTime.TotalMilliseconds:0}, "
                        + $"{megabytes / fetchTime.TotalSeconds:0.0000}, {recordsRead / fetchTime.TotalSeconds:0.0000}");
                session.Output.WriteResult(
                    line,
                    ("records", recordsRead),
                    ("seconds", elapsed.TotalSeconds),
                    ("records per second", recordsRead / elapsed.TotalSeconds),
                    ("megabytes per second", megabytes / elapsed.TotalSeconds),
                    ("first record after ms", timeToFirstBatch.TotalMilliseconds));
            }, "Prints what kafka-consumer-perf-test prints; its time of rebalancing is the time until the first records here.")
        { topic, records, settings };
    }

    private static ClusterCommand CreateEndToEndCommand()
    {
        var topic = Options.Topic();
        var records = CreateRecordsOption(1_000);
        var size = CreateSizeOption();
        var settings = CreateSettingsOption();
        return new ClusterCommand(
            "end-to-end", "tell how long a record takes from a producer to a consumer", async session =>
            {
                var name = session.Get(topic);
                var total = GetPositiveValue(session, records);
                var values = Payloads.Make(GetPositiveValue(session, size));
                var clientSettings = session.Settings.With(Options.ParseAssignments(session.Get(settings)!));
                var ends = await session.Admin.ListOffsetsAsync(name, OffsetSpec.Latest).ConfigureAwait(false);
                await using var producer = session.Client.CreateProducer(
                    clientSettings.Producer with { Linger = TimeSpan.Zero });
                await using var consumer = session.Client.CreateConsumer<byte[], byte[]>(
                    options: clientSettings.Consumer);
                consumer.Assign(
                    ends.ToDictionary(end => new TopicPartition(name, end.Key), end => end.Value.Offset ?? 0));
                await SendAndReadAsync(producer, consumer, name, values[0], session.Stopped).ConfigureAwait(false);
                var latencies = new Latencies();
                using var progress = session.Progress("Measuring");
                for (long i = 0; i < total; i++)
                {
                    var sentAt = Stopwatch.GetTimestamp();
                    await SendAndReadAsync(producer, consumer, name, values[i % values.Length], session.Stopped)
                        .ConfigureAwait(false);
                    latencies.Add(sentAt);
                    progress.Report(i + 1, total);
                }

                progress.Hide();
                var summary = latencies.Total();
                var percentiles = latencies.Percentiles(50, 99, 99.9);
                if (!session.Output.IsJson)
                {
                    session.Terminal.Output.WriteLine(FormatInvariant($"Avg latency: {summary.AverageMs:0.0000} ms"));
                }

                session.Output.WriteResult(
                    FormatInvariant(
                        $"Percentiles: 50th = {Math.Floor(percentiles[0])}, 99th = {Math.Floor(percentiles[1])}, 99.9th = {Math.Floor(percentiles[2])}"),
                    ("records", summary.Records),
                    ("average ms", summary.AverageMs),
                    ("max ms", summary.MaxMs),
                    ("p50 ms", percentiles[0]),
                    ("p99 ms", percentiles[1]),
                    ("p999 ms", percentiles[2]));
            }, "One record at a time. Prints what kafka-e2e-latency prints, with whole milliseconds; --output json has fractions. "
            + "No other producer may write to the topic meanwhile.")
        { topic, records, size, settings };
    }

    private static async Task SendAndReadAsync(
        Producer producer, Consumer<byte[], byte[]> consumer, string topic, byte[] value, CancellationToken stop)
    {
        var sent = await producer.SendAsync(topic, null, value, cancellation: stop).ConfigureAwait(false);
        var read = await consumer.NextAsync(stop).ConfigureAwait(false);
        if (read.Partition != sent.Partition || read.Offset != sent.Offset)
        {
            throw new CommandException(
                $"Another producer writes to '{topic}', and would be measured too. Take a topic of its own for this.",
                ExitCodes.Failure);
        }
    }

    private static Option<long> CreateRecordsOption(long defaultCount) =>
        new("--records", "-n")
        {
            HelpName = "N",
            Description = $"how many to send  (default: {defaultCount})",
            DefaultValueFactory = _ => defaultCount,
        };

    private static Option<int> CreateSizeOption() =>
        new("--size")
        {
            HelpName = "BYTES",
            Description = "of a record's value  (default: 1024)",
            DefaultValueFactory = _ => 1024,
        };

    private static Option<string[]> CreateSettingsOption() =>
        Options.Set("a setting of the client, such as linger.ms=0 or compression.type=zstd; may be repeated");

    private static T GetPositiveValue<T>(Session session, Option<T> option)
        where T : struct, IComparable<T>
    {
        var value = session.Get(option);
        if (value.CompareTo(default) <= 0)
        {
            throw new CommandException($"{option.Name} is more than 0, not {value}.");
        }

        return value;
    }

    private static string FormatInvariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
