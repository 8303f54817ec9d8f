using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>A compiled expression over the rows of a step.</summary>
/// <param name="Uses">The columns that it reads.</param>
/// <param name="Column">The column's index if the expression is a column reference; otherwise -1.</param>
internal sealed record RowValue(Compiled Compiled, int[] Uses, int Column = -1, ColumnFact Fact = default)
{
    public SqlType Type => Compiled.Type ?? SqlType.String;

    /// <summary>Evaluates an expression. If the row's data causes an error, reports it and returns null.</summary>
    /// <remarks>
    /// A bad row must not stop a view, neither when it is added nor when it is evaluated again for removal.
    /// </remarks>
    public static object? Evaluate(Compiled value, object?[] row)
    {
        try
        {
            return value.EvaluateOrNull(row, value.Source);
        }
        catch (SqlException e) when (IsDataError(e))
        {
            RowProblems.ReportFailure(e, row, value.Source);
            return null;
        }
    }

    /// <summary>Whether the error has SQLSTATE class 21 (cardinality violation) or 22 (data exception).</summary>
    public static bool IsDataError(SqlException error) => error.State is ['2', '1' or '2', ..];

    /// <summary>The same value after a cast.</summary>
    public RowValue As(Compiled cast) => cast.Type == Compiled.Type ? this : new RowValue(cast, Uses);
}

/// <summary>Defines when a group closes: once the watermark has passed that time, its state can be discarded.</summary>
/// <param name="At">
/// Returns the latest event time at which a record can still change the group with a given key.
/// </param>
internal sealed record Closing(Func<RowKey, long> At);

/// <summary>
/// The state shared by all steps that plan one view. See <see cref="ColumnFact"/> for the term "slack".
/// </summary>
internal sealed class ViewContext(FunctionCatalog functions, ViewOptions options, Run run, RankLimits ranks)
{
    public const string UnboundedStateText = "so its state grows without a bound";

    private int _generatedNameCount;

    public FunctionCatalog Functions => functions;

    public IViewDialect Dialect { get; } = functions.Dialect.Views;

    public ValueCodec Codec { get; } = new(functions.Dialect.Views);

    public ViewOptions Options => options;

    /// <summary>The execution context for the pull query code that views reuse. It cannot read topics.</summary>
    public Run Run => run;

    /// <summary>Plans the parts of the query that read no table.</summary>
    public RelationPlanner PullQueries { get; } = new(functions, run);

    public RankLimits Ranks => ranks;

    /// <summary>The largest amount by which any expression planned so far rounds down or shifts back a time.</summary>
    public long LongestShiftMs { get; private set; }

    public List<Source> Sources { get; } = [];

    /// <summary>
    /// The steps that read <see cref="Sources"/>, each with its source's name. A source may occur repeatedly.
    /// </summary>
    public List<(string Source, ViewNode Node)> SourceSteps { get; } = [];

    public bool FailsOnUnreadable =>
        "true".Equals(
            functions.Settings.GetValueOrDefault("ksql.fail.on.deserialization.error"),
            StringComparison.OrdinalIgnoreCase);

    /// <summary>The planned subqueries of expressions.</summary>
    public Dictionary<Subquery, JoinedSubquery> Subqueries { get; } = [];

    public static SqlException CreateUnsupportedError(string feature, string advice) =>
        SqlError.Of(SqlError.FeatureNotSupported, $"A query cannot be kept current with {feature}. {advice}");

    /// <summary>Notes that the view reads a source, and returns that source.</summary>
    public Source AddSource(Source source)
    {
        if (!Sources.Exists(known => known.Name == source.Name))
        {
            Sources.Add(source);
        }

        return source;
    }

    /// <summary>Creates an internal column with a unique generated name.</summary>
    public ScopeColumn NewColumn(SqlType type) => new(null, $"$V{_generatedNameCount++}", type);

    public RowValue Compile(Expression expression, ViewNode node, bool isCondition = false)
    {
        var compiler = functions.CreateCompiler(node.Scope);
        var compiled = isCondition ? compiler.Condition(expression) : compiler.Compile(expression);
        RejectRelativeTimes(expression, node.Scope);
        int[] uses = [.. Names.GetColumnReferences(expression).Select(node.Scope.Find).Distinct()];
        if (expression is ColumnReference)
        {
            var column = uses[0];
            return new RowValue(compiled, uses, column, node.Facts[column]);
        }

        var fact = new ColumnFact(FindSlackMs(expression, node));
        return new RowValue(compiled with { Source = compiled.Source ?? expression }, uses, Fact: fact);
    }

