using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Faults.Mirrors;

/// <summary>
/// Has the same records copied by a new replica, by a mirror and by MirrorMaker 2, in turns. Then measures a mirror's
/// delay.
/// </summary>
internal sealed class MirrorSpeed(FaultsOptions options, Site source, Site own, Action<string> print)
{
    private const string ThroughputTopic = "data";
    private const string LatencyTopic = "calm";
    private const int Turns = 3;

    /// <summary>The part of each copy that is not measured: it pays for connections and for compilation.</summary>
    private const double WarmUpFraction = 0.25;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(20);

    private long _totalBytes;

    private IEnumerable<int> Partitions => Enumerable.Range(0, options.Partitions);

    public async Task<IReadOnlyList<string>> RunAsync()
    {
        await FillAsync();
        List<(Cost Replica, Cost Mirror, Cost Maker)> turns = [];
        for (var turn = 1; turn <= Turns; turn++)
        {
            turns.Add(
                (await MeasureReplicationAsync(), await MeasureMirrorAsync(), await MeasureMirrorMakerAsync(turn)));
            print($"replica: {turns[^1].Replica}; mirror: {turns[^1].Mirror}; MirrorMaker 2: {turns[^1].Maker}");
        }

        print(
            $"speed of the mirror / a replica: {Median(turn => turn.Mirror.MegabytesPerSecond / turn.Replica.MegabytesPerSecond):F2}");
        print(
            $"CPU of the mirror / MirrorMaker 2: {Median(turn => turn.Mirror.CpuPerGigabyte / turn.Maker.CpuPerGigabyte):F2}");
        var delays = await MeasureDelaysAsync();
        print(
            $"behind, of {delays.Count} records: median {delays[delays.Count / 2]:F3} s, p99 {delays[delays.Count * 99 / 100]:F3} s, "
                + $"at most {delays[^1]:F3} s");
        return [];

        double Median(Func<(Cost Replica, Cost Mirror, Cost Maker), double> ratio) =>
            turns.Select(ratio).Order().ElementAt(Turns / 2);
    }

    private async Task FillAsync()
    {
        var topic = new NewTopic(ThroughputTopic)
        {
            Replicas = [.. Partitions.Select(_ => new[] { 1 })],
            Configs = new Dictionary<string, string> { ["min.insync.replicas"] = "1", ["file.delete.delay.ms"] = "0" },
        };
        await source.Client.Admin.EnsureTopicsAsync([topic]);
        var random = new Random(options.Seed);
        var value = new byte[options.ValueBytes];
        for (var record = 0; record < options.Records; record++)
        {
            random.NextBytes(value);
            await source.Client.Producer.PostAsync(
                ThroughputTopic, null, value, partition: record % options.Partitions);
        }

        await source.Client.Producer.FlushAsync();
        _totalBytes = BytesOn(source, 1);
        print($"{options.Records} records, {_totalBytes / 1e6:F0} MB, are on one node of the source");
    }

    private async Task<Cost> MeasureReplicationAsync()
    {
        var measuring = MeasureAsync(
            () => Task.FromResult((double)BytesOn(source, 2) / _totalBytes), source.Nodes.Node(2).ProcessId);
        await PlaceAsync(1, 2);
        var cost = await measuring;
        await PlaceAsync(1);
        Wait.Until(() => BytesOn(source, 2) == 0, Site.Timeout, () => "the second replica is deleted");
        return cost;

        Task PlaceAsync(params int[] nodes) =>
            Task.WhenAll(
                Partitions.Select(
                    partition =>
                        source.Client.Admin.ReassignPartitionAsync(
                            new TopicPartition(ThroughputTopic, partition), nodes)));
    }

    private async Task<Cost> MeasureMirrorAsync()
    {
        var measuring = MeasureAsync(
            () => Task.FromResult((double)BytesOn(own, 1) / _totalBytes), own.Nodes.Node(1).ProcessId);
        await own.StartMirrorAsync(source, [ThroughputTopic], print);
        var cost = await measuring;
        own.Command(print, "stop", "--delete-topics", "--yes");
        Wait.Until(() => BytesOn(own, 1) == 0, Site.Timeout, () => "the mirrored topic is deleted");
        return cost;
    }

