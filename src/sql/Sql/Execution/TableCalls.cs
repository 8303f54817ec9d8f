using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>
/// The table functions of a SELECT. Each call adds a column to the row, and the row is repeated for each item of the
/// longest result.
/// </summary>
internal sealed class TableCalls
{
    private readonly List<(string Text, Compiled Items)> _calls = [];

    public TableCalls(List<ResultItem> items, Scope scope, FunctionCatalog functions)
    {
        var compiler = new ExpressionCompiler(scope, functions);
        Items = items.ConvertAll(item => item with { Value = item.Value.Replace(ReplaceCallWithColumn) });
        var callColumns = _calls.Select(
            (call, index) => new ScopeColumn(null, GetColumnName(index), ((ArrayType)call.Items.Type!).Item));
        Scope = new Scope([.. scope.Columns, .. callColumns]);

        Expression? ReplaceCallWithColumn(Expression expression)
        {
            if (expression is not Call call || !functions.HasTableFunction(call.Name))
            {
                return null;
            }

            var index = GetOrAddCall(call, compiler, functions);
            return new ColumnReference(null, GetColumnName(index));
        }
    }

    /// <summary>The selected items, with each call replaced by a reference to its column.</summary>
    public List<ResultItem> Items { get; }

    public Scope Scope { get; }

    public static bool HasTableCall(IEnumerable<ResultItem> items, FunctionCatalog functions) =>
        items.SelectMany(item => item.Value.All).OfType<Call>().Any(call => functions.HasTableFunction(call.Name));

    public KStream<SqlKey, object?[]> Expand(KStream<SqlKey, object?[]> rows)
    {
        if (_calls.Count == 0)
        {
            return rows;
        }

        return rows.FlatMapValues(row => row is null ? [] : Expand(row, RowProblems.Report));
    }

    /// <summary>The rows that one input row expands to.</summary>
    /// <param name="report">Receives the failure if the row expands to no rows because a call failed.</param>
    public IEnumerable<object?[]> Expand(object?[] row, Action<RowProblem?> report)
    {
        // A call that fails counts as an empty list.
        var results = _calls.ConvertAll(call => (List<object?>?)Planner.EvaluateOrNull(call.Items, row) ?? []);
        var count = results.Max(items => items.Count);
        if (count == 0)
        {
            report(RowProblems.TakeFailure(row, null));
        }

        return Enumerable.Range(0, count).Select(CreateRow);

        // Shorter results are padded with nulls.
        object?[] CreateRow(int index) =>
            [.. row, .. results.Select(items => index < items.Count ? items[index] : null)];
    }

    private static string GetColumnName(int index) => $"$T{index}";

    private int GetOrAddCall(Call call, ExpressionCompiler compiler, FunctionCatalog functions)
    {
        var text = ExpressionText.Of(call);
        var index = _calls.FindIndex(entry => entry.Text == text);
        if (index >= 0)
        {
            return index;
        }

        var arguments = call.Arguments.Select(compiler.Compile).ToArray();
        var (function, parameters, result) = functions.Find(
            call.Name, [.. arguments.Select(argument => argument.Type)], FunctionKind.Table);
        arguments = [.. arguments.Select((argument, position) => argument.As(parameters[position]))];
        _calls.Add(
            (text,
                new Compiled(result, row => ExpressionCompiler.Invoke(function, result, arguments, row))
                {
                    Source = call,
                }));
        return _calls.Count - 1;
    }
}
