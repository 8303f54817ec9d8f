using System.Text;
using Milena.Model;

namespace Milena.Compatibility.Tests.Differential.Workloads;

public enum Shape
{
    /// <summary>
    /// Many partitions with one large record each. Even seeds have 64 records of 900 kB, which exceeds the Java
    /// client's default fetch size.
    /// </summary>
    Wide,

    /// <summary>
    /// Batch sizes within one byte of a limit: a reader's fetch limit, the space left in a segment, or the topic's
    /// maximum batch size.
    /// </summary>
    Limits,

    /// <summary>Interleaved transactions across segments, half of them aborted.</summary>
    Transactions,

    /// <summary>Few keys, compacted after the last write.</summary>
    Compacted,

    /// <summary>Like <see cref="Transactions"/>, with closed segments in the tiered storage only.</summary>
    Tiered,
}

/// <summary>A seeded sequence of writes to one topic. Values are JSON, so that every reader can show them.</summary>
public sealed class Workload
{
    public const int SegmentBytes = 1 << 20;
    public const int NoProducer = -1;

    private const int MaxMessageBytes = SegmentBytes + 12;
    private const int Producers = 2;
    private const long Timestamp = 1_700_000_000_000;

    /// <summary>The per-partition fetch limits that Milena's own readers use.</summary>
    private static readonly int[] ReaderLimits = [32 << 10, 64 << 10, 256 << 10];

    private readonly Random _random;
    private readonly string _letters;
    private readonly List<Step> _steps = [];
    private int _nextKeyNumber;

    public Workload(Shape shape, int seed)
    {
        Shape = shape;
        Seed = seed;
        _random = new Random((seed * 100) + (int)shape);
        _letters = _random.GetString("abcdefghijklmnopqrstuvwxyz", 2 * SegmentBytes);
        var widePartitions = seed % 2 == 0 ? 64 : 20;
        Partitions = shape == Shape.Wide ? widePartitions : 2;
        switch (shape)
        {
            case Shape.Wide:
                AddWide();
                break;
            case Shape.Limits:
                AddLimits();
                break;
            case Shape.Compacted:
                AddMixed(transactional: false);
                break;
            default:
                AddMixed(transactional: true);
                break;
        }
    }

    public abstract record Step;

    /// <param name="Producer">The number of a transactional producer, or <see cref="NoProducer"/>.</param>
    public sealed record Append(
        int Partition, int Producer, CompressionCodec Codec, (string Key, string Value)[] Records) : Step
    {
        public byte[] Build(long producerId = -1, short epoch = -1, int sequence = -1)
        {
            using var builder = new RecordBatchBuilder
            {
                Codec = Codec,
                ProducerId = producerId,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
                IsTransactional = producerId >= 0,
            };
            foreach (var (key, value) in Records)
            {
                builder.Add(Timestamp, Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value));
            }

            return builder.Build();
        }
    }

    public sealed record EndTransaction(int Producer, bool Commit) : Step;

    public Shape Shape { get; }

    public int Seed { get; }

    public int Partitions { get; }

    public string Topic => $"s{Seed}_{Shape.ToString().ToLowerInvariant()}";

    public IReadOnlyList<Step> Steps => _steps;

    private void AddWide()
    {
        for (var partition = 0; partition < Partitions; partition++)
        {
            _steps.Add(
                CreateBatchOfSize(partition, Seed % 2 == 0 ? 900_000 : _random.Next(70_000, 900_000), records: 1));
        }
    }

    private void AddLimits()
    {
        int[] limits = [.. ReaderLimits, SegmentBytes, MaxMessageBytes];
        var sizes = limits.SelectMany(limit => new[] { limit - 1, limit, limit + 1 }).ToArray();
        _random.Shuffle(sizes);
        foreach (var size in sizes)
        {
            _steps.Add(CreateBatchOfSize(0, size, records: _random.Next(1, 4)));
        }

        // Each pair ends a byte before, at, or a byte after the end of a segment.
        foreach (var excess in (int[])[-1, 0, 1])
        {
            var first = _random.Next(SegmentBytes / 4, SegmentBytes / 2);
            _steps.Add(CreateBatchOfSize(1, first, records: 2));
            _steps.Add(CreateBatchOfSize(1, SegmentBytes - first + excess, records: 2));
        }
    }

    private void AddMixed(bool transactional)
    {
        var producersInTransaction = new SortedSet<int>();
        var commit = false;
        for (var i = 0; i < 48; i++)
        {
            var producer = transactional ? _random.Next(NoProducer, Producers) : NoProducer;
            // Every third batch is large and uncompressed, so that each partition has several segments.
            var isLarge = i % 3 == 0;
            var append = isLarge
                ? CreateBatchOfSize(i % Partitions, _random.Next(200_000, 400_000), records: _random.Next(1, 6))
                : CreateBatchOfSize(_random.Next(Partitions), _random.Next(1000, 40_000), records: _random.Next(1, 12));
            _steps.Add(
                append with
                {
                    Producer = producer,
                    Codec = isLarge ? CompressionCodec.None : (CompressionCodec)_random.Next(5),
                });
            if (producer == NoProducer)
            {
                continue;
            }

            var beginsTransaction = producersInTransaction.Add(producer);
            if (!beginsTransaction && _random.Next(2) == 0)
            {
                producersInTransaction.Remove(producer);
                _steps.Add(new EndTransaction(producer, commit));
                commit = !commit;
            }
        }

        _steps.AddRange(producersInTransaction.Select(producer => new EndTransaction(producer, Commit: false)));
    }

    /// <summary>
    /// Creates an uncompressed batch of the given size. The size may be off by one byte at a varint length boundary.
    /// </summary>
    private Append CreateBatchOfSize(int partition, int bytes, int records)
    {
        var start = _random.Next(SegmentBytes / 2);
        string Value(int index, int length) => $$"""{"v":"{{_letters.AsSpan(start + index, length)}}"}""";
        var length = bytes / (records + 1);
        var append = new Append(
            partition,
            NoProducer,
            CompressionCodec.None,
            [.. Enumerable.Range(0, records).Select(index => (NextKey(), Value(index, length)))]);

        // Resize the first value to hit the target. Repeat, because resizing can change the length of varints.
        for (var attempt = 0; attempt < 3; attempt++)
        {
            length = Math.Max(0, length + bytes - append.Build().Length);
            append.Records[0].Value = Value(0, length);
        }

        return append;
    }

    private string NextKey()
    {
        if (Shape == Shape.Compacted)
        {
            return $"key-{_random.Next(25)}";
        }

        return $"key-{_nextKeyNumber++}";
    }
}
