using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Runs an UPDATE or DELETE: a query finds the rows, and then their records are replaced.</summary>
/// <remarks>
/// A result of that query has the row's keys, its partition and offset, the values of SET, and what RETURNING can name
/// of the other sources.
/// </remarks>
internal sealed class RowModification : IRowStatement
{
    /// <summary>The name of the constant column that stands before those of each other source.</summary>
    private const string SourceMark = "$source";

    private readonly WriteContext _context;
    private readonly UpdateOrDelete _statement;
    private readonly RowEncoder _encoder;
    private readonly int _keyCount;

    /// <summary>Null for DELETE.</summary>
    private readonly SetClause? _set;

    /// <summary>The names of the other sources; empty without RETURNING.</summary>
    private readonly List<string> _returnedSources;

    /// <exception cref="SqlException">The table or a column is unknown, or its rows cannot be changed.</exception>
    public RowModification(WriteContext context, UpdateOrDelete statement)
    {
        _context = context;
        _statement = statement;
        _encoder = context.ResolveTable(statement.Target, statement.Verb);
        _keyCount = _encoder.Sink.Keys.Count;
        _set = statement.Assignments is { } assignments ? new SetClause(_encoder, assignments, context.Context) : null;
        _returnedSources = statement is { From: { } from, Returned.Count: > 0 } ? [.. ListNames(from)] : [];
    }

    private int FirstSetIndex => _keyCount + 2;

    private int FirstSourceIndex => FirstSetIndex + (_set?.Items.Count ?? 0);

    public async Task<IReadOnlyList<NamedColumns>> DescribeAsync()
    {
        var columns = (await _context.DescribeAsync(CreateSelect())).Skip(FirstSourceIndex).ToList();
        List<NamedColumns> sources = [_encoder.NameColumns(_statement.Target.Known)];
        foreach (var name in _returnedSources)
        {
            List<ResultColumn> ofSource = [.. columns.Skip(1).TakeWhile(column => column.Name != SourceMark)];
            sources.Add(new NamedColumns(name, ofSource));
            columns.RemoveRange(0, 1 + ofSource.Count);
        }

        return sources;
    }

    public async Task RunAsync(AffectedRows affected)
    {
        var table = await UniqueKeyWriter.BeginAsync(_context, _encoder);
        await using var matches = await _context.OpenAsync(CreateSelect());
        var sourceIndexes = Enumerable.Range(0, matches.Columns.Count)
            .Where(index => index >= FirstSourceIndex && matches.Columns[index].Name != SourceMark)
            .ToArray();
        var finder = new RecordFinder(_context, _encoder, table.Changes, ChangeRow);
        await foreach (var match in _context.ReadAsync(matches, _context.Cancellation))
        {
            await finder.AddAsync(match, (int)match[_keyCount]!, (long)match[_keyCount + 1]!);
        }

        await finder.CompleteAsync();
        await table.CompleteAsync();

        void ChangeRow(StoredRecord record, object?[] match)
        {
            var row = _set is not null || affected.KeepsRows ? _encoder.Decode(record) : [];
            if (_set is null)
            {
                table.Changes.Delete(record);
            }
            else
            {
                row = table.Update(record, row, _set.Apply(row, match[FirstSetIndex..FirstSourceIndex]));
            }

            affected.Add([.. row, .. sourceIndexes.Select(index => match[index])]);
        }
    }

    private static IEnumerable<string> ListNames(JoinedSources sources) =>
        sources.Joins.Select(join => join.Source).Prepend(sources.From).SelectMany(source => source switch
        {
            { Joined: { } joined, Alias: null } => ListNames(joined),
            { Known: "" } => [],
            _ => [source.Known],
        });

    private Select CreateSelect()
    {
        // Under its name in the catalog, the table keeps its hidden columns, and no query of WITH can hide it.
        var target = new SourceReference(_encoder.Sink.Name, _statement.Target.Known) { Schema = PgSchemas.Stored };
        var keys = _encoder.Columns.Take(_keyCount).Select(column => column.Name);
        var identity = keys.Append(GetPseudocolumnName("rowpartition")).Append(GetPseudocolumnName("rowoffset"))
            .Select(name => Syntax.CreateItem(new ColumnReference(target.Known, name)));
        var otherColumns = _returnedSources.SelectMany(
            name => new[] { Syntax.CreateItem(new Literal(0), SourceMark), Syntax.CreateStar(name) });
        SourceReference[] others = _statement.From is { } from ? [new SourceReference("", null) { Joined = from }] : [];
        return _statement.CreateSelect(
            [.. identity, .. _set?.Items ?? [], .. otherColumns],
            Syntax.JoinByCommas(target, others),
            _statement.Where);
    }

    /// <summary>A pseudocolumn gives way to a column of its name.</summary>
    private string GetPseudocolumnName(string name) =>
        _encoder.Columns.Any(column => column.Name == name) ? $"${name.ToUpperInvariant()}" : name;
}
