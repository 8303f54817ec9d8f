using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The positions in a row of the columns that a record has without its value; -1 for those that the row lacks.</summary>
/// <param name="Keys">How many of the first columns come from the key.</param>
internal sealed record RecordColumns(int Keys, int Time, int Partition, int Offset)
{
    public bool Has(int column) => column < Keys || column == Time || column == Partition || column == Offset;

    public void Fill(object?[] row, in StoredRecord record)
    {
        if (Time >= 0)
        {
            row[Time] = record.TimestampMs;
        }

        if (Partition >= 0)
        {
            row[Partition] = record.Partition;
        }

        if (Offset >= 0)
        {
            row[Offset] = record.Offset;
        }
    }
}

/// <summary>Finds the records that cannot satisfy a query's conditions, so that they need not be fetched or decoded.</summary>
/// <remarks>
/// Every decision is made by the compiled conditions themselves, and the query applies them to the remaining rows again. A condition that fails
/// excludes nothing. So pruning needs no knowledge of types and casts, and cannot disagree with the query about them.
/// </remarks>
internal sealed class ScanPruner
{
    /// <summary>The end of the year 9999. Consumers report no later time.</summary>
    private const long MaxTimeMs = 253_402_300_799_999;

    private readonly Scope _scope;
    private readonly RecordColumns _columns;
    private readonly FunctionCatalog _functions;
    private readonly IExpressionCompiler _compiler;
    private readonly IReadOnlyList<Expression> _all;

    /// <summary>The conditions that need no column of the record's value.</summary>
    private readonly List<Expression> _conditions;
    private readonly Compiled[] _compiled;

