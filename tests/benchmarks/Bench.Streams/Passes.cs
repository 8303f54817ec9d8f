using System.Globalization;
using Milena.Client;
using Milena.Streams;
using Milena.Streams.Disk;

namespace Milena.Bench.Streams;

/// <summary>
/// Runs a new application for each line of the standard input. <c>Passes.java</c> does the same with Kafka Streams.
/// </summary>
/// <remarks>
/// A line has the broker's address, the application's id, the input topic, the number of input records, and the folder
/// for state. The response is three lines: "begun", "done", and after the application has closed, "closed" with a
/// checksum of a restored store and the allocated bytes.
/// </remarks>
internal static class Passes
{
    /// <summary>The distance between the keys of a restored store that go into its checksum.</summary>
    private const int SampleEvery = 997;

    public static async Task<int> RunAsync(string topology, int stateMegabytes, bool isExactlyOnce)
    {
        while (Console.ReadLine()?.Split(' ', 5) is [var address, var application, var input, var count, var folder])
        {
            var records = int.Parse(count, null);
            var seen = 0;
            var checksum = 0L;
            var allocated = GC.GetTotalAllocatedBytes();
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var builder = Build(topology, input, $"{application}-out", (_, _) =>
            {
                seen++;
                if (seen == 1)
                {
                    Console.WriteLine("begun");
                }

                if (seen == records)
                {
                    done.SetResult();
                }
            });
            var options = new StreamsOptions
            {
                ExactlyOnce = isExactlyOnce,
                EmitsEagerly = false,
                // Kafka Streams has 10 MiB for all its stores together.
                CacheBytes = (10 << 20) / Topics.Partitions,
                Disk = stateMegabytes > 0 ? new RocksDisk(folder) : null,
                StateMemoryBytes = (long)stateMegabytes << 20,
            };
            if (topology == "restore")
            {
                Console.WriteLine("begun");
            }

            await using (var client = MilenaClient.Connect(address))
            await using (var app = builder.Start(client, application, options))
            {
                await await Task.WhenAny(topology == "restore" ? app.WhenRunningAsync() : done.Task, app.Completion);
                Console.WriteLine("done");
                allocated = GC.GetTotalAllocatedBytes() - allocated;
                for (var key = 0; topology == "restore" && key < records; key += SampleEvery)
                {
                    checksum += app.KeyValueStore<string, long>("counts").TryGet($"key-{key}", out var value)
                        ? value
                        : -1;
                }
            }

            Console.WriteLine($"closed {checksum} {allocated}");
        }

        return 0;
    }

    private static StreamsBuilder Build(string topology, string input, string output, Action<string, string> onRecord)
    {
        var builder = new StreamsBuilder();
        var records = builder.Stream<string, string>(input).Peek(onRecord);
        KStream<string, string> CreateJoinInput() => builder.Stream<string, string>($"{input}-others").Peek(onRecord);
        static string Join(string value, string other) => string.Concat(value.AsSpan(0, 8), other.AsSpan(0, 8));
        switch (topology)
        {
            case "filter":
                records.Filter((_, value) => value.StartsWith("RED", StringComparison.Ordinal)).To(output);
                break;
            case "table-join":
                records.Join(CreateJoinInput().ToTable("table"), Join).To(output);
                break;
            case "stream-join":
                records.Join(CreateJoinInput(), Join, JoinWindows.Of(TimeSpan.FromSeconds(1))).To(output);
                break;
            case "count" or "restore":
                records.GroupByKey().Count("counts").ToStream().To(output);
                break;
            case "window":
                records.GroupByKey().WindowedBy(TimeWindows.Tumbling(TimeSpan.FromSeconds(10)))
                    .Aggregate(
                        () => 0L,
                        (_, value, sum) => sum + long.Parse(value.AsSpan(4, 4), CultureInfo.InvariantCulture),
                        "sums")
                    .ToStream((window, _) => $"{window.Key}@{window.Window.Start.ToUnixTimeMilliseconds()}").To(output);
                break;
            default:
                throw new ArgumentException($"There is no topology '{topology}'.", nameof(topology));
        }

        return builder;
    }
}
