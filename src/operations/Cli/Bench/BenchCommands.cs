using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Cli.Bench;

/// <summary><c>milena bench</c>: measures throughput and latency. Prints the same lines as Kafka's tools, because scripts parse them.</summary>
internal static class BenchCommands
{
    private const double Megabyte = 1 << 20;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    public static Command Create() => new("bench") { Produce(), Consume(), EndToEnd() };

    private static ClusterCommand Produce()
    {
        var topic = Options.Topic();
        var records = Records(1_000_000);
        var size = Size();
        var settings = ClientSettings();
        var rate = new Option<double?>("--rate") { HelpName = "N", Description = "records a second  (default: as many as possible)" };
        return new ClusterCommand("produce", "send records, and tell how many a second and how long each took", async session =>
        {
            var name = session.Get(topic);
            var total = Positive(session, records);
            var values = Payloads.Make(Positive(session, size));
            await session.Admin.DescribeTopicAsync(name).ConfigureAwait(false);
            await using var producer = session.Client.CreateProducer(session.Settings.With(Options.Assignments(session.Get(settings)!)).Producer);
            // Send one record before measuring, so that the producer already knows the leaders.
            await producer.SendAsync(name, null, values[0], cancellation: session.Stopped).ConfigureAwait(false);
            var latencies = new Latencies(total);
            var run = new ProduceRun(producer, name, values, latencies);
            var sending = run.RunAsync(total, session.Get(rate), session.Stopped);
            while (!session.Output.IsJson && await Task.WhenAny(sending, Task.Delay(ReportInterval)).ConfigureAwait(false) != sending)
            {
                // The progress line of kafka-producer-perf-test, which Kafka's system tests take apart by position like the last line.
                var window = latencies.NextWindow();
                session.Terminal.Output.WriteLine(Format(
                    $"{window.Records} records sent, {window.RecordsPerSecond:0.0} records/sec ({window.RecordsPerSecond * values[0].Length / Megabyte:0.00} MB/sec), {window.AverageMs:0.0} ms avg latency, {window.MaxMs:0.0} ms max latency."));
            }

            await sending.ConfigureAwait(false);
            var sent = latencies.Total();
            var at = latencies.Percentiles(0.5, 0.95, 0.99, 0.999);

            // Scripts that read kafka-producer-perf-test, such as those of Kafka's system tests, take this line apart by position.
            session.Output.Done(
                Format($"{sent.Records} records sent, {sent.RecordsPerSecond:0.000000} records/sec ({sent.RecordsPerSecond * values[0].Length / Megabyte:0.00} MB/sec), {sent.AverageMs:0.00} ms avg latency, {sent.MaxMs:0.00} ms max latency, {at[0]:0} ms 50th, {at[1]:0} ms 95th, {at[2]:0} ms 99th, {at[3]:0} ms 99.9th."),
                ("records", sent.Records),
                ("seconds", sent.Elapsed.TotalSeconds),
                ("records per second", sent.RecordsPerSecond),
                ("megabytes per second", sent.RecordsPerSecond * values[0].Length / Megabyte),
                ("average ms", sent.AverageMs),
                ("max ms", sent.MaxMs),
                ("p50 ms", at[0]),
                ("p95 ms", at[1]),
                ("p99 ms", at[2]),
                ("p999 ms", at[3]));
        }, "Prints what kafka-producer-perf-test prints.") { topic, records, size, rate, settings };
    }

