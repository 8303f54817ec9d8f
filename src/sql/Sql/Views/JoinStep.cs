using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Plans a join of two steps: by their equal values, and by ranges of time where a condition bounds them.</summary>
internal sealed class JoinStep
{
    private const long MinBucketMs = 1000;
    private const int MaxBuckets = 1000;
    private const int BucketsPerShift = 8;

    private readonly ViewContext _context;
    private readonly Side _left;
    private readonly Side _right;
    private readonly string _detail;
    private readonly Compiled[] _conditions;
    private readonly long?[] _slacksMs;
    private readonly Closing? _closing;

    /// <param name="on">The parts of the condition. Their columns are unambiguous among those of both sides.</param>
    /// <param name="keepsLeft">Whether left rows are in the result by themselves.</param>
    public JoinStep(ViewNode left, ViewNode right, IReadOnlyList<Expression> on, bool keepsLeft, bool keepsRight, ViewContext context)
    {
        _context = context;
        var both = new ViewNode(null, [.. left.Scope.Columns, .. right.Scope.Columns])
        {
            Build = (_, _) => throw new InvalidOperationException("This step only names the columns of a condition."),
        };
        _detail = PlanText.List("on", on, both);
        var equal = new List<(RowValue Left, RowValue Right)>();
        var others = new List<Expression>();
        foreach (var condition in on)
        {
            if (HashJoin.SidesOf(condition, left.Scope, right.Scope) is var (first, second)
                && (context.Compile(first, left), context.Compile(second, right)) is var (ofLeft, ofRight)
                && context.Functions.Dialect.AsHashKeys(ofLeft.Compiled, ofRight.Compiled) is var (leftKey, rightKey))
            {
                equal.Add((ofLeft.As(leftKey), ofRight.As(rightKey)));
            }
            else
            {
                others.Add(condition);
            }
        }

        _left = new Side(left.WithColumns(equal.Select(pair => pair.Left), context), left.Width, keepsLeft);
        _right = new Side(right.WithColumns(equal.Select(pair => pair.Right), context), right.Width, keepsRight);
        _slacksMs = [.. equal.Select(pair => RowSteps.Larger(pair.Left.Fact.SlackMs, pair.Right.Fact.SlackMs))];
        _closing = context.ClosingOf(_slacksMs);
        if (_closing is null && context.Options.Grace is not null)
        {
            (_left, _right, _closing) = InBuckets(_left, _right, others) is var (point, range, closing) ? (point, range, closing)
                : InBuckets(_right, _left, others) is var (rightPoint, leftRange, swapped) ? (leftRange, rightPoint, swapped)
                : (_left, _right, null);
        }

        var compiled = others.ConvertAll(condition => context.Compile(condition, both, isCondition: true));
        _conditions = [.. compiled.Select(condition => condition.Compiled)];
        _left.Node.Need(_left.Key);
        _right.Node.Need(_right.Key);
        compiled.ForEach(condition => Array.ForEach(condition.Uses, Need));
    }

    private string State => $"both sides' rows{(_closing is null ? "" : " of open windows")}";

    private string? Warning => _closing is not null || !(_left.Node.Grows || _right.Node.Grows) ? null
        : $"A join keeps all rows of a stream, {ViewContext.Unbounded}. Join streams by equal windows or within a range of event time, "
            + "and set grace_period.";

    /// <summary>The matching pairs, and the kept rows without a partner.</summary>
    /// <param name="noRight">The right columns of a left row without a partner; null for nulls.</param>
    public ViewNode Pairs(IReadOnlyList<ScopeColumn> selectable, object?[]? noRight = null)
    {
        var left = _left;
        var right = _right;
        var noLeft = new object?[left.Width];
        var kind = left.IsKept ? right.IsKept ? "Full" : "Left" : right.IsKept ? "Right" : "Inner";
        noRight ??= new object?[right.Width];
        return new ViewNode($"{kind} join{_detail}", [.. left.Columns, .. right.Columns], left.Node, right.Node)
        {
            Selectable = selectable,
            Facts = [.. FactsOf(left, isPadded: right.IsKept), .. FactsOf(right, isPadded: left.IsKept)],
            Keys = left.IsKept && right.IsKept ? [] : KeysOfPairs(),
            IsAppendOnly = left.Node.IsAppendOnly && right.Node.IsAppendOnly && !left.IsKept && !right.IsKept,
            State = State,
            Warning = Warning,
            OnNeed = Need,
            Build = (topology, _) =>
            {
                Func<object?[], object?[]>? leftAlone = left.IsKept ? row => Pair(row, noRight) : null;
                Func<object?[], object?[]>? rightAlone = right.IsKept ? row => Pair(noLeft, row) : null;
                var joined = Group(topology, left).Join(Group(topology, right), Pair, Condition(), leftAlone, rightAlone);
                return WithKeyless(topology, WithKeyless(topology, joined, left, leftAlone), right, rightAlone);
            },
        };
    }

