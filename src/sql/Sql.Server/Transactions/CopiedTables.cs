namespace Milena.Sql.Server.Transactions;

/// <summary>Remembers up to which offsets a transaction has read tables for INSERT … SELECT.</summary>
/// <remarks>
/// DROP and RENAME lock nothing. If a transaction replaces a table with its copy, the rows that others write meanwhile
/// would vanish with the original.
/// </remarks>
internal sealed class CopiedTables(PartitionLogs logs)
{
    private readonly Dictionary<string, TopicEnds> _firstReads = [];

    /// <summary>Call this before the rows are read.</summary>
    /// <param name="snapshot">Null if the transaction has none.</param>
    public async Task AddAsync(string topic, Snapshot? snapshot, CancellationToken cancellation)
    {
        if (_firstReads.ContainsKey(topic))
        {
            return;
        }

        _firstReads[topic] = snapshot is null
            ? await logs.FetchEndsAsync(topic, isStable: true, cancellation)
            : await snapshot.GetEndsAsync(topic, cancellation);
    }

    /// <exception cref="SqlException">One of these topics has got records since it was copied.</exception>
    public async Task CheckUnchangedAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        foreach (var topic in topics.Where(_firstReads.ContainsKey))
        {
            var ends = await logs.FetchEndsAsync(topic, isStable: false, cancellation);
            if (_firstReads[topic].GetSpansUntil(ends).Any(span => !span.IsEmpty))
            {
                throw Conflict.CreateError(topic);
            }
        }
    }
}
