using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// The row positions of the columns that are available without decoding a record's value. A position is -1 if the row
/// has no such column.
/// </summary>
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

/// <summary>
/// Finds the records that cannot satisfy a query's conditions, so that they need not be fetched or decoded.
/// </summary>
/// <remarks>
/// The pruner decides only by evaluating the query's own compiled conditions, and the query applies those conditions
/// again to the remaining rows. A condition that throws excludes no records. The pruner therefore needs no rules of its
/// own for types and casts, and cannot disagree with the query.
/// </remarks>
internal sealed class ScanPruner
{
    /// <summary>The end of the year 9999. Consumers report no later time.</summary>
    private const long MaxTimeMs = 253_402_300_799_999;

    private readonly Scope _scope;
    private readonly RecordColumns _columns;
    private readonly FunctionCatalog _functions;
    private readonly IExpressionCompiler _compiler;
    private readonly IReadOnlyList<Expression> _allConditions;

    /// <summary>The conditions that need no column of the record's value.</summary>
    private readonly List<Expression> _recordConditions;
    private readonly Compiled[] _compiledRecordConditions;

    /// <param name="conditions">Valid conditions, all of which a row must satisfy.</param>
    public ScanPruner(
        Scope scope, RecordColumns columns, IReadOnlyList<Expression> conditions, FunctionCatalog functions)
    {
        _scope = scope;
        _columns = columns;
        _functions = functions;
        _compiler = functions.CreateCompiler(scope);
        _allConditions = conditions;
        _recordConditions =
        [
            .. conditions.Where(
                condition => Names.GetColumnReferences(condition).Count > 0 && CanEvaluateWithoutValue(condition)),
        ];
        _compiledRecordConditions = [.. _recordConditions.Select(_compiler.Condition)];
    }

    /// <summary>Whether <see cref="Admits"/> tests anything.</summary>
    public bool HasConditions => _compiledRecordConditions.Length > 0;

    /// <summary>
    /// Whether a condition tested by <see cref="Admits"/> has a subexpression, such as a cast, that can fail. The
    /// failure evaluates to null, and the record then counts as dropped.
    /// </summary>
    public bool CanDropRecords => !_functions.Dialect.Rules.HasThreeValuedLogic
        && _recordConditions.SelectMany(condition => condition.All).Any(CanFail);