    /// <summary>The left rows, with a last column that says whether a right row matches.</summary>
    public ViewNode Marks(IReadOnlyList<ScopeColumn> selectable)
    {
        object matched = true, unmatched = false;
        object?[] Marked(object?[] row, bool isMatched) => [.. row.AsSpan(0, _left.Width), isMatched ? matched : unmatched];
        return new ViewNode($"Semi join{_detail}", [.. _left.Columns, _context.NewColumn(SqlType.Boolean)], _left.Node, _right.Node)
        {
            Selectable = selectable,
            Facts = [.. FactsOf(_left, isPadded: false), default],
            Keys = [.. KeysOf(_left, 0)],
            IsAppendOnly = false,
            Grows = _left.Node.Grows,
            State = State,
            Warning = Warning,
            OnNeed = column => _left.Node.Need(column < _left.Width ? [column] : []),
            Build = (topology, _) =>
                WithKeyless(topology, Group(topology, _left).Match(Group(topology, _right), Marked, Condition()), _left, row => Marked(row, false)),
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

    /// <summary>Null equals nothing, so rows with a null in their key need no state.</summary>
    private static KRelation<object?[]> WithKeyless(
        ViewTopology topology, KRelation<object?[]> joined, Side side, Func<object?[], object?[]>? alone) =>
        alone is null || side.Key.Length == 0 ? joined : joined.Concat(topology.Of(side.Node).Filter(row => !HasKey(row, side.Key)).Map(alone));

    private static IEnumerable<UniqueKey> KeysOf(Side side, int offset) => side.Node.Keys
        .Where(key => Array.TrueForAll(key.Columns, column => column < side.Width))
        .Select(key => new UniqueKey(Array.ConvertAll(key.Columns, column => column + offset), IsEnforced: false));

    /// <summary>The comparisons among the conditions, each as "low is at most high".</summary>
    private static IEnumerable<(Expression Low, Expression High)> BoundsOf(Expression condition) => condition switch
    {
        Between range => [(range.Low, range.Value), (range.Value, range.High)],
        Binary { Operator: "<" or "<=" } test => [(test.Left, test.Right)],
        Binary { Operator: ">" or ">=" } test => [(test.Right, test.Left)],
        _ => [],
    };

    private KGroupedRelation<RowKey, object?[]> Group(ViewTopology topology, Side side) => topology.Of(side.Node)
        .Filter(row => HasKey(row, side.Key))
        .Map(row => row, topology.FormatOf(side.Node))
        .GroupBy(row => new RowKey(row, side.Key), topology.Keys, _closing?.At);

    private void Need(int column) => (column < _left.Width ? _left : _right).Node.Need(column < _left.Width ? column : column - _left.Width);

    private object?[] Pair(object?[] left, object?[] right) => [.. left.AsSpan(0, _left.Width), .. right.AsSpan(0, _right.Width)];

    private Func<object?[], object?[], bool>? Condition() => _conditions.Length == 0 ? null : (left, right) =>
    {
        var both = Pair(left, right);
        return Array.TrueForAll(_conditions, condition => RowSteps.Holds(condition, both));
    };

    /// <summary>A row changes as long as its key does, so only the key's columns still follow event time.</summary>
    private IEnumerable<ColumnFact> FactsOf(Side side, bool isPadded) => Enumerable.Range(0, side.Width).Select(column => new ColumnFact(
        isPadded ? null
        : column == side.Time.Column ? side.Time.SlackMs
        : _slacksMs.ElementAtOrDefault(Array.IndexOf(side.Key, column))));

    /// <summary>A side's key stays unique if the other side is unique by the equal columns. Two keys together always are.</summary>
    private List<UniqueKey> KeysOfPairs()
    {
        static bool IsUnique(Side side) => side.Node.Keys.Any(key => key.Columns.All(side.Key.Contains));
        var left = KeysOf(_left, 0).ToList();
        var right = KeysOf(_right, _left.Width).ToList();
        return
        [
            .. IsUnique(_right) && !_right.IsKept ? left : [],
            .. IsUnique(_left) && !_left.IsKept ? right : [],
            .. left.Take(1).SelectMany(_ => right.Take(1), (first, second) => first with { Columns = [.. first.Columns, .. second.Columns] }),
        ];
    }

    /// <summary>
    /// If a time of one side must lie between two of the other, adds a bucket of time to the key, so that past buckets can close. A row of the
    /// other side goes to each bucket that its range touches.
    /// </summary>
    private (Side Point, Side Range, Closing Closing)? InBuckets(Side point, Side range, List<Expression> conditions)
    {
        RowValue? TimeIn(Side side, Expression value) =>
            Names.ColumnsOf(value) is { Count: > 0 } columns && columns.TrueForAll(side.Node.Scope.Has)
            && _context.Compile(value, side.Node) is { Fact.SlackMs: not null } time
                ? time
                : null;
        var bounds = conditions.SelectMany(BoundsOf).ToList();
        var found = bounds.SelectMany(_ => bounds, (lower, upper) => (lower, upper))
            .Where(pair => ExpressionText.Of(pair.lower.High) == ExpressionText.Of(pair.upper.Low))
            .Select(pair => (Time: TimeIn(point, pair.lower.High), Low: TimeIn(range, pair.lower.Low), High: TimeIn(range, pair.upper.High)))
            .FirstOrDefault(times => times.Time is not null && times.Time.Type == times.Low?.Type && times.Time.Type == times.High?.Type);
        if (range.IsKept || found is not ({ } time, { } low, { } high))
        {
            return null;
        }

        // Slack says only how early a time can be. The end of a window has none, and can be a whole window later.
        var rangeMs = Math.Max(low.Fact.SlackMs!.Value - high.Fact.SlackMs!.Value, high.Fact.SlackMs.Value);
        var bucketMs = Math.Max(Math.Max(MinBucketMs, rangeMs), _context.LongestShiftMs / BucketsPerShift);
        var slackMs = Math.Max(time.Fact.SlackMs!.Value, low.Fact.SlackMs.Value) + (2 * bucketMs);
        long? BucketOf(RowValue value, object?[] row) =>
            RowValue.Evaluate(value.Compiled, row) is { } at ? _context.MillisecondsOf(at) / bucketMs : null;
        IEnumerable<object?[]> Buckets(object?[] row) => (BucketOf(low, row), BucketOf(high, row)) is not ({ } first, { } last) ? []
            : last - first < MaxBuckets ? Enumerable.Range(0, (int)Math.Max(0, last - first + 1)).Select(step => (object?[])[first + step])
            : throw SqlError.Of(SqlError.ProgramLimitExceeded, $"A row's range of time in a join is more than {MaxBuckets} times the usual one.");
        var (points, bucket) = point.Node.WithColumns([new RowValue(new Compiled(SqlType.Bigint, row => BucketOf(time, row)), time.Uses)], _context);
        var ranges = range.Node.Expand("Assign time buckets", [(_context.NewColumn(SqlType.Bigint), default)], [.. low.Uses, .. high.Uses], Buckets);
        return (
            point with { Node = points, Key = [.. point.Key, bucket[0]], Time = (time.Column, slackMs + MinBucketMs) },
            range with { Node = ranges, Key = [.. range.Key, range.Node.Width] },
            new Closing(key => ((long)key[key.Columns.Length - 1]! * bucketMs) + slackMs));
    }

    /// <param name="Width">The columns that are in the result. The node has those of computed keys behind them.</param>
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
