using Milena.Sql.Execution;

namespace Milena.Sql.PullQueries;

/// <summary>Reads what topics hold, for queries that end.</summary>
internal interface ITopicReader
{
    /// <summary>Reads the records that a source's topic holds when the reading begins.</summary>
    /// <remarks>
    /// Of a stream, these are all records, in the order of each partition. Of a table, it is the last record of each key, without those that were deleted, in the order of the
    /// keys' bytes; <see cref="TableRecords"/> finds them.
    /// </remarks>
    /// <param name="key">
    /// Where it is given, the query needs only records with these bytes as their key, or at its beginning where the source has windows: they stand behind it. Others may come too, and are
    /// left out by the query.
    /// </param>
    IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation);
}

/// <summary>A record as a topic holds it.</summary>
internal readonly record struct StoredRecord(byte[]? Key, byte[]? Value, long TimestampMs, IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers = null);
