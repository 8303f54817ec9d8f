using Milena.Model;

namespace Milena.Bench.Raw;

/// <param name="InFlight">Requests on each connection.</param>
/// <param name="Records">In each request.</param>
public sealed record ProduceShape(
    int Connections, int InFlight, int Records, int ValueBytes, CompressionCodec Codec = CompressionCodec.None);

/// <summary>Runs loads on a new topic, and counts the records that the broker has acknowledged.</summary>
public sealed class LoadTopic(IReadOnlyList<LoadTarget> partitions, CancellationToken cancellationToken)
{
    private long _acknowledgedRecords;

    public string Name => partitions[0].Topic;

    public IReadOnlyList<LoadTarget> Partitions => partitions;

    /// <summary>The size of all produce requests so far.</summary>
    public long ProducedBytes { get; private set; }

    /// <summary>Gives each connection a partition, in turn.</summary>
    public IEnumerable<LoadTarget> AssignPartitions(int connections) =>
        Enumerable.Range(0, connections).Select(connection => partitions[connection % partitions.Count]);

    public RawLoadResult Produce(ProduceShape shape, Func<RawLoad, RawLoadResult> run)
    {
        using var load = ConnectProducers(shape);
        var result = run(load);
        CountRecords(result.Requests * shape.Records);
        ProducedBytes += result.Bytes;
        return result;
    }

    /// <summary>The records of this load count only if the caller gives them to <see cref="CountRecords"/>.</summary>
    public RawLoad ConnectProducers(ProduceShape shape)
    {
        var requests = AssignPartitions(shape.Connections)
            .Select(target => new RepeatedProduce(target, shape.Records, shape.ValueBytes, shape.Codec));
        return new RawLoad(requests, shape.InFlight, cancellationToken);
    }

    /// <summary>Opens a connection for each partition, which reads it again and again.</summary>
    public RawLoad ConnectConsumers(int maxBytes) =>
        new(partitions.Select(target => new RepeatedFetch(target, maxBytes)), maxInFlight: 1, cancellationToken);

    /// <summary>Reads each partition again and again, on a connection of its own.</summary>
    public RawLoadResult Fetch(int maxBytes, TimeSpan duration)
    {
        using var load = ConnectConsumers(maxBytes);
        return load.RunFor(duration);
    }

    /// <summary>Reads each partition from its start to its end, on a connection of its own.</summary>
    /// <exception cref="BenchException">More or fewer records were read than were acknowledged.</exception>
    public RawLoadResult FetchOnce(int maxBytes)
    {
        var fetches = partitions.Select(target => new RepeatedFetch(target, maxBytes) { StopsAtEnd = true }).ToList();
        using var load = new RawLoad(fetches, maxInFlight: 1, cancellationToken);
        var result = load.RunUntil(() => fetches.TrueForAll(fetch => fetch.IsDone));
        VerifyRecordCount(fetches.Sum(fetch => fetch.Offset));
        return result;
    }

    /// <summary>Adds the records and transaction markers that another client has written.</summary>
    public void CountRecords(long records) => _acknowledgedRecords += records;

    /// <exception cref="BenchException">The partitions have more or fewer records than were acknowledged.</exception>
    public void VerifyOffsets() => VerifyRecordCount(partitions.Sum(partition => partition.ReadState().HighWatermark));

    private void VerifyRecordCount(long stored)
    {
        if (stored != _acknowledgedRecords)
        {
            throw new BenchException(
                $"{Name} has {stored} records, but {_acknowledgedRecords} were acknowledged.", BenchException.Failed);
        }
    }
}