    private static ClusterCommand Consume()
    {
        var topic = Options.Topic();
        var records = new Option<long?>("--records", "-n")
        {
            HelpName = "N",
            Description = "how many to read  (default: all that the topic has)"
        };
        var settings = ClientSettings();
        return new ClusterCommand("consume", "read a topic from its beginning, and tell how many records a second come", async session =>
        {
            var name = session.Get(topic);
            var first = await session.Admin.ListOffsetsAsync(name, OffsetSpec.Earliest).ConfigureAwait(false);
            var ends = (await session.Admin.ListOffsetsAsync(name, OffsetSpec.Latest).ConfigureAwait(false))
                .Where(end => end.Value.Offset > first[end.Key].Offset)
                .ToDictionary(end => new TopicPartition(name, end.Key), end => end.Value.Offset!.Value);
            await using var consumer = session.Client.CreateConsumer<byte[], byte[]>(
                options: session.Settings.With(Options.Assignments(session.Get(settings)!)).Consumer);
            consumer.Assign(ends.Keys.ToDictionary(partition => partition, partition => first[partition.Partition].Offset ?? 0));
            var begun = DateTimeOffset.Now;
            var start = Stopwatch.GetTimestamp();
            var wanted = session.Get(records) ?? long.MaxValue;
            var read = 0L;
            var bytes = 0L;
            var connected = TimeSpan.Zero;
            using var progress = session.Progress("Reading", Math.Min(wanted, ends.Sum(end => end.Value - (first[end.Key.Partition].Offset ?? 0))));
            while (read < wanted && ends.Count > 0)
            {
                foreach (var record in await consumer.NextBatchAsync(session.Stopped).ConfigureAwait(false))
                {
                    read++;
                    bytes += (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
                }

                connected = connected == TimeSpan.Zero ? Stopwatch.GetElapsedTime(start) : connected;
                progress.Report(read);
                foreach (var partition in ends.Keys.Where(partition => consumer.Position(partition) >= ends[partition]).ToList())
                {
                    ends.Remove(partition);
                }
            }

            progress.Dispose();
            var elapsed = Stopwatch.GetElapsedTime(start);
            var megabytes = bytes / Megabyte;
            var fetching = elapsed - connected;
            if (!session.Output.IsJson)
            {
                session.Terminal.Output.WriteLine(
                    "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, "
                        + "fetch.MB.sec, fetch.nMsg.sec");
            }

            session.Output.Done(
                Format($"{begun:yyyy-MM-dd HH:mm:ss:fff}, {begun + elapsed:yyyy-MM-dd HH:mm:ss:fff}, {megabytes:0.0000}, {megabytes / elapsed.TotalSeconds:0.0000}, {read}, {read / elapsed.TotalSeconds:0.0000}, {connected.TotalMilliseconds:0}, {fetching.TotalMilliseconds:0}, {megabytes / fetching.TotalSeconds:0.0000}, {read / fetching.TotalSeconds:0.0000}"),
                ("records", read),
                ("seconds", elapsed.TotalSeconds),
                ("records per second", read / elapsed.TotalSeconds),
                ("megabytes per second", megabytes / elapsed.TotalSeconds),
                ("first record after ms", connected.TotalMilliseconds));
        }, "Prints what kafka-consumer-perf-test prints; its time of rebalancing is the time until the first records here.")
        { topic, records, settings };
    }

    private static ClusterCommand EndToEnd()
    {
        var topic = Options.Topic();
        var records = Records(1_000);
        var size = Size();
        var settings = ClientSettings();
        return new ClusterCommand("end-to-end", "tell how long a record takes from a producer to a consumer", async session =>
        {
            var name = session.Get(topic);
            var total = Positive(session, records);
            var values = Payloads.Make(Positive(session, size));
            var chosen = session.Settings.With(Options.Assignments(session.Get(settings)!));
            var ends = await session.Admin.ListOffsetsAsync(name, OffsetSpec.Latest).ConfigureAwait(false);
            await using var producer = session.Client.CreateProducer(chosen.Producer with { Linger = TimeSpan.Zero });
            await using var consumer = session.Client.CreateConsumer<byte[], byte[]>(options: chosen.Consumer);
            consumer.Assign(ends.ToDictionary(end => new TopicPartition(name, end.Key), end => end.Value.Offset ?? 0));
            await SendAndReadAsync(producer, consumer, name, values[0], session.Stopped).ConfigureAwait(false);
            var latencies = new Latencies(total);
            using var progress = session.Progress("Measuring", total);
            for (long i = 0; i < total; i++)
            {
                var begun = Stopwatch.GetTimestamp();
                await SendAndReadAsync(producer, consumer, name, values[i % values.Length], session.Stopped).ConfigureAwait(false);
                latencies.Add(begun);
                progress.Report(i + 1);
            }

            progress.Dispose();
            var sum = latencies.Total();
            var at = latencies.Percentiles(0.5, 0.99, 0.999);
            if (!session.Output.IsJson)
            {
                session.Terminal.Output.WriteLine(Format($"Avg latency: {sum.AverageMs:0.0000} ms"));
            }

            session.Output.Done(
                Format($"Percentiles: 50th = {Math.Floor(at[0])}, 99th = {Math.Floor(at[1])}, 99.9th = {Math.Floor(at[2])}"),
                ("records", sum.Records),
                ("average ms", sum.AverageMs),
                ("max ms", sum.MaxMs),
                ("p50 ms", at[0]),
                ("p99 ms", at[1]),
                ("p999 ms", at[2]));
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
                $"Another producer writes to '{topic}', and would be measured too. Take a topic of its own for this.", ExitCodes.Failure);
        }
    }

    private static Option<long> Records(long otherwise) =>
        new("--records", "-n") { HelpName = "N", Description = $"how many to send  (default: {otherwise})", DefaultValueFactory = _ => otherwise };

    private static Option<int> Size() =>
        new("--size") { HelpName = "BYTES", Description = "of a record's value  (default: 1024)", DefaultValueFactory = _ => 1024 };

    private static Option<string[]> ClientSettings() =>
        Options.Set("a setting of the client, such as acks=1 or compression.type=zstd; may be repeated");

    private static T Positive<T>(Session session, Option<T> option)
        where T : struct, IComparable<T>
    {
        var value = session.Get(option);
        if (value.CompareTo(default) <= 0)
        {
            throw new CommandException($"{option.Name} is more than 0, not {value}.");
        }

        return value;
    }

    private static string Format(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