    /// <summary>
    /// Measures MirrorMaker 2 with its defaults and the JVM options of Kafka's scripts. Heartbeats and checkpoints are
    /// disabled.
    /// </summary>
    private async Task<Cost> MeasureMirrorMakerAsync(int turn)
    {
        var alias = $"turn{turn}";
        var file = Path.Combine(own.Nodes.Node(1).Data, "mm2.properties");
        var copy = $"{alias}.{ThroughputTopic}";
        string[] settingPrefixes =
            [
                "", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.",
                "status.storage.", "config.storage.",
            ];
        await File.WriteAllLinesAsync(file,
        [
            $"clusters={alias},own",
            $"{alias}.bootstrap.servers={source.Bootstrap}",
            $"own.bootstrap.servers={own.Bootstrap}",
            $"{alias}->own.enabled=true",
            $"{alias}->own.topics={ThroughputTopic}",
            "emit.heartbeats.enabled=false",
            "emit.checkpoints.enabled=false",
            "sync.topic.acls.enabled=false",
            "offset-syncs.topic.location=target",
            .. settingPrefixes.Select(topic => $"{topic}replication.factor=1"),
        ]);
        await own.Client.Admin.CreateTopicAsync(copy, options.Partitions);
        Cost cost;
        using (var maker =
            new JavaProgram("-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "org.apache.kafka.connect.mirror.MirrorMaker", file))
        {
            var log = Task.Run(() => maker.Lines().Count());
            cost = await MeasureAsync(PartAsync, own.Nodes.Node(1).ProcessId, maker.Id);
            maker.Kill();
            await log;

            async Task<double> PartAsync()
            {
                maker.ThrowIfEnded();
                // Poll infrequently, because the node's CPU time counts toward MirrorMaker's cost.
                await Task.Delay(TimeSpan.FromMilliseconds(100));
                return (double)(await own.OffsetsAsync(copy, OffsetSpec.Latest)).Sum() / options.Records;
            }
        }

        await own.Client.Admin.DeleteTopicAsync(copy);
        return cost;
    }

    /// <param name="part">How much of the records is copied by now, from 0 to 1.</param>
    /// <param name="processes">
    /// Those that copy and store the records. The source's leader sends the same bytes to all, and is left out.
    /// </param>
    private Task<Cost> MeasureAsync(Func<Task<double>> part, params int[] processes) => Task.Run(async () =>
    {
        var clock = Stopwatch.StartNew();
        var from = await WaitForProgressAsync(WarmUpFraction);
        var to = await WaitForProgressAsync(1);
        var bytes = (to.Part - from.Part) * _totalBytes;
        if (bytes > 0)
        {
            return new Cost(bytes / 1e6 / (to.Time - from.Time).TotalSeconds, (to.Cpu - from.Cpu) / (bytes / 1e9));
        }

        throw new FaultsException("The records were copied too fast to measure it. Give more --records.");

        async Task<(double Part, TimeSpan Time, double Cpu)> WaitForProgressAsync(double goal)
        {
            var reached = await part();
            while (reached < goal)
            {
                if (clock.Elapsed > Timeout)
                {
                    throw new TimeoutException($"Not within {Timeout}: all records are copied; {reached:P0} are.");
                }

                await Task.Delay(TimeSpan.FromMilliseconds(10));
                reached = await part();
            }

            return (reached, clock.Elapsed, processes.Sum(CpuSecondsOf));
        }
    });

    /// <returns>
    /// For each record, the seconds from its sending to the source until a consumer of the mirror has it; ascending.
    /// </returns>
    private async Task<List<double>> MeasureDelaysAsync()
    {
        const int ticksPerSecond = 50;
        const int warmUpSeconds = 3;
        await source.Client.Admin.CreateTopicAsync(LatencyTopic, options.Partitions);
        await own.StartMirrorAsync(source, [LatencyTopic], print);
        await using var consumer = own.Client.CreateConsumer<byte[], byte[]>([LatencyTopic], group: null);
        var ticks = (options.Seconds + warmUpSeconds) * ticksPerSecond;
        var recordsPerTick = Math.Max(1, options.Rate / ticksPerSecond);
        var writing = Task.Run(async () =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / ticksPerSecond));
            for (var record = 0; record < ticks * recordsPerTick; record++)
            {
                var isFirstOfTick = record % recordsPerTick == 0;
                if (isFirstOfTick && !await timer.WaitForNextTickAsync())
                {
                    break;
                }

                var sent = BitConverter.GetBytes(
                    record < warmUpSeconds * ticksPerSecond * recordsPerTick ? 0 : Stopwatch.GetTimestamp());
                await source.Client.Producer.PostAsync(
                    LatencyTopic, sent, new byte[options.ValueBytes], partition: record % options.Partitions);
            }

            await source.Client.Producer.FlushAsync();
        });
        using var timeout = new CancellationTokenSource(Site.Timeout + TimeSpan.FromSeconds(options.Seconds));
        List<double> delays = [];
        for (var record = 0; record < ticks * recordsPerTick; record++)
        {
            var sent = BitConverter.ToInt64((await consumer.NextAsync(timeout.Token)).Key);
            if (sent is not 0)
            {
                delays.Add(Stopwatch.GetElapsedTime(sent).TotalSeconds);
            }
        }

        await writing;
        delays.Sort();
        return delays;
    }

    private long BytesOn(Site site, int node)
    {
        try
        {
            return site.Nodes.LogDirectoriesOf(node)
                .SelectMany(
                    directory => Partitions.Select(
                        partition => new DirectoryInfo(Path.Combine(directory, $"{ThroughputTopic}-{partition}"))))
                .Where(folder => folder.Exists).SelectMany(folder => folder.GetFiles("*.log")).Sum(file => file.Length);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // A replica is being deleted.
            return BytesOn(site, node);
        }
    }

    private static double CpuSecondsOf(int id)
    {
        using var process = Process.GetProcessById(id);
        return process.TotalProcessorTime.TotalSeconds;
    }

    private readonly record struct Cost(double MegabytesPerSecond, double CpuPerGigabyte)
    {
        public override string ToString() => $"{MegabytesPerSecond:F0} MB/s, {CpuPerGigabyte:F2} CPU s/GB";
    }
}
