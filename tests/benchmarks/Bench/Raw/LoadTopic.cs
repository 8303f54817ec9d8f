namespace Milena.Bench.Raw;

/// <param name="InFlight">Requests on each connection.</param>
/// <param name="Records">In each request.</param>
public sealed record ProduceShape(int Connections, int InFlight, int Records, int ValueBytes);

/// <summary>Runs loads on a new topic, and counts the records that the broker has acknowledged.</summary>
public sealed class LoadTopic(IReadOnlyList<LoadTarget> partitions, CancellationToken cancellationToken)
{
    private long _acknowledgedRecords;

    public string Name => partitions[0].Topic;

    /// <summary>Gives each connection a partition, in turn.</summary>
    public IEnumerable<LoadTarget> AssignPartitions(int connections) =>
        Enumerable.Range(0, connections).Select(connection => partitions[connection % partitions.Count]);

    public RawLoadResult Produce(ProduceShape shape, Func<RawLoad, RawLoadResult> run)
    {
        var requests = AssignPartitions(shape.Connections)
            .Select(target => new RepeatedProduce(target, shape.Records, shape.ValueBytes));
        using var load = new RawLoad(requests, shape.InFlight, cancellationToken);
        var result = run(load);
        _acknowledgedRecords += result.Requests * shape.Records;
        return result;
    }

    /// <summary>Reads each partition again and again, on a connection of its own.</summary>
    public RawLoadResult Fetch(int maxBytes, TimeSpan duration)
    {
        using var load = new RawLoad(
            partitions.Select(target => new RepeatedFetch(target, maxBytes)), maxInFlight: 1, cancellationToken);
        return load.RunFor(duration);
    }

    /// <exception cref="BenchException">The partitions have more or fewer records than were acknowledged.</exception>
    public void VerifyOffsets()
    {
        var stored = partitions.Sum(partition => partition.ReadState().HighWatermark);
        if (stored != _acknowledgedRecords)
        {
            throw new BenchException(
                $"{Name} has {stored} records, but {_acknowledgedRecords} were acknowledged.", BenchException.Failed);
        }
    }
}
