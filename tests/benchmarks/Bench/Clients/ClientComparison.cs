using System.Globalization;
using System.Text.Json;
using Milena.Client;
using Milena.Testing;

namespace Milena.Bench;

/// <summary>
/// Sends the same records through Confluent.Kafka and through each transport of Milena.Client. Repeats this several
/// times and reports the medians.
/// </summary>
internal sealed class ClientComparison(
    BenchOptions options,
    Broker broker,
    IReadOnlyList<(string Name, Func<ClientOptions, MilenaClient> Connect)> transports,
    CancellationToken stop)
{
    private const int Turns = 5;
    private const string Layout = "{0,-20}{1,-9}{2,8}{3,7}{4,8}{5,11}{6,8}{7,12}{8,11}";

    public static async Task RunAsync(BenchOptions options, TextWriter output, CancellationToken stop)
    {
        await using var local = options.Bootstrap.Length == 0 ? await MilenaTestBroker.StartAsync() : null;
        options = options with { Bootstrap = local?.BootstrapServers ?? options.Bootstrap };
        using var broker = await Broker.ConnectAsync(options);
        var transports = new List<(string, Func<ClientOptions, MilenaClient>)>
        {
            ("Milena, TCP", client => MilenaClient.Connect(options.Bootstrap, client))
        };
        if (options.Akka.Length > 0)
        {
            transports.Add(("Milena, Akka", client => MilenaClient.Connect(options.Akka, client)));
        }

        if (local is not null)
        {
            transports.Add(("Milena, in process", client => local.CreateClient(client)));
        }

        await using var heartbeats = options.Akka.Length > 0 ? new Heartbeats(options.Akka) : null;
        await new ClientComparison(options, broker, transports, stop).RunAsync(output);
        if (heartbeats is not null && await heartbeats.EndAsync() is { } latency && !options.Json)
        {
            output.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"A small message to the node's actor system and back took {latency.P50:0.0} ms, and {latency.P99:0.0} ms at p99."));
        }
    }

    private async Task RunAsync(TextWriter output)
    {
        var results = new List<ClientRun>();
        if (!options.Json)
        {
            output.WriteLine($"{options.Bootstrap}; medians of {Turns} turns; CPU time and memory are this process's");
            output.WriteLine(
                Layout, "client", "run", "bytes", "parts", "codec", "records", "MB/s", "CPU ms/MB", "B/record");
        }

        foreach (var workload in from codec in options.Codecs
                                 from partitions in options.Partitions
                                 from size in options.Sizes
                                 select new Workload(size, partitions, codec))
        {
            var runs = new List<ClientRun>();
            // The first turn warms up the JIT compiler, so its results are discarded.
            for (var turn = 0; turn <= Turns; turn++)
            {
                var inTurn = new List<ClientRun>();
                await broker.WithTopicAsync(
                    workload.Partitions, async topic => inTurn.AddRange(await CreateLoad(topic).RunConfluentAsync()));
                foreach (var (name, connect) in transports)
                {
                    await broker.WithTopicAsync(
                        workload.Partitions,
                        async topic => inTurn.AddRange(await CreateLoad(topic).RunMilenaAsync(name, connect)));
                }

                runs.AddRange(turn > 0 ? inTurn : []);
            }

            foreach (var median in runs.GroupBy(run => (run.Run, run.Client))
                .OrderByDescending(group => group.Key.Run)
                .Select(Median))
            {
                results.Add(median);
                if (!options.Json)
                {
                    Write(output, median);
                }
            }

            ClientLoad CreateLoad(string topic) => new(options, workload, topic, stop);
        }

        if (options.Json)
        {
            output.WriteLine(JsonSerializer.Serialize(results.Select(result => new
            {
                client = result.Client,
                run = result.Run,
                recordBytes = result.Workload.RecordBytes,
                partitions = result.Workload.Partitions,
                codec = TableReport.CodecText(result.Workload.Codec),
                megabytesPerSecond = result.MegabytesPerSecond,
                cpuMsPerMegabyte = result.CpuMsPerMegabyte,
                allocatedPerRecord = result.AllocatedPerRecord,
            })));
        }
    }

    private static void Write(TextWriter output, ClientRun run) => output.WriteLine(string.Format(
        CultureInfo.InvariantCulture,
        Layout,
        run.Client,
        run.Run,
        run.Workload.RecordBytes,
        run.Workload.Partitions,
        TableReport.CodecText(run.Workload.Codec),
        run.Records,
        run.MegabytesPerSecond.ToString("0", CultureInfo.InvariantCulture),
        run.CpuMsPerMegabyte.ToString("0.00", CultureInfo.InvariantCulture),
        run.AllocatedPerRecord.ToString("0", CultureInfo.InvariantCulture)));

    private static ClientRun Median(IEnumerable<ClientRun> runs)
    {
        var all = runs.ToList();
        T Middle<T>(Func<ClientRun, T> value) => all.Select(value).Order().ElementAt(all.Count / 2);
        return all[0] with
        {
            Elapsed = Middle(run => run.Elapsed),
            Cpu = Middle(run => run.Cpu),
            Allocated = Middle(run => run.Allocated),
        };
    }
}
