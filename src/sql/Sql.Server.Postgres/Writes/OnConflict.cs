using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Inserts rows as ON CONFLICT says: a row whose key exists is skipped, or updates the existing one.</summary>
internal sealed class OnConflict
{
    private readonly WriteContext _context;
    private readonly RowEncoder _encoder;

    /// <summary>Null for DO NOTHING.</summary>
    private readonly (SetClause Set, RowQuery Query)? _update;

    /// <exception cref="SqlException">The clause does not name the primary key, or sets an unknown column.</exception>
    public OnConflict(WriteContext context, Insert insert, RowEncoder encoder)
    {
        _context = context;
        _encoder = encoder;
        var clause = insert.OnConflict!;
        CheckNamesPrimaryKey(clause);
        if (clause.Assignments is { } assignments)
        {
            var set = new SetClause(encoder, assignments, context.Context);
            NamedColumns[] sources = [encoder.NameColumns(insert.Target.Known), encoder.NameColumns("excluded")];
            _update = (set, new RowQuery(context, insert, sources, set.Items, clause.Where));
        }
    }

    /// <summary>Checks DO UPDATE, and infers the types of its parameters.</summary>
    public Task DescribeAsync() => _update?.Query.DescribeAsync() ?? Task.CompletedTask;

    /// <param name="rows">Their keys are loaded.</param>
    public async Task WriteAsync(List<EncodedRow> rows, UniqueKeyWriter table, AffectedRows affected)
    {
        var updates = await ComputeUpdatesAsync(rows, table);
        await _encoder.RunAsync(() => rows.ForEach(WriteRow), _context.Cancellation);

        void WriteRow(EncodedRow row)
        {
            if (table.Changes.Find(row.Key!) is null)
            {
                table.Insert(row);
                affected.Add(row.Values);
            }
            else if (_update is not null && table.Changes.IsWrittenByStatement(row.Key!))
            {
                throw SqlError.Of(
                    SqlError.CardinalityViolation,
                    "ON CONFLICT DO UPDATE would change a row twice; give each key once in a statement");
            }
            else if (updates.TryGetValue(row, out var update))
            {
                affected.Add(table.Update(update.Record, update.Earlier, update.Given));
            }
        }
    }

    /// <returns>The updates of the rows that conflict, and that satisfy the condition.</returns>
    private async Task<Dictionary<EncodedRow, RowUpdate>> ComputeUpdatesAsync(
        List<EncodedRow> rows, UniqueKeyWriter table)
    {
        var updates = new Dictionary<EncodedRow, RowUpdate>(ReferenceEqualityComparer.Instance);
        if (_update is not var (set, query))
        {
            return updates;
        }

        var conflicts = new List<(EncodedRow Row, StoredRecord Record, object?[] Earlier)>();
        await _encoder.RunAsync(() => rows.ForEach(FindConflict), _context.Cancellation);
        var results = await query.EvaluateAsync(
            conflicts.ConvertAll(conflict => (object?[])[.. conflict.Earlier, .. conflict.Row.Values]));
        foreach (var ((row, record, earlier), values) in conflicts.Zip(results))
        {
            if (values is not null)
            {
                updates[row] = new RowUpdate(record, earlier, set.Apply(earlier, values));
            }
        }

        return updates;

        void FindConflict(EncodedRow row)
        {
            if (table.Changes.Find(row.Key!) is { } record)
            {
                var earlier = _encoder.Decode(record);
                StatementBudget.Step(Sizes.Of(earlier));
                conflicts.Add((row, record, earlier));
            }
        }
    }

    private void CheckNamesPrimaryKey(ConflictClause clause)
    {
        var table = _encoder.SinkName;
        if (clause.Constraint is { } constraint && (_encoder.HasGeneratedKey || constraint != _encoder.KeyName))
        {
            throw SqlError.Of(SqlError.UndefinedObject, $"\"{table}\" has no primary key named \"{constraint}\"");
        }

        var columns = _encoder.ResolveColumns([.. clause.Columns.Distinct()], allowsTime: false);
        if (columns.Length > 0 && !columns.Order().SequenceEqual(Enumerable.Range(0, _encoder.Sink.Keys.Count)))
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                $"ON CONFLICT must name the primary key of \"{table}\", because no other columns are unique");
        }
    }

    private sealed record RowUpdate(StoredRecord Record, object?[] Earlier, GivenRow Given);
}
