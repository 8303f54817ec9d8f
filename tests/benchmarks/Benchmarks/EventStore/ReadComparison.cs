using System.Diagnostics;

namespace Milena.Benchmarks.EventStore;

/// <summary>
/// Fills two stores with the same events, and times reads of "long" keys, which have many events. All other keys are
/// "short" and have one event.
/// </summary>
internal static class ReadComparison
{
    public const int KeysPerLongKey = 1000;

    private const int EventsPerLongKey = 100;
    private const int Turns = 20;
    private const int ReadsPerTurn = 500;

    /// <summary>Enough for the JIT compiler's last tier, also in a small store.</summary>
    private const int MinWarmUpReads = 5000;

    public static async Task RunAsync(IEventStore milena, IEventStore postgres, int keys)
    {
        var longKeys = keys / KeysPerLongKey;
        var events = keys + (longKeys * (EventsPerLongKey - 1L));
        Console.WriteLine(
            $"Reads of the {EventsPerLongKey} events of one key, among {keys} keys with {events} events. One reader; times in ms.");
        Side[] sides = [new(postgres), new(milena)];
        await Task.WhenAll(
            sides.Select(side => Task.Run(() => side.Store.LoadAsync(Events(keys, longKeys), longKeys))));
        foreach (var side in sides)
        {
            var stored = await side.Store.CountAsync();
            if (stored != events)
            {
                throw new InvalidDataException($"{side.Store.Name} has {stored} of {events} events.");
            }

            await new Side(side.Store)
                .ReadAsync(Enumerable.Range(0, Math.Max(longKeys, MinWarmUpReads)).Select(read => read % longKeys));
        }

        var random = new Random(1);
        for (var turn = 0; turn < Turns; turn++)
        {
            var chosen = Enumerable.Range(0, ReadsPerTurn).Select(_ => random.Next(longKeys)).ToList();
            foreach (var side in sides)
            {
                await side.ReadAsync(chosen);
            }
        }

        Console.WriteLine($"{"",-12}{"median",9}{"p99",9}{"server CPU",12}");
        var times = Array.ConvertAll(sides, side => Latencies.Of(side.Times));
        foreach (var (side, time) in sides.Zip(times))
        {
            var cpu = side.ServerCpu.TotalMilliseconds / side.Times.Count;
            Console.WriteLine(
                FormattableString.Invariant($"{side.Store.Name,-12}{time.MedianMs,9:F3}{time.P99Ms,9:F3}{cpu,12:F3}"));
        }

        var postgresLatency = times[0];
        var milenaLatency = times[1];
        Console.WriteLine(
            FormattableString.Invariant(
                $"{"ratio",-12}{milenaLatency.MedianMs / postgresLatency.MedianMs,9:F2}{milenaLatency.P99Ms / postgresLatency.P99Ms,9:F2}"));
    }

    /// <summary>
    /// Generates the events in 100 passes. Each pass has one event per long key, in random order and interleaved with
    /// new short keys.
    /// </summary>
    private static IEnumerable<EventId> Events(int keys, int longKeys)
    {
        var random = new Random(1);
        var order = Enumerable.Range(0, longKeys).ToArray();
        long written = 0;
        long nextShortKey = longKeys;
        for (var sequence = 0; sequence < EventsPerLongKey; sequence++)
        {
            random.Shuffle(order);
            foreach (var key in order)
            {
                yield return new EventId(key, sequence);
                written++;
                while (nextShortKey < longKeys + ((keys - longKeys) * written / longKeys / EventsPerLongKey))
                {
                    yield return new EventId(nextShortKey++, 0);
                }
            }
        }
    }

    private sealed class Side(IEventStore store)
    {
        public IEventStore Store => store;

        public List<TimeSpan> Times { get; } = [];

        public TimeSpan ServerCpu { get; private set; }

        public async Task ReadAsync(IEnumerable<int> keyNumbers)
        {
            var cpu = store.ServerCpu;
            foreach (var number in keyNumbers)
            {
                var key = new EventId(number, 0).Key;
                var began = Stopwatch.GetTimestamp();
                var events = await store.ReadAsync(key);
                Times.Add(Stopwatch.GetElapsedTime(began));
                EventId.Check(store, number, EventsPerLongKey, events);
            }

            ServerCpu += store.ServerCpu - cpu;
        }
    }
}
