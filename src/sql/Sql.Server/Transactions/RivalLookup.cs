using Milena.Sql.Execution;

namespace Milena.Sql.Server.Transactions;

/// <summary>Finds the other partitions in which the keys of a table's new rows need a tombstone.</summary>
/// <returns>The tombstones for each row, in the order of the rows.</returns>
internal delegate Task<IEnumerable<IEnumerable<RivalTombstone>>> RivalLookup(
    string topic, IReadOnlyList<InsertedRecord> rows);

/// <param name="TimestampMs">Below that of the new row.</param>
internal readonly record struct RivalTombstone(int Partition, long TimestampMs);
