namespace Milena.Connect.Runtime;

/// <summary>How far sources have read, by connector and source partition.</summary>
internal interface ISourceOffsets
{
    /// <summary>The newest offset, also when another worker has written it.</summary>
    /// <returns>Null for none.</returns>
    ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
        string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation);

    /// <summary>All offsets of a connector, whichever worker has written them.</summary>
    Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation);

    /// <summary>Completes when the offsets are stored. A null value deletes a partition's offset.</summary>
    Task WriteAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation);

    /// <summary>The records that store offsets, for a caller that writes them in a transaction of its own.</summary>
    ValueTask<OffsetRecords> RecordsOfAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation);
}

/// <param name="Topic">The topic to write the records to, partitioned by key.</param>
internal sealed record OffsetRecords(string Topic, IReadOnlyList<KeyValuePair<string, byte[]?>> Records);