    /// <summary>Whether a record may satisfy the conditions.</summary>
    /// <param name="row">Has the columns of <see cref="RecordColumns"/>.</param>
    public bool Admits(object?[] row)
    {
        foreach (var condition in _compiledRecordConditions)
        {
            if (EvaluateCondition(condition, row) == false)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The partitions, offsets and times that have to be fetched.</summary>
    /// <remarks>
    /// An upper time bound cannot limit the range: producers choose timestamps, so an old one may occur at any offset.
    /// </remarks>
    public RecordRange ComputeRange()
    {
        var partitionConditions = _compiledRecordConditions.Where(
            (_, index) => UsesOnlyPartition(_recordConditions[index])).ToList();
        return new RecordRange(
            HasPartition: partition => MaySatisfy(partitionConditions, _columns.Partition, partition),
            FromOffset: FindBounds(_columns.Offset, isLower: true, long.MaxValue).Append(0).Max(),
            EndOffset: FindBounds(_columns.Offset, isLower: false, long.MaxValue).Append(long.MaxValue).Min(),
            FromTimeMs: FindBounds(_columns.Time, isLower: true, MaxTimeMs).Append(0).Max());

        bool UsesOnlyPartition(Expression condition) =>
            Names.GetColumnReferences(condition).TrueForAll(column => IsColumn(column, _columns.Partition));
    }

    /// <summary>
    /// The columns whose smallest and largest values can show that a block of records has no matching row.
    /// </summary>
    public List<BoundedColumn> FindBoundedColumns() =>
        [.. Enumerable.Range(0, _scope.Columns.Count).Select(FindBoundedColumn).OfType<BoundedColumn>()];

    private static bool CanFail(Expression expression) => expression switch
    {
        Cast or ArrayOf => true,
        In list => !list.Values.All(value => value is Literal { Value: string or int or long }),
        _ => false,
    };

    private bool MaySatisfy(List<Compiled> conditions, int column, object value) =>
        conditions.TrueForAll(condition => EvaluateCondition(condition, CreateProbeRow(column, value)) != false);

    /// <returns>Null if evaluating the condition throws.</returns>
    private static bool? EvaluateCondition(Compiled condition, object?[] row)
    {
        try
        {
            return condition.Evaluate(row) is true;
        }
        catch (Exception e)
            when (e is SqlException or ArithmeticException or FormatException or ArgumentException
                or InvalidCastException)
        {
            return null;
        }
    }

    /// <summary>
    /// For each comparison of a column with a constant: the first value that satisfies a lower bound, or exceeds an
    /// upper bound.
    /// </summary>
    private IEnumerable<long> FindBounds(int column, bool isLower, long max) =>
        CompileBoundConditions(column, isLower)
            .Select(comparison => FindFirstValue(comparison, column, isLower, max))
            .OfType<long>();

    /// <summary>The comparisons with constants that bound a column from below, or from above.</summary>
    private List<Compiled> CompileBoundConditions(int column, bool isLower)
    {
        var inclusiveOperator = isLower ? ">=" : "<=";
        var bounds = new List<Compiled>();
        foreach (var comparison in _allConditions.SelectMany(condition => FindComparisons(condition, column)))
        {
            if (comparison.Operator == "=")
            {
                bounds.Add(_compiler.Condition(comparison with { Operator = inclusiveOperator }));
            }
            else if (comparison.Operator.StartsWith('>') == isLower)
            {
                bounds.Add(_compiler.Condition(comparison));
            }
        }

        return bounds;
    }

    /// <returns>Null if the column has no whole numbers or times, or no bounds.</returns>
    private BoundedColumn? FindBoundedColumn(int column)
    {
        var type = _scope.Columns[column].Type;
        var isInt = type == SqlType.Integer || type == SqlType.Date;
        var isLong = type == SqlType.Bigint || type == SqlType.Timestamp || type == _functions.Dialect.TimeType;
        var isIntegral = isInt || isLong;
        if (column == _columns.Partition || column == _columns.Offset || !isIntegral)
        {
            return null;
        }

        // Around a daylight saving change, a later local time can be an earlier instant, so widen the range.
        var hasClockChanges = type == SqlType.Timestamp && _functions.Dialect.Zone.GetAdjustmentRules().Length > 0;
        var slackMs = hasClockChanges ? 2 * Values.MsPerDay : 0;
        var lowerBounds = CompileBoundConditions(column, isLower: true);
        var upperBounds = CompileBoundConditions(column, isLower: false);
        if (lowerBounds.Count == 0 && upperBounds.Count == 0)
        {
            return null;
        }

        return new BoundedColumn(column, _columns.Has(column), MayMatch);

        bool MayMatch(long min, long max) =>
            MaySatisfy(lowerBounds, column, ToColumnValue((Int128)max + slackMs))
            && MaySatisfy(upperBounds, column, ToColumnValue((Int128)min - slackMs));

        object ToColumnValue(Int128 value) => isInt ? (object)(int)value : long.CreateSaturating(value);
    }

    /// <summary>
    /// Binary search for the smallest column value at which a comparison gives the expected result. The comparison
    /// must be monotonic. Returns null if it throws.
    /// </summary>
    private long? FindFirstValue(Compiled comparison, int column, bool expectedResult, long max)
    {
        var low = 0L;
        var high = max;
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            if (EvaluateCondition(comparison, CreateProbeRow(column, middle)) is not { } holds)
            {
                return null;
            }

            if (holds == expectedResult)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }

    /// <summary>The comparisons with constants that a condition implies, each with the column on its left.</summary>
    private IEnumerable<Binary> FindComparisons(Expression condition, int column)
    {
        if (condition is Between between)
        {
            var lower = FindComparisons(new Binary(">=", between.Value, between.Low), column);
            var upper = FindComparisons(new Binary("<=", between.Value, between.High), column);
            return lower.Concat(upper);
        }

        if (condition is not Binary { Operator: "=" or "<" or "<=" or ">" or ">=" } comparison)
        {
            return [];
        }

        if (IsColumn(comparison.Left, column) && IsConstant(comparison.Right))
        {
            return [comparison];
        }

        if (IsColumn(comparison.Right, column) && IsConstant(comparison.Left))
        {
            return [new Binary(MirrorOperator(comparison.Operator), comparison.Right, comparison.Left)];
        }

        return [];
    }

    private static string MirrorOperator(string symbol) => symbol switch
    {
        "<" => ">",
        "<=" => ">=",
        ">" => "<",
        ">=" => "<=",
        _ => "=",
    };

    private bool IsConstant(Expression expression) =>
        Names.GetColumnReferences(expression).Count == 0 && CanEvaluateWithoutValue(expression);

    private bool IsColumn(Expression expression, int column) =>
        expression is ColumnReference reference && _scope.Find(reference) == column;

    private object?[] CreateProbeRow(int column, object value)
    {
        var row = new object?[_scope.Columns.Count];
        row[column] = value;
        return row;
    }

    /// <summary>
    /// Whether an expression needs no column of the record's value, and gives the same result each time.
    /// </summary>
    private bool CanEvaluateWithoutValue(Expression expression) => expression switch
    {
        Literal or Parameter => true,
        ColumnReference reference => _columns.Has(_scope.Find(reference)),
        Binary or Unary or Between or In or Like or IsNull or Cast or Quantified or ArrayOf =>
            expression.Parts.All(CanEvaluateWithoutValue),
        _ => _functions.Dialect.Rules.MarksConstants && !expression.All.Any(part => part is ColumnReference or Computed)
            && _compiler.Compile(expression).IsConstant,
    };
}
