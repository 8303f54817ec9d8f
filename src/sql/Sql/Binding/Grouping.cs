using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>GROUP BY with its aggregate calls, grouping sets and window. It gives one row for each group.</summary>
/// <remarks>
/// A row has the grouping values ($G), the results of the calls ($A), the number of the grouping set or the start of
/// the window, and the end of the window.
/// </remarks>
internal sealed class Grouping
{
    private const string SetColumn = "$SET";
    private const int MaxGroupingArguments = 31;

    private readonly Scope _input;
    private readonly FunctionCatalog _functions;
    private readonly List<string> _groupTexts;
    private readonly List<string> _callTexts;

    /// <param name="outputs">All expressions that are evaluated for a group.</param>
    public Grouping(
        Scope input,
        IReadOnlyList<Expression> groups,
        IEnumerable<Expression> outputs,
        Query query,
        FunctionCatalog functions,
        Run run)
    {
        _input = input;
        _functions = functions;
        Window = query.Window;
        if (Window is not null)
        {
            TimeWindows.CheckSize(Window);
        }

        Groups = groups;
        CompiledGroups = new(input, rows => [.. groups.Select(functions.CreateCompiler(rows).Compile)]);
        _groupTexts = [.. groups.Select(input.GetCanonicalText)];
        Sets = query.GroupingSets?.Select(ToMembershipFlags).ToArray();
        var aggregates = outputs.SelectMany(expression => expression.All).Where(functions.IsAggregate);
        Calls = [.. aggregates.Cast<Call>().DistinctBy(input.GetCanonicalText)];
        _callTexts = [.. Calls.Select(input.GetCanonicalText)];
        CompiledCalls = new(input, rows => [.. Calls.Select(call => Aggregation.Of(call, rows, functions, run))]);
        var setOrWindowColumn = functions.Dialect.Rules.HasStandardGroups ? SetColumn : "WINDOWSTART";
        Scope = new Scope(
        [
            .. CompiledGroups.Value.Select((group, index) => CreateGroupColumn(index, group.Type ?? SqlType.String)),
            .. CompiledCalls.Value.Select((call, index) => new ScopeColumn(null, $"$A{index}", call.Result)),
            new ScopeColumn(null, setOrWindowColumn, SqlType.Bigint),
            new ScopeColumn(null, "WINDOWEND", SqlType.Bigint),
        ]);
    }

    /// <summary>If there are none, all rows form one group, even if there are no rows.</summary>
    public IReadOnlyList<Expression> Groups { get; }

    public Compilation<Compiled[]> CompiledGroups { get; }

    /// <summary>The distinct calls of aggregate functions.</summary>
    public IReadOnlyList<Call> Calls { get; }

    public Compilation<Aggregation[]> CompiledCalls { get; }

    /// <summary>
    /// Indexed by grouping set, then by grouping expression: whether the set contains the expression. Null if the query
    /// has no grouping sets.
    /// </summary>
    public bool[][]? Sets { get; }

    public WindowClause? Window { get; }

    /// <summary>The columns of a group's row.</summary>
    public Scope Scope { get; }

    public static ScopeColumn CreateGroupColumn(int index, SqlType type) => new(null, $"$G{index}", type);

    /// <summary>The numbers of the sets without expressions. Each has a group even if there are no rows.</summary>
    public IEnumerable<long> FindEmptySets() =>
        (Sets ?? []).Index().Where(set => !set.Item.Contains(true)).Select(set => (long)set.Index);

    /// <summary>Rewrites an expression over the input rows into an expression over <see cref="Scope"/>.</summary>
    /// <exception cref="SqlException">The expression uses a column that is neither grouped nor aggregated.</exception>
    public Expression Rewrite(Expression expression) => expression.ReplaceColumns(part =>
    {
        if (FindColumn(part) is { } column)
        {
            return column;
        }

        if (part is ColumnReference reference && !IsWindowBound(reference))
        {
            throw _functions.Dialect.NotGrouped(reference, expression, _input, _functions);
        }

        var hasGroupingFunction = _functions.Dialect.Rules.HasStandardGroups;
        return hasGroupingFunction && part is Call { Name: "GROUPING" } call ? BindGroupingCall(call) : null;
    });

    /// <returns>The column that has an expression's value; null unless it is a grouping value or a call.</returns>
    public ColumnReference? FindColumn(Expression expression)
    {
        if (expression is Literal)
        {
            return null;
        }

        var text = _input.GetCanonicalText(expression);
        var groupIndex = _groupTexts.IndexOf(text);
        if (groupIndex >= 0)
        {
            return Scope.Columns[groupIndex].ToReference();
        }

        var callIndex = _callTexts.IndexOf(text);
        return callIndex < 0 ? null : Scope.Columns[Groups.Count + callIndex].ToReference();
    }

    /// <summary>Compares by text, because an expression can occur several times in GROUP BY.</summary>
    private bool[] ToMembershipFlags(IReadOnlyList<int> set) =>
        [.. _groupTexts.Select(text => set.Any(index => _groupTexts[index] == text))];

    private bool IsWindowBound(ColumnReference reference) =>
        reference is { Source: null, Name: "WINDOWSTART" or "WINDOWEND" } && Window is not null;

    /// <summary>GROUPING(…): one bit per argument, set if the argument is not in the row's grouping set.</summary>
    private Computed BindGroupingCall(Call call)
    {
        var groups = call.Arguments.Select(argument => _groupTexts.IndexOf(_input.GetCanonicalText(argument))).ToList();
        if (groups.Count is 0 or > MaxGroupingArguments || groups.Contains(-1))
        {
            throw SqlError.Of(
                SqlError.GroupingError,
                $"GROUPING takes 1 to {MaxGroupingArguments} expressions from the GROUP BY of its own query");
        }

        var masks = Sets?.Select(ComputeMask).ToArray() ?? [0];
        return new Computed(
            ExpressionText.Of(call),
            [new ColumnReference(null, SetColumn)],
            set => new Compiled(SqlType.Integer, row => masks[(long?)set[0].Evaluate(row) ?? 0]));

        int ComputeMask(bool[] isInSet)
        {
            var mask = 0;
            foreach (var group in groups)
            {
                mask <<= 1;
                if (!isInSet[group])
                {
                    mask |= 1;
                }
            }

            return mask;
        }
    }
}
