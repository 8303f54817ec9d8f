using Milena.Support;

namespace Milena.Benchmarks.EventStore;

/// <summary>
/// Uses a node and a PostgreSQL server as event stores, checks what they return, and prints Milena's figures ÷
/// PostgreSQL's.
/// </summary>
internal static class EventStoreComparison
{
    public const string Name = "event-store";

    private const int WarmUpRounds = 2;
    private const int Rounds = 3;

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (EventStoreOptions.TryParse(arguments) is not { } options)
        {
            Console.Error.WriteLine(EventStoreOptions.Help);
            return 2;
        }

        using var server = PostgresEventStore.StartServer(options.Writers);
        using var node = new NodeProcess();
        node.Start();
        try
        {
            foreach (var part in options.Parts.Distinct())
            {
                var name = $"events_{part.Replace('-', '_')}";
                var hasFsync = part == "fsync";
                await using var milena = await MilenaEventStore.CreateAsync(node, name, hasFsync, options);
                await using var postgres =
                    await PostgresEventStore.CreateAsync(server, name, hasFsync, part == "reads" ? 1 : options.Writers);
                await (part == "reads"
                    ? ReadComparison.RunAsync(milena, postgres, options.Keys)
                    : CompareAppendsAsync(milena, postgres, hasFsync, options));
                Console.WriteLine($"The results are right. The node takes {node.MemoryBytes >> 20} MiB.\n");
            }

            return 0;
        }
        catch (Exception e)
        {
            // An unhandled exception would end the process, and leave both servers running.
            Console.Error.WriteLine($"{e}\nThe node's log:\n{node.Output}");
            return 1;
        }
    }

    private static async Task CompareAppendsAsync(
        IEventStore milena, IEventStore postgres, bool hasFsync, EventStoreOptions options)
    {
        Console.WriteLine(
            $"Conditional appends {(hasFsync ? "with" : "without")} fsync: {options.Writers} writers, {EventId.DataBytes} bytes. "
                + $"Milena clients: {options.Clients}, partitions: {options.Partitions}.");
        AppendLoad[] loads = [new(postgres, options.Writers), new(milena, options.Writers)];
        List<AppendLoad.Round>[] rounds = [[], []];
        for (var round = 0; round < WarmUpRounds + Rounds; round++)
        {
            foreach (var (load, results) in loads.Zip(rounds))
            {
                results.Add(await load.RunAsync(TimeSpan.FromSeconds(options.Seconds)));
            }
        }

        Console.WriteLine(
            $"{"",-12}{"appends/s",10}{"median ms",11}{"p99 ms",9}{"server CPU µs",15}{"client CPU µs",15}  all rounds");
        var postgresMedian = PrintMedian(postgres, rounds[0]);
        var milenaMedian = PrintMedian(milena, rounds[1]);
        Console.WriteLine(
            FormattableString.Invariant(
                $"{"ratio",-12}{milenaMedian.AppendsPerSecond / postgresMedian.AppendsPerSecond,10:F2}")
            + FormattableString.Invariant(
                $"{milenaMedian.Latencies.MedianMs / postgresMedian.Latencies.MedianMs,11:F2}")
            + FormattableString.Invariant($"{milenaMedian.Latencies.P99Ms / postgresMedian.Latencies.P99Ms,9:F2}"));
        foreach (var load in loads)
        {
            await load.CheckAsync();
        }
    }

    private static AppendLoad.Round PrintMedian(IEventStore store, List<AppendLoad.Round> rounds)
    {
        var median = rounds.Skip(WarmUpRounds).OrderBy(round => round.AppendsPerSecond).ElementAt(Rounds / 2);
        var (rate, latencies, serverCpu, clientCpu) = median;
        Console.WriteLine(
            FormattableString.Invariant($"{store.Name,-12}{rate,10:F0}{latencies.MedianMs,11:F2}{latencies.P99Ms,9:F2}")
            + FormattableString.Invariant($"{serverCpu,15:F1}{clientCpu,15:F1}  ")
            + string.Join(' ', rounds.Select(round => (long)round.AppendsPerSecond)));
        return median;
    }
}
