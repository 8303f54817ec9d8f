using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Computes the rows of an INSERT.</summary>
internal sealed class Insertion : IRowStatement
{
    private const string UntypedMark = "$untyped";

    private readonly WriteContext _context;
    private readonly Insert _insert;
    private readonly RowEncoder _encoder;
    private readonly OnConflict? _onConflict;
    private readonly PgCompiler _compiler;

    /// <summary>The columns that can get a value, as from <see cref="RowEncoder.ResolveColumns"/>.</summary>
    private readonly int[] _columns;

    /// <exception cref="SqlException">The target or one of its columns is unknown, or takes no such INSERT.</exception>
    public Insertion(WriteContext context, Insert insert)
    {
        _context = context;
        _insert = insert;
        _compiler = new PgCompiler(new Scope([]), context.Context);
        if (insert.OnConflict is null)
        {
            _encoder = context.ResolveSink(insert.Target, insert.Verb);
        }
        else
        {
            _encoder = context.ResolveTable(insert.Target, "ON CONFLICT");
            _onConflict = new OnConflict(context, insert, _encoder);
        }

        _columns = insert.Columns.Count == 0
            ? _encoder.DeclaredIndexes
            : _encoder.ResolveColumns(insert.Columns, allowsTime: true);
    }

    public async Task<IReadOnlyList<NamedColumns>> DescribeAsync()
    {
        if (_insert.Query is { } query)
        {
            CompileCasts(await _context.DescribeAsync(await CreateSelectAsync(query)));
        }

        foreach (var row in _insert.Rows)
        {
            using var budget = StatementBudget.Begin(_context.Cancellation);
            if (HasSubquery(row))
            {
                await _context.DescribeAsync(CreateSelect(row));
            }
            else
            {
                CompileRow(row);
            }
        }

        await (_onConflict?.DescribeAsync() ?? Task.CompletedTask);
        return [_encoder.NameColumns(_insert.Target.Known)];
    }

    public async Task RunAsync(AffectedRows affected)
    {
        // An error in DO UPDATE must not depend on whether a row conflicts.
        await (_onConflict?.DescribeAsync() ?? Task.CompletedTask);
        var inserter = await RowInserter.BeginAsync(_context, _encoder, _onConflict, affected);
        if (_insert.Query is { } query)
        {
            await InsertResultsAsync(query, inserter);
        }

        foreach (var row in _insert.Rows)
        {
            // Use a separate budget per row, because only one compiled row is in memory at a time.
            using var budget = StatementBudget.Begin(_context.Cancellation);
            await inserter.AddAsync(_encoder.CreateRow(GetTargets(row.Count), await EvaluateRowAsync(row)));
        }

        await inserter.CompleteAsync();
    }

    private static bool HasSubquery(IReadOnlyList<Expression> row) =>
        row.Any(value => value is not (Literal or Parameter) && value.All.Any(part => part is SubQuery));

    private static bool IsUntyped(SelectItem item) => item.Value is Literal { Value: null or string } or Parameter;

    private static QueryExpression ReplaceItems(QueryExpression query, IEnumerable<SelectItem> items)
    {
        var branch = query.Branches[0];
        return query with { Branches = [branch with { Select = branch.Select! with { Items = [.. items] } }] };
    }

    /// <summary>Makes a query with as many columns, in which each untyped item has a mark for its name.</summary>
    /// <remarks>Only the planner knows how many columns a * has. No clause that may name an item remains.</remarks>
    private static QueryExpression CreateProbe(QueryExpression query)
    {
        var branch = query.Branches[0];
        var select = branch.Select! with { GroupBy = [], GroupingSets = null, Having = null, DistinctOn = [] };
        var probe = query with { Branches = [branch with { Select = select }], OrderBy = [] };
        return ReplaceItems(probe, select.Items.Select(item => item.IsAll ? item : CreateMark(item)));

        static SelectItem CreateMark(SelectItem item) =>
            Syntax.CreateItem(new Literal(0), IsUntyped(item) ? UntypedMark : "$typed");
    }

