using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Milena.Client;
using Milena.Streams;
using Milena.Streams.Disk;

namespace Milena.Bench.Streams;

/// <summary>Runs one topology on the topics that <see cref="Comparison"/> has filled. <c>StreamsLoad.java</c> does the same with Kafka Streams.</summary>
internal static class Load
{
    private static readonly Dictionary<string, Action<StreamsBuilder, Action>> Topologies = new()
    {
        ["filter"] = (builder, count) => builder.Stream<string, string>("load").Peek((_, _) => count()).Filter((_, value) => value.StartsWith("RED", StringComparison.Ordinal)).To("load-out"),
        ["count"] = (builder, count) => builder.Stream<string, string>("load").Peek((_, _) => count()).GroupByKey().Count("counts"),
        ["sum"] = (builder, count) => builder.Stream<string, string>("load").Peek((_, _) => count()).GroupByKey().WindowedBy(TimeWindows.Tumbling(TimeSpan.FromMinutes(1)))
            .Aggregate(() => 0L, (_, value, sum) => sum + long.Parse(value.AsSpan(4, 4), NumberStyles.None, CultureInfo.InvariantCulture), "sums"),
        ["last"] = (builder, count) => builder.Stream<string, string>("load").Peek((_, _) => count()).GroupByKey().Reduce((_, value) => value, "last"),
        ["restore"] = (builder, _) => builder.Stream<string, string>("load").GroupByKey().Reduce((_, value) => value, "last"),
        ["copy"] = (builder, count) => builder.Stream<byte[], byte[]>("load").Peek((_, _) => count()).Process(() => new Origins()).Repartition(name: "copied").To("load-out"),
        ["totals"] = (builder, count) => builder.Stream<string, string>("load").Peek((_, _) => count()).GroupBy((key, _) => key[..5]).Count("totals").ToStream().To("load-out"),
        ["join"] = (builder, count) => builder.Stream<string, string>("load").Join(builder.Table<string, string>("load-table"), (value, other) => value[..8] + other).Peek((_, _) => count()).To("load-out"),
    };

    public static async Task<int> RunAsync(string address, string application, string topology, int records, string? folder, bool isOnce)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            done.TrySetResult();
        });
        using var process = Process.GetCurrentProcess();
        var (count, start, cpu) = (0, 0L, TimeSpan.Zero);
        var builder = new StreamsBuilder();
        Topologies[topology](builder, () =>
        {
            if (count++ == 0)
            {
                (start, cpu) = (Stopwatch.GetTimestamp(), process.TotalProcessorTime);
            }

            if (count == records)
            {
                done.TrySetResult();
            }
        });
        await using var client = MilenaClient.Connect(address);
        var options = records > 0 ? new StreamsOptions() : new StreamsOptions
        {
            // Others are to notice soon that it was killed.
            CommitInterval = TimeSpan.FromSeconds(1),
            PurgeInterval = TimeSpan.FromSeconds(1),
            StandbyCopies = 1,
            Consumer = new ConsumerOptions { SessionTimeout = TimeSpan.FromSeconds(6), HeartbeatInterval = TimeSpan.FromSeconds(1) },
        };
        if (isOnce)
        {
            // The interval that belongs to it, and not that of the above.
            options = new StreamsOptions { ExactlyOnce = true, PurgeInterval = options.PurgeInterval, StandbyCopies = options.StandbyCopies, Consumer = options.Consumer };
        }

        if (folder is not null)
        {
            options = options with { Disk = new RocksDisk(folder), StateMemoryBytes = 1 << 20 };
        }

        await using (var app = builder.Start(client, application, options))
        {
            if (topology == "restore")
            {
                (start, cpu) = (Stopwatch.GetTimestamp(), process.TotalProcessorTime);
                await app.WhenRunningAsync();
                done.SetResult();
            }

            await await Task.WhenAny(done.Task, app.Completion);
        }

        process.Refresh();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{Stopwatch.GetElapsedTime(start).TotalSeconds:0.00} {(process.TotalProcessorTime - cpu).TotalSeconds:0.00} {process.PeakWorkingSet64 >> 20}"));
        return 0;
    }
}
