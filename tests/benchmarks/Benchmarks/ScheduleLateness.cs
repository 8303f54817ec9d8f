using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Benchmarks;

/// <summary>
/// Measures a node's memory as pending scheduled records accumulate. Then measures how long after their due time new
/// scheduled records reach a read-committed consumer.
/// </summary>
internal sealed class ScheduleLateness(MilenaClient client, Consumer<string, string> consumer, int partitions)
{
    public const string Name = "schedules";

    private const string Target = "reminders";
    private const string Topic = "reminders-later";
    private const int Steps = 5;
    private const int WarmUpSeconds = 5;
    private const int ValueLength = 100;

    private readonly Random _random = new(1);

    private static double NowMs => (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).TotalMilliseconds;

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new Dictionary<string, int>
        {
            ["--waiting"] = 1_000_000,
            ["--rate"] = 1000,
            ["--seconds"] = 20,
            ["--partitions"] = 1,
        };
        foreach (var pair in arguments.Chunk(2))
        {
            if (!options.ContainsKey(pair[0])
                || !int.TryParse(pair[^1], CultureInfo.InvariantCulture, out var value)
                || value <= 0)
            {
                Console.Error.WriteLine(
                    "Usage: Benchmarks schedules [--waiting N] [--rate N] [--seconds N] [--partitions N], with numbers above 0");
                return 2;
            }

            options[pair[0]] = value;
        }

        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);
        await using var client = MilenaClient.Connect(node.Address);
        var partitions = options["--partitions"];
        await client.Admin.CreateTopicAsync(Target, partitions);
        await client.Admin.CreateTopicAsync(
            Topic,
            partitions,
            configs: new Dictionary<string, string>
            {
                ["cleanup.policy"] = "compact",
                ["milena.schedule.target"] = Target,
            });
        await using var consumer = client.CreateConsumer<string, string>(
            [Target], group: null, new ConsumerOptions { ReadCommitted = true });
        var run = new ScheduleLateness(client, consumer, partitions);
        await run.MeasureAsync(options["--rate"], WarmUpSeconds);
        Console.WriteLine($"{"waiting",10} {"RSS MiB",8} {"added/s",8}\n{0,10} {node.MemoryBytes >> 20,8}");
        var step = Math.Max(1, options["--waiting"] / Steps);
        for (var done = 1; done <= Steps; done++)
        {
            var began = Stopwatch.GetTimestamp();
            await run.AddWaitingAsync(step);
            Console.WriteLine(
                $"{done * step,10} {node.MemoryBytes >> 20,8} {step / Stopwatch.GetElapsedTime(began).TotalSeconds,8:F0}");
        }

        var latenessMs = await run.MeasureAsync(options["--rate"], options["--seconds"]);
        Console.WriteLine(
            $"Lateness of {latenessMs.Length} records in ms: least {latenessMs[0]:F1}, p50 {latenessMs[latenessMs.Length / 2]:F1}, "
                + $"p99 {latenessMs[(int)(latenessMs.Length * 0.99)]:F1} (target: under 100), most {latenessMs[^1]:F1}");

        node.Stop();
        node.Start([.. NodeProcess.SmallCoordinators]);
        var started = Stopwatch.GetTimestamp();
        using var process = Process.GetProcessById(node.ProcessId);
        var cpuAtStart = process.TotalProcessorTime;
        await run.AddWaitingAsync(0);
        var resumed = Stopwatch.GetElapsedTime(started);
        process.Refresh();
        Console.WriteLine($"After a restart, deliveries resume in {resumed.TotalSeconds:F1} s, "
            + $"with {(process.TotalProcessorTime - cpuAtStart).TotalSeconds:F1} s of CPU time; RSS {node.MemoryBytes >> 20} MiB.");
        return latenessMs[0] >= 0 ? 0 : 1;
    }

    /// <summary>
    /// Adds schedules with random keys that are due within the next month, and waits until the scheduler has read them.
    /// </summary>
    private async Task AddWaitingAsync(int count)
    {
        for (var added = 0; added < count; added++)
        {
            await PostAsync(NewKey(), (long)NowMs + _random.NextInt64(86_400_000, 30 * 86_400_000L));
        }

        // Append an immediately due record to each partition. Its delivery shows that the scheduler has caught up.
        for (var partition = 0; partition < partitions; partition++)
        {
            var key = Enumerable.Range(0, int.MaxValue).Select(_ => NewKey())
                .First(name => Murmur2Hash.PartitionOf(Encoding.ASCII.GetBytes(name), partitions) == partition);
            await PostAsync(key, (long)NowMs);
        }

        await client.Producer.FlushAsync();
        await ReceiveAsync(partitions);
    }

    /// <summary>Schedules records at a steady rate, each for a second later.</summary>
    /// <returns>The milliseconds from each due time until the consumer had the record, in ascending order.</returns>
    private async Task<double[]> MeasureAsync(int rate, int seconds)
    {
        var receiving = Task.Run(() => ReceiveAsync(rate * seconds));
        var beganMs = NowMs;
        for (var sent = 0; sent < rate * seconds; sent++)
        {
            var sendMs = beganMs + (sent * 1000.0 / rate);
            await Task.Delay(Math.Max(0, (int)(sendMs - NowMs)));
            await PostAsync(NewKey(), (long)sendMs + 1000);
        }

        await client.Producer.FlushAsync();
        return [.. (await receiving).Order()];
    }

    private async Task<double[]> ReceiveAsync(int count)
    {
        var latenessMs = new double[count];
        using var timeout = new CancellationTokenSource();
        for (var index = 0; index < count; index++)
        {
            timeout.CancelAfter(Wait.Timeout);
            var record = await consumer.NextAsync(timeout.Token);
            latenessMs[index] = NowMs - long.Parse(record.Value!, CultureInfo.InvariantCulture);
        }

        return latenessMs;
    }

    private string NewKey() => _random.GetHexString(32);

    /// <summary>Schedules a record. Its value repeats the due time, so the consumer can compute the lateness.</summary>
    private ValueTask PostAsync(string key, long dueMs)
    {
        var due = dueMs.ToString(CultureInfo.InvariantCulture);
        return client.PostAsync(
            Topic, key, due.PadRight(ValueLength), [new("milena.deliver.at", Encoding.ASCII.GetBytes(due))]);
    }
}