    private async Task InsertResultsAsync(QueryExpression query, RowInserter inserter)
    {
        await using var rows = await _context.OpenAsync(await CreateSelectAsync(query));
        await _context.TrackCopiedTablesAsync(rows);
        var targets = GetTargets(rows.Columns.Count);
        var casts = CompileCasts(rows.Columns);
        await foreach (var row in _context.ReadAsync(rows, _context.Cancellation))
        {
            await inserter.AddAsync(_encoder.CreateRow(targets, Array.ConvertAll(casts, cast => cast.Evaluate(row))));
        }
    }

    private async ValueTask<object?[]> EvaluateRowAsync(IReadOnlyList<Expression> row)
    {
        var values = HasSubquery(row)
            ? (await _context.QueryAsync(CreateSelect(row)))[0]
            : Array.ConvertAll(CompileRow(row), value => value.Evaluate([]));
        return [.. row.Zip(values, (expression, value) => expression as DefaultValue ?? value)];
    }

    private Compiled[] CompileRow(IReadOnlyList<Expression> row) => [.. AssignRow(row).Select(_compiler.Compile)];

    private Compiled[] CompileCasts(IReadOnlyList<ResultColumn> results) =>
    [
        .. GetTargets(results.Count).Select((column, index) =>
            _compiler.Assign(new Compiled(results[index].Type, row => row[index]), _encoder.GetColumnType(column))),
    ];

    private IEnumerable<Expression> AssignRow(IReadOnlyList<Expression> row)
    {
        if (row.Count != _insert.Rows[0].Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the rows of VALUES differ in their number of values");
        }

        return row.Zip(
            GetTargets(row.Count),
            (value, column) => Assign(value is DefaultValue ? new Literal(null) : value, column));
    }

    private Expression Assign(Expression value, int column) =>
        Syntax.Assign(value, _encoder.GetColumnType(column), _context.Context);

    private Select CreateSelect(IReadOnlyList<Expression> row)
    {
        Syntax.CheckSingleRow(row, "VALUES");
        return _insert.CreateSelect(AssignRow(row).Select(value => Syntax.CreateItem(value)), from: null, where: null);
    }

    /// <remarks>A literal or parameter that is selected alone takes the type of its column, as in VALUES.</remarks>
    private async Task<Select> CreateSelectAsync(QueryExpression query)
    {
        if (query.Branches is not [{ Select.Items: var items }] || !items.Any(IsUntyped))
        {
            return CreateSelect(query);
        }

        var columns = new Queue<int>(await FindUntypedTargetsAsync(query, items));
        var typed = items.Select(
            item => IsUntyped(item) ? item with { Value = Assign(item.Value!, columns.Dequeue()) } : item);
        return CreateSelect(ReplaceItems(query, typed));
    }

    private Select CreateSelect(QueryExpression query) =>
        _insert.CreateSelect(new QueryBranch(SetOperator.UnionAll, Select: null, query));

    /// <returns>The target column of each untyped item.</returns>
    private async Task<IEnumerable<int>> FindUntypedTargetsAsync(QueryExpression query, IReadOnlyList<SelectItem> items)
    {
        if (!items.Any(item => item.IsAll))
        {
            return GetTargets(items.Count).Where((_, index) => IsUntyped(items[index]));
        }

        var results = await _context.DescribeAsync(CreateSelect(CreateProbe(query)));
        return GetTargets(results.Count).Where((_, index) => results[index].Name == UntypedMark);
    }

    /// <summary>The target column for each value of a row.</summary>
    private int[] GetTargets(int valueCount)
    {
        if (valueCount > _columns.Length)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the INSERT gives more values than it has columns");
        }

        if (valueCount < _insert.Columns.Count)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the INSERT gives fewer values than it has columns");
        }

        return _columns[..valueCount];
    }
}
