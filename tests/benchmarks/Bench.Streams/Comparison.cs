using System.Diagnostics;
using System.Globalization;
using Milena.Client;

namespace Milena.Bench.Streams;

/// <summary>Runs each topology with Milena.Streams and Kafka Streams in turns, on the same topics of the same broker.</summary>
internal static class Comparison
{
    private const int Partitions = 4;
    private const int Turns = 3;

    /// <summary>The part of a value that topologies read.</summary>
    private const int ValueStartBytes = 8;

    private static readonly string[] All = ["filter", "count", "sum", "join", "restore"];

    /// <param name="libraries">The folder with Kafka's jars; null measures Milena.Streams alone.</param>
    /// <param name="topologies">None for all.</param>
    /// <param name="isOnce">Whether to measure each library also with exactly once.</param>
    /// <param name="valueBytes">Of each record.</param>
    public static async Task<int> RunAsync(string address, int records, string? libraries, string[] topologies, bool isOnce, int valueBytes)
    {
        await FillAsync(address, records, valueBytes);
        Console.WriteLine($"{records} records under {Math.Min(records, 1_000_000)} keys; medians of {Turns} turns; processor time from the first record to the end");
        Console.WriteLine("{0,-8}{1,-30}{2,12}{3,20}{4,8}", "topology", "library", "records/s", "records/CPU second", "MB");
        foreach (var topology in topologies.Length > 0 ? topologies : All)
        {
            var (results, left) = (new Dictionary<string, List<double[]>>(), new Dictionary<string, string>());
            for (var turn = 0; turn < Turns; turn++)
            {
                foreach (var once in isOnce ? new[] { "", " --exactly-once" } : [""])
                {
                    await RunAsync($"Milena.Streams{once}", Environment.ProcessPath!, ["run", address], once);
                    if (libraries is not null)
                    {
                        await RunAsync($"Kafka Streams{once}", "java", ["-Xmx2g", "-cp", Path.Combine(libraries, "*"), Path.Combine(AppContext.BaseDirectory, "StreamsLoad.java"), address], once);
                    }
                }
            }

            foreach (var (library, runs) in results)
            {
                double Median(int column) => runs.Select(run => run[column]).Order().ElementAt(runs.Count / 2);
                Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{topology,-8}{library,-30}{records / Median(0),12:0}{records / Median(1),20:0}{Median(2),8:0}"));
            }

            async Task RunAsync(string library, string program, string[] arguments, string once)
            {
                var application = $"load-{Guid.NewGuid():N}";
                if (topology == "restore" && !left.TryGetValue(library, out application!))
                {
                    // What is fetched in each turn is the state that an application of the same name has left.
                    left[library] = application = $"load-{Guid.NewGuid():N}";
                    await StartAsync(program, [.. arguments, application, "last", $"{records}"]);
                }

                if (!results.TryGetValue(library, out var runs))
                {
                    results[library] = runs = [];
                }

                runs.Add(await StartAsync(program, [.. arguments, application, topology, $"{records}", .. once.Split(' ', StringSplitOptions.RemoveEmptyEntries)]));
            }
        }

        return 0;
    }

    /// <returns>The seconds, the seconds of processor time, and the megabytes.</returns>
    private static async Task<double[]> StartAsync(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return [.. output.Trim().Split('\n')[^1].Split(' ').Select(number => double.Parse(number, CultureInfo.InvariantCulture))];
    }

    private static async Task FillAsync(string address, int records, int valueBytes)
    {
        await using var client = MilenaClient.Connect(address);
        var keys = Math.Min(records, 1_000_000);
        await client.Admin.DeleteTopicsAsync(["load", "load-table", "load-out"]);
        foreach (var topic in new[] { "load", "load-table", "load-out" })
        {
            await client.Admin.CreateTopicAsync(topic, Partitions);
        }

        var random = new Random(1);
        var start = DateTimeOffset.UtcNow.AddHours(-1);
        for (var i = 0; i < keys; i++)
        {
            await client.PostAsync("load-table", $"key-{i}", "table", timestamp: start);
        }

        var filling = new string('x', valueBytes - ValueStartBytes);
        for (var i = 0; i < records; i++)
        {
            await client.PostAsync("load", $"key-{random.Next(keys)}", $"{(i % 5 == 0 ? "RED" : "BLU")}:{i % 10_000:0000}{filling}", timestamp: start.AddMilliseconds(1 + (i / 100)));
        }

        await client.Producer.FlushAsync();
    }
}
