using System.Runtime.InteropServices;
using Milena.Client;
using Milena.Streams;
using Milena.Streams.Disk;

namespace Milena.Bench.Streams;

/// <summary>An application that tests start as a process, in order to stop or kill it.</summary>
internal static class Load
{
    private static readonly Dictionary<string, Action<StreamsBuilder>> Topologies = new()
    {
        ["filter"] = builder =>
            builder.Stream<string, string>("load")
                .Filter((_, value) => value.StartsWith("RED", StringComparison.Ordinal))
                .To("load-out"),
        ["count"] = builder => builder.Stream<string, string>("load").GroupByKey().Count("counts"),
        ["copy"] = builder => builder.Stream<byte[], byte[]>("load")
            .Process(() => new Origins())
            .Repartition(name: "copied")
            .To("load-out"),
        ["totals"] = builder => builder.Stream<string, string>("load")
            .GroupBy((key, _) => key[..5])
            .Count("totals")
            .ToStream()
            .To("load-out"),
        ["join"] = builder => builder.Stream<string, string>("load")
            .Join(builder.Table<string, string>("load-table"), (value, other) => value[..8] + other).To("load-out"),
    };

    public static async Task<int> RunAsync(
        string address, string application, string topology, string? folder, bool isExactlyOnce)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            done.TrySetResult();
        });
        var builder = new StreamsBuilder();
        Topologies[topology](builder);
        await using var client = MilenaClient.Connect(address);
        var commitInterval = TimeSpan.FromMilliseconds(isExactlyOnce ? 100 : 1000);
        var options = new StreamsOptions
        {
            ExactlyOnce = isExactlyOnce,
            CommitInterval = commitInterval,
            PurgeInterval = TimeSpan.FromSeconds(1),
            StandbyReplicas = 1,
            // The other instances must notice soon that this one was killed.
            Consumer = new ConsumerOptions
            {
                SessionTimeout = TimeSpan.FromSeconds(6),
                HeartbeatInterval = TimeSpan.FromSeconds(1),
            },
            Disk = folder is null ? null : new RocksDisk(folder),
            StateMemoryBytes = 1 << 20,
        };
        await using var app = builder.Start(client, application, options);
        await await Task.WhenAny(done.Task, app.Completion);
        return 0;
    }
}
