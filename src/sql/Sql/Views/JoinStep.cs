using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Plans a join of two steps: by their join keys, and by time ranges where a condition bounds them.</summary>
/// <remarks>
/// A column "follows event time" if it is derived from a stream's timestamp. Its slack is how far its value can lag
/// behind that timestamp (see <see cref="ColumnFact"/>). With such a column in the key, old state can be discarded.
/// </remarks>
internal sealed class JoinStep
{
    private const long MinBucketMs = 1000;
    private const int MaxBuckets = 1000;
    private const int BucketsPerShift = 8;

    private readonly ViewContext _context;
    private readonly Side _left;
    private readonly Side _right;
    private readonly string _explainDetail;
    private readonly Compiled[] _residualConditions;
    private readonly long?[] _keySlacksMs;
    private readonly Closing? _closing;

    /// <param name="on">The parts of the condition. Their columns are unambiguous among those of both sides.</param>
    /// <param name="keepsLeft">Whether unmatched left rows are in the result.</param>
    public JoinStep(
        ViewNode left,
        ViewNode right,
        IReadOnlyList<Expression> on,
        bool keepsLeft,
        bool keepsRight,
        ViewContext context)
    {
        _context = context;
        var joinedColumns = new ViewNode(null, [.. left.Scope.Columns, .. right.Scope.Columns])
        {
            Build = (_, _) => throw new InvalidOperationException("This step only names the columns of a condition."),
        };
        _explainDetail = PlanText.FormatClause("on", on, joinedColumns);
        var joinKeys = new List<(RowValue Left, RowValue Right)>();
        var residual = new List<Expression>();
        foreach (var condition in on)
        {
            if (FindJoinKey(condition, left, right) is { } joinKey)
            {
                joinKeys.Add(joinKey);
            }
            else
            {
                residual.Add(condition);
            }
        }

        _left = new Side(left.WithColumns(joinKeys.Select(pair => pair.Left), context), left.Width, keepsLeft);
        _right = new Side(right.WithColumns(joinKeys.Select(pair => pair.Right), context), right.Width, keepsRight);
        _keySlacksMs =
        [
            .. joinKeys.Select(pair => RowSteps.MaxIfBothKnown(pair.Left.Fact.SlackMs, pair.Right.Fact.SlackMs)),
        ];
        _closing = context.FindClosing(_keySlacksMs);
        if (_closing is null && context.Options.Grace is not null)
        {
            if (TryAddTimeBuckets(_left, _right, residual) is { } byLeftTime)
            {
                _left = byLeftTime.Point;
                _right = byLeftTime.Range;
                _closing = byLeftTime.Closing;
            }
            else if (TryAddTimeBuckets(_right, _left, residual) is { } byRightTime)
            {
                _left = byRightTime.Range;
                _right = byRightTime.Point;
                _closing = byRightTime.Closing;
            }
        }

        var compiled = residual.ConvertAll(condition => context.Compile(condition, joinedColumns, isCondition: true));
        _residualConditions = [.. compiled.Select(condition => condition.Compiled)];
        _left.Node.MarkNeeded(_left.Key);
        _right.Node.MarkNeeded(_right.Key);
        foreach (var column in compiled.SelectMany(condition => condition.Uses))
        {
            RequireColumn(column);
        }
    }

    private string StateDescription => _closing is null ? "both sides' rows" : "both sides' rows of open windows";

    private string? Warning
    {
        get
        {
            var hasGrowingInput = _left.Node.GrowsOverTime || _right.Node.GrowsOverTime;
            if (_closing is not null || !hasGrowingInput)
            {
                return null;
            }

            return $"A join keeps all rows of a stream, {ViewContext.UnboundedStateText}. Join streams by equal windows or within a range of event time, "
                + "and set grace_period.";
        }
    }

    private string KindName
    {
        get
        {
            if (_left.IsKept)
            {
                return _right.IsKept ? "Full" : "Left";
            }

            return _right.IsKept ? "Right" : "Inner";
        }
    }

