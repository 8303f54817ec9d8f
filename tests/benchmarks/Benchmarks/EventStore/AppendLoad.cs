using System.Diagnostics;

namespace Milena.Benchmarks.EventStore;

/// <summary>Writers that append to one store. Each has keys of its own, so no append conflicts.</summary>
internal sealed class AppendLoad(IEventStore store, int writerCount)
{
    private const int AppendsPerNewKey = 5;
    private const int CheckedKeysPerWriter = 10;

    private readonly Writer[] _writers =
        [.. Enumerable.Range(0, writerCount).Select(number => new Writer(store, number))];

    /// <summary>The CPU times are microseconds for one append.</summary>
    public sealed record Round(double AppendsPerSecond, Latencies Latencies, double ServerCpu, double ClientCpu);

    public async Task<Round> RunAsync(TimeSpan duration)
    {
        var serverCpu = store.ServerCpu;
        var clientCpu = Environment.CpuUsage.TotalTime;
        var began = Stopwatch.GetTimestamp();
        var times = await Task.WhenAll(_writers.Select(writer => Task.Run(() => writer.AppendAsync(began, duration))));
        var elapsed = Stopwatch.GetElapsedTime(began);
        clientCpu = Environment.CpuUsage.TotalTime - clientCpu;
        serverCpu = store.ServerCpu - serverCpu;
        var count = times.Sum(ofWriter => ofWriter.Count);
        return new Round(
            count / elapsed.TotalSeconds,
            Latencies.Of(times.SelectMany(ofWriter => ofWriter)),
            serverCpu.TotalMicroseconds / count,
            clientCpu.TotalMicroseconds / count);
    }

    /// <exception cref="InvalidDataException">
    /// The store does not hold what it has acknowledged, or does not enforce versions.
    /// </exception>
    public async Task CheckAsync()
    {
        foreach (var writer in _writers)
        {
            await writer.CheckAsync();
        }

        var stored = await store.CountAsync();
        var acknowledged = _writers.Sum(writer => writer.Acknowledged);
        if (stored != acknowledged)
        {
            throw new InvalidDataException($"{store.Name} has {stored} events, and has acknowledged {acknowledged}.");
        }
    }

    private sealed class Writer(IEventStore store, int number)
    {
        private readonly Random _random = new(number);
        private readonly List<(int Events, long Version)> _keys = [];

        public long Acknowledged => _keys.Sum(key => (long)key.Events);

        /// <returns>How long each append took.</returns>
        public async Task<List<TimeSpan>> AppendAsync(long began, TimeSpan duration)
        {
            var times = new List<TimeSpan>();
            do
            {
                var index = _random.Next(AppendsPerNewKey) == 0 ? _keys.Count : _random.Next(_keys.Count);
                if (index == _keys.Count)
                {
                    _keys.Add((0, -1));
                }

                var (events, expected) = _keys[index];
                var id = new EventId(KeyNumber(index), events);
                var sent = Stopwatch.GetTimestamp();
                var version = await store.AppendAsync(number, id.Key, expected, id.Data.ToArray())
                    ?? throw new InvalidDataException(
                        $"{store.Name} reports a conflict for the current version of {id.Key}.");
                times.Add(Stopwatch.GetElapsedTime(sent));
                _keys[index] = (events + 1, version);
            }
            while (Stopwatch.GetElapsedTime(began) < duration);

            return times;
        }

        public async Task CheckAsync()
        {
            for (var i = 0; i < CheckedKeysPerWriter; i++)
            {
                var index = _random.Next(_keys.Count);
                var id = new EventId(KeyNumber(index), 0);
                if (await store.AppendAsync(number, id.Key, expectedVersion: -1, id.Data.ToArray()) is not null)
                {
                    throw new InvalidDataException($"{store.Name} accepts a second first event of {id.Key}.");
                }

                EventId.Check(store, id.KeyNumber, _keys[index].Events, await store.ReadAsync(id.Key));
            }
        }

        private long KeyNumber(int index) => ((long)number << 32) + index;
    }
}