    /// <param name="conditions">Valid conditions, all of which a row must satisfy.</param>
    public ScanPruner(Scope scope, RecordColumns columns, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
    {
        _scope = scope;
        _columns = columns;
        _functions = functions;
        _compiler = functions.CreateCompiler(scope);
        _all = conditions;
        _conditions = [.. conditions.Where(condition => Names.ColumnsOf(condition).Count > 0 && NeedsNoValue(condition))];
        _compiled = [.. _conditions.Select(_compiler.Condition)];
    }

    /// <summary>Whether <see cref="Admits"/> tests anything.</summary>
    public bool HasConditions => _compiled.Length > 0;

    /// <summary>Whether a part of a condition of <see cref="Admits"/> can fail and count as null, which drops the record.</summary>
    public bool MayDrop => !_functions.Dialect.Rules.HasThreeValuedLogic && _conditions.SelectMany(condition => condition.All)
        .Any(part => part is Cast or ArrayOf || (part is In @in && !@in.Values.All(value => value is Literal { Value: string or int or long })));

    /// <summary>Whether a record may satisfy the conditions.</summary>
    /// <param name="row">Has the columns of <see cref="RecordColumns"/>.</param>
    public bool Admits(object?[] row)
    {
        foreach (var condition in _compiled)
        {
            if (Test(condition, row) == false)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The partitions, offsets and times that have to be fetched.</summary>
    /// <remarks>Time has no upper bound here: producers choose timestamps, so an old one may stand at any offset.</remarks>
    public RecordRange Range()
    {
        var ofPartition =
            _compiled.Where((_, index) => Names.ColumnsOf(_conditions[index]).TrueForAll(column => Is(column, _columns.Partition))).ToList();
        return new RecordRange(
            partition => ofPartition.TrueForAll(condition => Test(condition, RowWith(_columns.Partition, partition)) != false),
            Bounds(_columns.Offset, isLower: true, long.MaxValue).Append(0).Max(),
            Bounds(_columns.Offset, isLower: false, long.MaxValue).Append(long.MaxValue).Min(),
            Bounds(_columns.Time, isLower: true, MaxTimeMs).Append(0).Max());
    }

    /// <summary>The columns whose smallest and largest values can show that a block of records has no matching row.</summary>
    public List<BoundedColumn> BoundedColumns() => [.. Enumerable.Range(0, _scope.Columns.Count).Select(Bounded).OfType<BoundedColumn>()];

    /// <returns>Null if the condition fails.</returns>
    private static bool? Test(Compiled condition, object?[] row)
    {
        try
        {
            return condition.Evaluate(row) is true;
        }
        catch (Exception e) when (e is SqlException or ArithmeticException or FormatException or ArgumentException or InvalidCastException)
        {
            return null;
        }
    }

    /// <summary>For each comparison of a column with a constant: the first value that satisfies a lower bound, or exceeds an upper bound.</summary>
    private IEnumerable<long> Bounds(int column, bool isLower, long max) =>
        Limits(column, isLower).Select(comparison => First(comparison, column, isLower, max)).OfType<long>();

    /// <summary>The comparisons with constants that bound a column from below, or from above.</summary>
    private List<Compiled> Limits(int column, bool isLower) =>
    [
        .. _all.SelectMany(condition => ComparisonsOf(condition, column))
            .Where(comparison => comparison.Operator == "=" || comparison.Operator.StartsWith('>') == isLower)
            .Select(comparison => comparison.Operator == "=" ? comparison with { Operator = isLower ? ">=" : "<=" } : comparison)
            .Select(_compiler.Condition)
    ];

    /// <returns>Null if the column has no whole numbers or times, or no bounds.</returns>
    private BoundedColumn? Bounded(int column)
    {
        var type = _scope.Columns[column].Type;
        var isSmall = type == SqlType.Integer || type == SqlType.Date;
        var isLarge = type == SqlType.Bigint || type == SqlType.Timestamp || type == _functions.Dialect.TimeType;
        if (column == _columns.Partition || column == _columns.Offset || !(isSmall || isLarge))
        {
            return null;
        }

        // Where clocks are put forward, a later local time can be an earlier moment.
        var slack = type == SqlType.Timestamp && _functions.Dialect.Zone.GetAdjustmentRules() is [_, ..] ? 2 * Values.MsPerDay : 0;
        var lower = Limits(column, isLower: true);
        var upper = Limits(column, isLower: false);
        return lower.Count + upper.Count == 0
            ? null
            : new BoundedColumn(column, _columns.Has(column), (min, max) => Allow(lower, (Int128)max + slack) && Allow(upper, (Int128)min - slack));

        bool Allow(List<Compiled> limits, Int128 value) =>
            limits.TrueForAll(limit => Test(limit, RowWith(column, isSmall ? (object)(int)value : long.CreateSaturating(value))) != false);
    }

    /// <summary>Bisects a comparison, whose result changes at most once as the column grows.</summary>
    private long? First(Compiled comparison, int column, bool wanted, long max)
    {
        var low = 0L;
        var high = max;
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            if (Test(comparison, RowWith(column, middle)) is not { } holds)
            {
                return null;
            }

            (low, high) = holds == wanted ? (low, middle) : (middle + 1, high);
        }

        return low;
    }

    /// <summary>The comparisons with constants that a condition implies, each with the column on its left.</summary>
    private IEnumerable<Binary> ComparisonsOf(Expression condition, int column) => condition switch
    {
        Between between => ComparisonsOf(new Binary(">=", between.Value, between.Low), column)
            .Concat(ComparisonsOf(new Binary("<=", between.Value, between.High), column)),
        Binary { Operator: "=" or "<" or "<=" or ">" or ">=" } binary when Is(binary.Left, column) && IsConstant(binary.Right) => [binary],
        Binary { Operator: "=" or "<" or "<=" or ">" or ">=" } one when Is(one.Right, column) && IsConstant(one.Left) =>
            [new Binary(one.Operator switch { "<" => ">", "<=" => ">=", ">" => "<", ">=" => "<=", _ => "=" }, one.Right, one.Left)],
        _ => [],
    };

    private bool IsConstant(Expression expression) => Names.ColumnsOf(expression).Count == 0 && NeedsNoValue(expression);

    private bool Is(Expression expression, int column) => expression is ColumnReference reference && _scope.Find(reference) == column;

    private object?[] RowWith(int column, object value)
    {
        var row = new object?[_scope.Columns.Count];
        row[column] = value;
        return row;
    }

    /// <summary>Whether an expression needs no column of the record's value, and gives the same result each time.</summary>
    private bool NeedsNoValue(Expression expression) => expression switch
    {
        Literal or Parameter => true,
        ColumnReference reference => _columns.Has(_scope.Find(reference)),
        Binary or Unary or Between or In or Like or IsNull or Cast or Quantified or ArrayOf => expression.Parts.All(NeedsNoValue),
        _ => _functions.Dialect.Rules.MarksConstants && !expression.All.Any(part => part is ColumnReference or Computed)
            && _compiler.Compile(expression).IsConstant,
    };
}
