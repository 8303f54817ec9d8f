using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Writes the rows of one statement to a table whose keys stay unique.</summary>
internal sealed class UniqueKeyWriter(WriteContext context, RowEncoder encoder, TableChanges changes)
{
    /// <summary>The statement's budget, which outlasts those of its batches.</summary>
    private readonly StatementBudget? _budget = StatementBudget.Current;

    /// <summary>The rows with a changed key. They are added last, when all old keys are free.</summary>
    private readonly List<(EncodedRow Row, StoredRecord Earlier)> _movedRows = [];

    public TableChanges Changes => changes;

    public static async Task<UniqueKeyWriter> BeginAsync(WriteContext context, RowEncoder encoder) =>
        new(context, encoder, await context.Transaction.BeginChangesAsync(encoder.Sink, context.Cancellation));

    /// <summary>Adds a row whose key is loaded.</summary>
    /// <exception cref="SqlException">The key has a row.</exception>
    public void Insert(EncodedRow row, StoredRecord? movedFrom = null)
    {
        if (changes.Find(row.Key!) is not null)
        {
            throw CreateDuplicateError(row);
        }

        changes.Insert(row.Key!, row.Value, row.TimestampMs, movedFrom);
    }

    /// <param name="earlier">The record's row.</param>
    /// <returns>The row as it is stored.</returns>
    public object?[] Update(StoredRecord record, object?[] earlier, GivenRow given)
    {
        var row = encoder.Encode(given);
        var value = encoder.MergeValue(record, earlier, row);

        // The record keeps its own key, which another producer may have encoded in another way.
        if (row.Key.AsSpan().SequenceEqual(encoder.EncodeKey(earlier)))
        {
            changes.Update(record, value);
        }
        else
        {
            changes.Delete(record);
            _budget?.Add(Sizes.Of(row.Values) + (4 * Sizes.Entry) + row.Key!.Length + value.Length);
            _movedRows.Add((row with { Value = value }, record with { Value = null }));
        }

        return row.Values;
    }

    /// <summary>Adds the rows whose keys have changed.</summary>
    /// <exception cref="SqlException">A new key has a row.</exception>
    public async Task CompleteAsync()
    {
        var batch = new RowBatch<(EncodedRow Row, StoredRecord Earlier)>(InsertMovedAsync, context.Cancellation);
        foreach (var moved in _movedRows)
        {
            await batch.AddAsync(moved, Sizes.Entry);
        }

        await batch.FlushAsync();
    }

    private async Task InsertMovedAsync(List<(EncodedRow Row, StoredRecord Earlier)> rows)
    {
        await changes.LoadAsync(rows.Select(moved => moved.Row.Key!), context.Cancellation);
        rows.ForEach(moved => Insert(moved.Row, moved.Earlier));
    }

    /// <remarks>Frameworks recognize the message by its first words, and take the constraint's name from it.</remarks>
    private SqlException CreateDuplicateError(EncodedRow row)
    {
        var keys = encoder.Columns.Take(encoder.Sink.Keys.Count).ToList();
        var names = string.Join(", ", keys.Select(key => key.Name));
        var values = keys.Select((key, index) => PgText.Format(row.Values[index]!, key.Type, context.Context));
        return SqlError.Of(
            SqlError.UniqueViolation,
            $"duplicate key value violates unique constraint \"{encoder.KeyName}\": "
                + $"a row with ({names})=({string.Join(", ", values)}) exists");
    }
}