    /// <summary>The matching pairs, and the unmatched rows of the outer sides.</summary>
    /// <param name="rightPadding">The right-side values for an unmatched left row. Defaults to all nulls.</param>
    public ViewNode CreateJoinNode(object?[]? rightPadding = null)
    {
        var left = _left;
        var right = _right;
        var leftPadding = new object?[left.Width];
        rightPadding ??= new object?[right.Width];
        var isInnerJoin = !left.IsKept && !right.IsKept;
        return new ViewNode(
            $"{KindName} join{_explainDetail}", [.. left.Columns, .. right.Columns], left.Node, right.Node)
        {
            Facts = [.. GetColumnFacts(left, isPadded: right.IsKept), .. GetColumnFacts(right, isPadded: left.IsKept)],
            Keys = left.IsKept && right.IsKept ? [] : DeriveUniqueKeys(),
            IsAppendOnly = isInnerJoin && left.Node.IsAppendOnly && right.Node.IsAppendOnly,
            StateDescription = StateDescription,
            Warning = Warning,
            OnColumnNeeded = RequireColumn,
            Build = (topology, _) =>
            {
                Func<object?[], object?[]>? padLeftRow = left.IsKept ? row => ConcatRows(row, rightPadding) : null;
                Func<object?[], object?[]>? padRightRow = right.IsKept ? row => ConcatRows(leftPadding, row) : null;
                var leftGroups = GroupByJoinKey(topology, left, FindExtremeFilter(left, right));
                var rightGroups = GroupByJoinKey(topology, right, FindExtremeFilter(right, left));
                if (isInnerJoin)
                {
                    // No step counts the matches, so the condition can test the joined row, which is built only once.
                    var pairs = leftGroups.Join(rightGroups, ConcatRows);
                    return _residualConditions.Length == 0 ? pairs : pairs.Filter(SatisfiesResidualConditions);
                }

                var joined = leftGroups.Join(rightGroups, ConcatRows, CreateResidualTest(), padLeftRow, padRightRow);
                joined = AddRowsWithNullKey(topology, joined, left, padLeftRow);
                return AddRowsWithNullKey(topology, joined, right, padRightRow);
            },
        };
    }

    /// <summary>The left rows, with a last column that says whether a right row matches.</summary>
    public ViewNode CreateSemiJoinNode()
    {
        // Boxed once for all rows.
        object matched = true, unmatched = false;
        object?[] AppendMatchFlag(object?[] row, bool isMatched) =>
            [.. row.AsSpan(0, _left.Width), isMatched ? matched : unmatched];
        return new ViewNode(
            $"Semi join{_explainDetail}",
            [.. _left.Columns, _context.NewColumn(SqlType.Boolean)],
            _left.Node,
            _right.Node)
        {
            Facts = [.. GetColumnFacts(_left, isPadded: false), default],
            Keys = [.. GetUniqueKeys(_left, 0)],
            IsAppendOnly = false,
            GrowsOverTime = _left.Node.GrowsOverTime,
            StateDescription = StateDescription,
            Warning = Warning,
            OnColumnNeeded = column => _left.Node.MarkNeeded(column < _left.Width ? [column] : []),
            Build = (topology, _) =>
            {
                var marked = GroupByJoinKey(topology, _left)
                    .Match(GroupByJoinKey(topology, _right), AppendMatchFlag, CreateResidualTest());
                return AddRowsWithNullKey(topology, marked, _left, row => AppendMatchFlag(row, isMatched: false));
            },
        };
    }