    /// <summary>
    /// Rejects relative time literals such as 'today' in an otherwise valid expression. After a restart, the literal
    /// would have another value, so the removal of a row would no longer match the row that was added.
    /// </summary>
    public void RejectRelativeTimes(Expression expression, Scope scope)
    {
        var literals = expression.All.OfType<Literal>();
        foreach (var literal in literals.Where(part => part.Value is string text && Dialect.IsRelativeTime(text)))
        {
            try
            {
                // Only the compiler knows whether the literal is used as a time. To find out, substitute a word that is
                // not a valid time: compilation then fails exactly if a time is expected.
                var probe = expression.Replace(part => literal.Equals(part) ? new Literal("word") : null);
                functions.CreateCompiler(scope).Compile(probe);
            }
            catch (SqlException e) when (RowValue.IsDataError(e))
            {
                throw CreateUnsupportedError(
                    $"the time '{literal.Value}', whose value changes without a record", "Write a date.");
            }
        }
    }

    /// <summary>Converts an event-time value to epoch milliseconds. Null counts as the far future.</summary>
    public long ToEpochMs(object? time) => time is null ? long.MaxValue / 2 : Dialect.MillisecondsOf(time);

    /// <summary>
    /// Returns the rule for closing groups. Null unless there is a grace period, and thus a watermark, and a key column
    /// is derived from event time.
    /// </summary>
    /// <param name="slacksMs">The slack of each key column.</param>
    public Closing? FindClosing(IEnumerable<long?> slacksMs)
    {
        if (options.Grace is null)
        {
            return null;
        }

        var slacks = slacksMs.ToList();
        if (slacks.Min() is not { } minSlackMs)
        {
            return null;
        }

        var timeColumn = slacks.IndexOf(minSlackMs);
        return new Closing(key => ToEpochMs(key[timeColumn]) + minSlackMs);
    }

    public Closing? FindClosingForKey(ViewNode node, int[] key) =>
        FindClosing(key.Select(column => node.Facts[column].SlackMs));

    /// <summary>The warning for groups that have a time in their key, and never close.</summary>
    public string? FindWindowWarning(string step, ViewNode node, int[] key)
    {
        var hasEventTimeKey = Array.Exists(key, column => node.Facts[column].SlackMs is not null);
        if (hasEventTimeKey && options.Grace is null)
        {
            return $"{step} keeps all past windows for late records, {UnboundedStateText}. Set grace_period to close them.";
        }

        if (!hasEventTimeKey
            && node.GrowsOverTime
            && Array.Exists(key, column => IsTimeType(node.Scope.Columns[column].Type)))
        {
            return $"{step} goes by a time that is not a stream's event time, {UnboundedStateText}. "
                + "Name the column in the stream's TIMESTAMP property, and set grace_period.";
        }

        return null;
    }

    /// <summary>Returns the slack of a time after it is rounded down or shifted back by the given amount.</summary>
    public long? ShiftSlack(long? slackMs, long earlierMs)
    {
        if (slackMs is null)
        {
            return null;
        }

        LongestShiftMs = Math.Max(LongestShiftMs, earlierMs);
        return slackMs.Value + earlierMs;
    }

    private bool IsTimeType(SqlType type)
    {
        var isDialectTime = type == functions.Dialect.TimeType && !type.IsNumber;
        return type == SqlType.Timestamp || type == SqlType.Date || isDialectTime;
    }

    private long? FindSlackMs(Expression expression, ViewNode node)
    {
        if (expression is ColumnReference column)
        {
            return node.Facts[node.Scope.Find(column)].SlackMs;
        }

        if (Dialect.FindShift(expression, node.Scope) is { } shift)
        {
            return ShiftSlack(FindSlackMs(shift.Time, node), shift.EarlierMs);
        }

        if (expression is Binary { Operator: "+" or "-", Right: Literal { Value: int or long } amount } arithmetic
            && FindSlackMs(arithmetic.Left, node) is { } slackMs)
        {
            var amountMs = Convert.ToInt64(amount.Value, null) * GetUnitMs(arithmetic.Left, node);
            var earlierMs = arithmetic.Operator == "+" ? -amountMs : amountMs;
            return ShiftSlack(slackMs, earlierMs);
        }

        return null;
    }

    /// <summary>The unit of a number that is added to a time: a day for a DATE, and otherwise a millisecond.</summary>
    private long GetUnitMs(Expression time, ViewNode node) =>
        functions.CreateCompiler(node.Scope).Compile(time).Type == SqlType.Date ? Values.MsPerDay : 1;
}
