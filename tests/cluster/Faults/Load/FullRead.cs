using System.Diagnostics;
using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>
/// Reads a partition from its beginning with a new consumer, and then at some offsets, which the leader finds by its
/// indexes.
/// </summary>
internal static class FullRead
{
    private const int Lookups = 5;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static int _lastReader;

    /// <summary>Adds what it reads to the partition's history, where the checker compares it with all else.</summary>
    /// <returns>Null if everything that is acknowledged by now could be read.</returns>
    public static string? ProblemOf(LoadSettings settings, int partition, Random random)
    {
        var name = $"full reader {Interlocked.Increment(ref _lastReader)}";
        var history = settings.Histories[partition];
        var last = history.LastAcknowledgedOffset;
        var config = LoadConsumer.Config(settings, name, name, AutoOffsetReset.Error);
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config)
            .SetErrorHandler((_, _) => { })
            .SetLogHandler((_, _) => { })
            .Build();
        var ranges = Enumerable.Range(0, Lookups)
            .Select(_ => random.NextInt64(last + 1))
            .Select(offset => (offset, offset))
            .Prepend((0, last));
        try
        {
            return ranges.ToList()
                .Select(range => Read(range.Item1, range.Item2))
                .FirstOrDefault(problem => problem is not null);
        }
        catch (ConsumeException e)
        {
            return $"{name} gets an error: {e.Error.Reason}";
        }

        string? Read(long from, long to)
        {
            consumer.Assign(new TopicPartitionOffset(settings.Topic, partition, from));
            var clock = Stopwatch.StartNew();
            for (var next = from; next <= to; next++)
            {
                if (clock.Elapsed > Timeout || consumer.Consume(Timeout) is not { } read)
                {
                    return $"{name} does not get offset {next} within {Timeout.TotalSeconds} s";
                }

                if (read.Offset.Value != next)
                {
                    return $"{name} gets offset {read.Offset.Value} in place of {next}";
                }

                history.Read(name, new(next, Value.From(read.Message.Value), settings.Clock.Elapsed));
            }

            return null;
        }
    }
}