    private static bool HasKey(object?[] row, int[] key)
    {
        foreach (var column in key)
        {
            if (row[column] is null)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Adds an outer side's rows that have a null join key. Such rows can never match, so they bypass the join's state.
    /// </summary>
    private static KRelation<object?[]> AddRowsWithNullKey(
        ViewTopology topology, KRelation<object?[]> joined, Side side, Func<object?[], object?[]>? padUnmatched)
    {
        if (padUnmatched is null || side.Key.Length == 0)
        {
            return joined;
        }

        var withNullKey = topology.GetOrBuild(side.Node).Filter(row => !HasKey(row, side.Key));
        return joined.Concat(withNullKey.Map(padUnmatched));
    }

    private static IEnumerable<UniqueKey> GetUniqueKeys(Side side, int offset) => side.Node.Keys
        .Where(key => Array.TrueForAll(key.Columns, column => column < side.Width))
        .Select(key => new UniqueKey(Array.ConvertAll(key.Columns, column => column + offset), IsEnforced: false));

    /// <summary>Normalizes a comparison to pairs of expressions in which Low is at most High.</summary>
    private static IEnumerable<(Expression Low, Expression High)> GetBounds(Expression condition) => condition switch
    {
        Between range => [(range.Low, range.Value), (range.Value, range.High)],
        Binary { Operator: "<" or "<=" } test => [(test.Left, test.Right)],
        Binary { Operator: ">" or ">=" } test => [(test.Right, test.Left)],
        _ => [],
    };

    private (RowValue Left, RowValue Right)? FindJoinKey(Expression condition, ViewNode left, ViewNode right)
    {
        if (JoinNode.SplitEquality(condition, left.Scope, right.Scope) is not { } operands)
        {
            return null;
        }

        var leftValue = _context.Compile(operands.Left, left);
        var rightValue = _context.Compile(operands.Right, right);
        if (_context.Functions.Dialect.AsHashKeys(leftValue.Compiled, rightValue.Compiled) is not { } hashKeys)
        {
            return null;
        }

        var (leftKey, rightKey) = hashKeys;
        if (_context.Functions.Dialect.FindKeyConversion(leftKey.Type!) is not null)
        {
            // Such a key differs from its value even though it has the same type.
            return (new RowValue(leftKey, leftValue.Uses), new RowValue(rightKey, rightValue.Uses));
        }

        return (leftValue.As(leftKey), rightValue.As(rightKey));
    }

    private ExtremeFilter? FindExtremeFilter(Side side, Side other)
    {
        if (side.IsKept || !side.Node.IsAppendOnly || _context.Options.Layout != ViewLayout.SingleTask)
        {
            return null;
        }

        return ExtremeFilter.Find(side.Key, [.. other.Key.Select(column => other.Node.Facts[column].Group)]);
    }

    private KGroupedRelation<RowKey, object?[]> GroupByJoinKey(
        ViewTopology topology, Side side, ExtremeFilter? filter = null)
    {
        var rows = topology.GetOrBuild(side.Node).Filter(row => HasKey(row, side.Key));
        if (filter is not null)
        {
            rows = filter.Apply(rows, topology, _context.Functions.Dialect.Compare);
        }

        return rows.WithFormat(topology.CreateRowCodec(side.Node))
            .GroupBy(row => new RowKey(row, side.Key), topology.Keys, _closing?.At);
    }

    private void RequireColumn(int column)
    {
        if (column < _left.Width)
        {
            _left.Node.MarkColumnNeeded(column);
        }
        else
        {
            _right.Node.MarkColumnNeeded(column - _left.Width);
        }
    }

    private object?[] ConcatRows(object?[] left, object?[] right) =>
        [.. left.AsSpan(0, _left.Width), .. right.AsSpan(0, _right.Width)];

    private Func<object?[], object?[], bool>? CreateResidualTest()
    {
        if (_residualConditions.Length == 0)
        {
            return null;
        }

        return (left, right) => SatisfiesResidualConditions(ConcatRows(left, right));
    }

    private bool SatisfiesResidualConditions(object?[] joined)
    {
        foreach (var condition in _residualConditions)
        {
            if (!RowSteps.IsSatisfied(condition, joined))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// A joined row can change for as long as records with its join key arrive. After the join, therefore, only the
    /// key columns still follow event time.
    /// </summary>
    private IEnumerable<ColumnFact> GetColumnFacts(Side side, bool isPadded)
    {
        return Enumerable.Range(0, side.Width).Select(column => new ColumnFact(FindSlackMs(column)));

        long? FindSlackMs(int column)
        {
            if (isPadded)
            {
                return null;
            }

            if (column == side.Time.Column)
            {
                return side.Time.SlackMs;
            }

            return _keySlacksMs.ElementAtOrDefault(Array.IndexOf(side.Key, column));
        }
    }

    /// <summary>
    /// A side's unique key stays unique if the other side has at most one row per join key. The combination of one
    /// unique key from each side is always unique.
    /// </summary>
    private List<UniqueKey> DeriveUniqueKeys()
    {
        static bool IsUniqueByJoinKey(Side side) => side.Node.Keys.Any(key => key.Columns.All(side.Key.Contains));
        var left = GetUniqueKeys(_left, 0).ToList();
        var right = GetUniqueKeys(_right, _left.Width).ToList();
        var keys = new List<UniqueKey>();
        if (IsUniqueByJoinKey(_right) && !_right.IsKept)
        {
            keys.AddRange(left);
        }

        if (IsUniqueByJoinKey(_left) && !_left.IsKept)
        {
            keys.AddRange(right);
        }

        if (left.Count > 0 && right.Count > 0)
        {
            keys.Add(left[0] with { Columns = [.. left[0].Columns, .. right[0].Columns] });
        }

        return keys;
    }

    /// <summary>
    /// Handles an interval join, where a time of the point side must lie between two times of the range side. Adds a
    /// time bucket to the join key, so that the state of past buckets can be discarded. Each row of the range side is
    /// copied to every bucket that its range overlaps.
    /// </summary>
    private (Side Point, Side Range, Closing Closing)? TryAddTimeBuckets(
        Side point, Side range, List<Expression> conditions)
    {
        if (FindTimeRange(point, range, conditions) is not { } timeRange || range.IsKept)
        {
            return null;
        }

        var (time, low, high) = timeRange;

        // Estimate the range's length. Slack only bounds how early a time can be: a window's end has no slack, yet can
        // be a whole window later. So the bucket size also takes the longest time shift in the query into account.
        var rangeMs = Math.Max(low.Fact.SlackMs!.Value - high.Fact.SlackMs!.Value, high.Fact.SlackMs.Value);
        var bucketMs = Math.Max(Math.Max(MinBucketMs, rangeMs), _context.LongestShiftMs / BucketsPerShift);
        var slackMs = Math.Max(time.Fact.SlackMs!.Value, low.Fact.SlackMs.Value) + (2 * bucketMs);

        var pointBucket = new RowValue(new Compiled(SqlType.Bigint, row => GetBucket(time, row)), time.Uses);
        var (points, bucket) = point.Node.WithColumns([pointBucket], _context);
        var ranges = range.Node.Expand(
            "Assign time buckets",
            [(_context.NewColumn(SqlType.Bigint), default)],
            [.. low.Uses, .. high.Uses],
            GetBucketsInRange);
        return (
            point with { Node = points, Key = [.. point.Key, bucket[0]], Time = (time.Column, slackMs + MinBucketMs) },
            range with { Node = ranges, Key = [.. range.Key, range.Node.Width] },
            new Closing(key => ((long)key[key.Columns.Length - 1]! * bucketMs) + slackMs));

        long? GetBucket(RowValue value, object?[] row)
        {
            var instant = RowValue.Evaluate(value.Compiled, row);
            return instant is null ? null : _context.ToEpochMs(instant) / bucketMs;
        }

        IEnumerable<object?[]> GetBucketsInRange(object?[] row)
        {
            var lowBucket = GetBucket(low, row);
            var highBucket = GetBucket(high, row);
            if (lowBucket is not { } first || highBucket is not { } last)
            {
                return [];
            }

            if (last - first >= MaxBuckets)
            {
                throw SqlError.Of(
                    SqlError.ProgramLimitExceeded,
                    $"A row's range of time in a join is more than {MaxBuckets} times the usual one.");
            }

            var count = (int)Math.Max(0, last - first + 1);
            return Enumerable.Range(0, count).Select(step => (object?[])[first + step]);
        }
    }

    /// <summary>Finds two bounds that put an event time of one side between two event times of the other.</summary>
    private (RowValue Time, RowValue Low, RowValue High)? FindTimeRange(
        Side point, Side range, List<Expression> conditions)
    {
        var bounds = conditions.SelectMany(GetBounds).ToList();
        foreach (var lower in bounds)
        {
            foreach (var upper in bounds)
            {
                if (ExpressionText.Of(lower.High) != ExpressionText.Of(upper.Low))
                {
                    continue;
                }

                var time = CompileEventTime(point, lower.High);
                var low = CompileEventTime(range, lower.Low);
                var high = CompileEventTime(range, upper.High);
                if (time is null || low is null || high is null)
                {
                    continue;
                }

                if (time.Type == low.Type && time.Type == high.Type)
                {
                    return (time, low, high);
                }
            }
        }

        return null;
    }

    /// <returns>Null unless the expression uses only columns of this side, and follows event time.</returns>
    private RowValue? CompileEventTime(Side side, Expression expression)
    {
        var columns = Names.GetColumnReferences(expression);
        if (columns.Count == 0 || !columns.TrueForAll(side.Node.Scope.HasColumn))
        {
            return null;
        }

        var value = _context.Compile(expression, side.Node);
        return value.Fact.SlackMs is null ? null : value;
    }

    /// <summary>One input of the join.</summary>
    /// <param name="Width">The number of columns that appear in the result. Computed key columns follow them.</param>
    /// <param name="IsKept">Whether this side's unmatched rows appear in the result, as in an outer join.</param>
    private sealed record Side(ViewNode Node, int[] Key, int Width, bool IsKept)
    {
        public Side((ViewNode Node, int[] Key) keyed, int width, bool isKept)
            : this(keyed.Node, keyed.Key, width, isKept)
        {
        }

        /// <summary>The column whose bucket is in the key.</summary>
        public (int Column, long? SlackMs) Time { get; init; } = (-1, null);

        public IEnumerable<ScopeColumn> Columns => Node.Scope.Columns.Take(Width);
    }
}
