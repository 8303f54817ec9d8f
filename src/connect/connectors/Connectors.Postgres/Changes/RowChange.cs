using Npgsql.Replication.PgOutput;
using Npgsql.Replication.PgOutput.Messages;

namespace Milena.Connectors.Postgres;

/// <summary>An insert, update, delete or truncate, as received from the server.</summary>
/// <param name="Before">The old row, or only its key; null if the server has sent neither.</param>
/// <param name="IsBeforeWhole">Whether <paramref name="Before"/> is the complete old row of an update.</param>
/// <param name="Operation">Debezium's operation code: c (create), u (update), d (delete) or t (truncate).</param>
internal sealed record RowChange(
    RelationMessage Relation,
    CapturedTable Table,
    string Operation,
    string?[]? Before,
    string?[]? After,
    bool IsBeforeWhole = false)
{
    /// <summary>
    /// Finds the omitted TOAST values that consumers cannot take from an earlier record: all of them if the row has a
    /// new key, and otherwise those whose type has no placeholder.
    /// </summary>
    /// <param name="allowsPlaceholders">False to find all omitted values.</param>
    /// <returns>Their positions in <see cref="After"/>.</returns>
    public IReadOnlyList<int> FindValuesToQuery(bool allowsPlaceholders)
    {
        if (After is null || !After.Any(CapturedTable.IsUnavailable))
        {
            return [];
        }

        // An update is sent as an insert when the row starts to match a row filter.
        var hasNewKey = Operation == "c"
            || (Before is not null && !Table.KeyValuesOf(Before).SequenceEqual(Table.KeyValuesOf(After)));
        return Table.FindOmittedValues(After, allowsPlaceholders && !hasNewKey);
    }

    /// <param name="find">
    /// Returns the captured table for a relation and an operation, or null to skip the change.
    /// </param>
    public static async ValueTask<IReadOnlyList<RowChange>> ReadAsync(
        PgOutputReplicationMessage message,
        Func<RelationMessage, string, CapturedTable?> find,
        CancellationToken cancellation)
    {
        switch (message)
        {
            case InsertMessage insert when find(insert.Relation, "c") is { } table:
                return [new(insert.Relation, table, "c", null, await ReadValuesAsync(insert.NewRow, cancellation))];
            case UpdateMessage update when find(update.Relation, "u") is { } table:
                // The server sends the old row first: in full, or only its key if that has changed.
                var before = update switch
                {
                    FullUpdateMessage full => await ReadValuesAsync(full.OldRow, cancellation),
                    IndexUpdateMessage index => await ReadValuesAsync(index.Key, cancellation),
                    _ => null,
                };
                var values = await ReadValuesAsync(update.NewRow, cancellation);
                for (var i = 0; i < values.Length; i++)
                {
                    // A large unchanged value appears only in the old row, even if it belongs to the key.
                    if (CapturedTable.IsUnavailable(values[i]) && before?[i] is { } unchanged)
                    {
                        values[i] = unchanged;
                    }
                }

                return [new(update.Relation, table, "u", before, values, IsBeforeWhole: update is FullUpdateMessage)];
            case KeyDeleteMessage delete when find(delete.Relation, "d") is { } table:
                return [new(delete.Relation, table, "d", await ReadValuesAsync(delete.Key, cancellation), null)];
            case FullDeleteMessage delete when find(delete.Relation, "d") is { } table:
                return [new(delete.Relation, table, "d", await ReadValuesAsync(delete.OldRow, cancellation), null)];
            case TruncateMessage truncate:
                var changes = new List<RowChange>();
                foreach (var relation in truncate.Relations)
                {
                    if (find(relation, "t") is { } truncated)
                    {
                        changes.Add(new RowChange(relation, truncated, "t", Before: null, After: null));
                    }
                }

                return changes;
            default:
                return [];
        }
    }

    /// <param name="offset">The source offset before this change.</param>
    public IReadOnlyList<SourceRecord> ToRecords(
        TransactionRecords transaction, Struct source, IReadOnlyDictionary<string, object?> offset) =>
        Operation switch
        {
            "c" => transaction.Insert(Table, After!, source, offset),
            "u" => transaction.Update(Table, Before, IsBeforeWhole ? Before : null, After!, source, offset),
            "d" => transaction.Delete(Table, Before!, source, offset),
            _ => transaction.Truncate(Table, source, offset),
        };

    private static async Task<string?[]> ReadValuesAsync(ReplicationTuple row, CancellationToken cancellation)
    {
        var values = new string?[row.NumColumns];
        var column = 0;
        await foreach (var value in row.WithCancellation(cancellation))
        {
            values[column++] = value.Kind switch
            {
                TupleDataKind.Null => null,
                TupleDataKind.UnchangedToastedValue => CapturedTable.Unavailable,
                _ => await value.Get<string>(cancellation),
            };
        }

        return values;
    }
}
