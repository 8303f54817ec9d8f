using Milena.Platform;
using Milena.Sql.Parsing;

namespace Milena.Sql;

/// <summary>What went wrong with one row.</summary>
/// <param name="Drop">Why the row is dropped, without any of its values; null if the row is kept.</param>
/// <param name="Error">The failure of an expression, if there is one. It may quote values.</param>
internal sealed record RowProblem(DropCause? Drop, Exception? Error, object?[]? Row)
{
    /// <summary>Whether the record was read, and one of the query's expressions has failed or is null.</summary>
    public bool IsOfExpression { get; init; }

    /// <summary>Whether the record is a table's, whose state counts it until another record replaces it.</summary>
    public bool IsCountedInState { get; init; }

    /// <summary>The expression that has failed; null if it is not known.</summary>
    public Expression? Expression { get; init; }

    /// <summary>Whether the row has made a sum of integers wrap around. The row is kept.</summary>
    public bool IsWrappedSum { get; init; }
}

/// <summary>Reports what goes wrong with single rows, such as an expression that fails and becomes null.</summary>
/// <remarks>
/// The listener is ambient (async-local) rather than a parameter, so it adds no cost to rows that evaluate
/// successfully.
/// </remarks>
internal static class RowProblems
{
    private static readonly AsyncLocal<Action<RowProblem>?> Listener = new();
    private static readonly RowProblem WrappedSum = new(Drop: null, Error: null, Row: null) { IsWrappedSum = true };

    /// <summary>The last failure on this thread. It distinguishes a failed condition from a false condition.</summary>
    [ThreadStatic]
    private static Failure? _failure;

    /// <summary>Sets the listener for the calling method, and for the work that it starts from now on.</summary>
    public static void Listen(Action<RowProblem> listener) => Listener.Value = listener;

    /// <summary>Reports an expression that has failed, and counts as null.</summary>
    /// <param name="expression">Null if it is not known.</param>
    public static void ReportFailure(Exception error, object?[] row, Expression? expression)
    {
        _failure = new Failure(error, row, expression);
        Report(new RowProblem(null, error, row) { IsOfExpression = true, Expression = expression });
    }

    /// <summary>
    /// Forgets the last failure. Called when a query tests a value for null, because the query thereby handles the
    /// failure itself.
    /// </summary>
    public static void ClearFailure() => _failure = null;

    /// <summary>
    /// Returns and clears the failure for a row. Call it right after an expression has excluded the row.
    /// </summary>
    /// <returns>Null unless a part of the expression has failed for this row.</returns>
    public static RowProblem? TakeFailure(object?[]? row, Expression? expression)
    {
        if (_failure is not { } failure || !ReferenceEquals(failure.Row, row))
        {
            return null;
        }

        _failure = null;
        var cause = DescribeFailure(failure.Expression ?? expression);
        return new RowProblem(cause, failure.Error, row) { IsOfExpression = true };
    }

    /// <param name="expression">Null if it is not known.</param>
    public static DropCause DescribeFailure(Expression? expression) =>
        new("an expression cannot be computed", FormatColumnNames(expression));

    /// <summary>Reports a row that is left out because an expression has no value for it.</summary>
    public static void ReportDroppedRow(string cause, Expression expression, object?[]? row)
    {
        var drop = new DropCause(cause, FormatColumnNames(expression));
        var failure = TakeFailure(row, expression);
        Report(new RowProblem(drop, failure?.Error, row) { IsOfExpression = true });
    }

    public static void ReportWrappedSum() => Report(WrappedSum);

    /// <summary>Passes a problem to the listener. Does nothing for null.</summary>
    public static void Report(RowProblem? problem)
    {
        if (problem is not null)
        {
            Listener.Value?.Invoke(problem);
        }
    }

    /// <summary>
    /// Lists the columns that an expression reads, except generated ones, whose names start with '$'.
    /// </summary>
    private static string? FormatColumnNames(Expression? expression)
    {
        if (expression is null)
        {
            return null;
        }

        var allNames = expression.All.OfType<ColumnReference>().Select(column => column.Name);
        var names = allNames.Where(name => !name.StartsWith('$')).Distinct().ToList();
        return names.Count > 0 ? string.Join(", ", names) : null;
    }

    private sealed record Failure(Exception Error, object?[] Row, Expression? Expression);
}
