using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Execution;

/// <summary>The aggregations that <see cref="Planner"/> cannot run, and the view planner may.</summary>
/// <remarks>Each result is a clause that follows "because", or null if the query is within the limits.</remarks>
internal sealed class AggregationLimits
{
    private readonly Query _query;
    private readonly Input _input;
    private readonly FunctionCatalog _functions;
    private readonly List<string> _groupTexts;

    public AggregationLimits(Query query, Input input, FunctionCatalog functions)
    {
        _query = SelectAliases.ResolveInKeys(query, input.Scope.Columns);
        _input = input;
        _functions = functions;
        _groupTexts = [.. _query.GroupBy.Select(GetQualifiedText)];
    }

    private IEnumerable<Expression> Selected => _query.Items.Select(item => item.Value).OfType<Expression>();

    private IEnumerable<Call> AggregateCalls => Selected.Append(_query.Having)
        .SelectMany(expression => expression?.All ?? [])
        .Where(_functions.IsAggregate)
        .Cast<Call>();

    /// <exception cref="SqlException">The query is invalid for both planners.</exception>
    public string? Find(bool isPush)
    {
        // A push query groups all rows by a constant.
        var hasImplicitGroup = isPush && Selected.SelectMany(value => value.All).Any(_functions.IsAggregate);
        if (_query.GroupBy.Count == 0 && !hasImplicitGroup)
        {
            return "it aggregates without GROUP BY";
        }

        return FindInSources() ?? FindInNames() ?? FindInAggregates() ?? (isPush ? null : FindInStoredResult());
    }

    private string? FindInSources()
    {
        if (_input.Sources.Any(source => source.ValueFormat == "KAFKA"))
        {
            return "it aggregates a source with the value format KAFKA";
        }

        return _query.Window is not null && _input.IsTable ? "it divides a table into windows" : null;
    }

    private string? FindInNames()
    {
        var perRow = _query.GroupBy.Concat(AggregateCalls).Append(_query.Where).OfType<Expression>();
        if (perRow.SelectMany(Names.GetColumnReferences).Any(column => _input.Scope.TryFind(column) is null))
        {
            return "an expression on its rows has a name that is no column of its sources";
        }

        if (_query.Having is { } having && ReadsMoreThanGroups(having))
        {
            return "HAVING reads a bound of the window, or a column that GROUP BY does not name";
        }

        if (_groupTexts.Distinct().Count() < _groupTexts.Count)
        {
            return "GROUP BY names an expression twice";
        }

        var selectsUngrouped = GetResultItems().Exists(item => FindUngroupedColumns(item.Value).Count > 0);
        return selectsUngrouped ? "it selects a column that GROUP BY does not name" : null;
    }

    private string? FindInAggregates()
    {
        var selected = Selected.SelectMany(value => value.All).OfType<Call>();
        if (selected.Any(call => _functions.HasTableFunction(call.Name)))
        {
            return "it both aggregates and calls a table function";
        }

        var compiler = new ExpressionCompiler(_input.Scope, _functions);
        foreach (var call in AggregateCalls)
        {
            if (call.Arguments.SelectMany(argument => argument.All).Any(_functions.IsAggregate))
            {
                return "an aggregate is inside another";
            }

            var aggregate = _functions.FindAggregate(call, [.. call.Arguments.Select(compiler.Compile)]);
            if (_input.IsTable && aggregate.Remove is null)
            {
                return $"{call.Name} cannot take back a row of a table";
            }

            if (_input.Source.ValueFormat == "DELIMITED" && aggregate.State is ArrayType or MapType or StructType)
            {
                return $"the format DELIMITED cannot store the state of {call.Name}";
            }
        }

        return AggregateCalls.Any() ? null : "its GROUP BY has no aggregate";
    }

    private string? FindInStoredResult()
    {
        if (_input.IsTable && _input.Sources.Any(source => source.Window is not null))
        {
            return "it reads a table with windows";
        }

        var selectedTexts = GetResultItems().ConvertAll(item => GetQualifiedText(item.Value));
        if (_groupTexts.Exists(group => selectedTexts.Count(text => text == group) != 1))
        {
            return "it does not select each expression of GROUP BY exactly once";
        }

        return selectedTexts.Count == _groupTexts.Count ? "it selects only its key" : null;
    }

    private bool ReadsMoreThanGroups(Expression having) =>
        Names.GetColumnReferences(having).Exists(IsOwnWindowBound)
        || FindUngroupedColumns(having).Exists(column => SelectAliases.Find(_query, column) is null);

    private List<ResultItem> GetResultItems() =>
        Projection.Of(_query.Items, _input.Scope, _input.Selectable, _functions);

    private List<ColumnReference> FindUngroupedColumns(Expression value)
    {
        var withoutGroupValues = value.ReplaceColumns(part => IsValueOfGroup(part) ? new Literal(null) : null);
        return Names.GetColumnReferences(withoutGroupValues);
    }

    private bool IsValueOfGroup(Expression part) =>
        _functions.IsAggregate(part)
        || _groupTexts.Contains(GetQualifiedText(part))
        || (part is ColumnReference column && IsOwnWindowBound(column));

    private bool IsOwnWindowBound(ColumnReference column) =>
        _query.Window is not null && QueryRules.IsWindowBound(column.Name) && _input.Scope.TryFind(column) is null;

    private string GetQualifiedText(Expression expression) => ExpressionText.Of(_input.QualifyColumns(expression));
}
