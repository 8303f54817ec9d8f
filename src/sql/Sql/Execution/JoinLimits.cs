using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>The joins that <see cref="Planner"/> cannot run, and the view planner can.</summary>
/// <remarks>Each result is a clause that follows "because", or null if the join is within the limits.</remarks>
internal static class JoinLimits
{
    /// <summary>Looks for a join that is neither a windowed join of streams nor a lookup by primary key.</summary>
    /// <param name="sources">The source of FROM, and then that of each join.</param>
    public static string? FindGeneralJoin(Query query, IReadOnlyList<Source> sources)
    {
        if (sources.DistinctBy(source => source.Name).Count() < sources.Count)
        {
            return "it joins a source to itself";
        }

        return query.Joins.Select((join, index) => FindGeneralJoin(join, sources[index + 1]))
            .FirstOrDefault(limit => limit is not null);
    }

    /// <summary>Checks a join that <see cref="FindGeneralJoin(Query, IReadOnlyList{Source})"/> has passed.</summary>
    /// <exception cref="SqlException">The condition is invalid for both planners.</exception>
    public static string? FindInKeyedJoin(Input left, SourceInput right, JoinClause join, FunctionCatalog functions)
    {
        var on = (Binary)join.On;
        var isSwapped = ReadsOnlyFrom(on.Right, left) && ReadsOnlyFrom(on.Left, right);
        var leftOperand = isSwapped ? on.Right : on.Left;
        var rightOperand = isSwapped ? on.Left : on.Right;
        if (!ReadsOnlyFrom(leftOperand, left) || !ReadsOnlyFrom(rightOperand, right))
        {
            return "ON does not compare one source with the other";
        }

        var leftSide = new JoinSide(left, leftOperand, name: "", functions);
        var rightSide = new JoinSide(right, rightOperand, name: "", functions);
        if (leftSide.On.Type != rightSide.On.Type)
        {
            return "ON compares values of different types";
        }

        return FindInKinds(leftSide, rightSide, join) ?? FindInWindows(leftSide, rightSide);
    }

    private static string? FindGeneralJoin(JoinClause join, Source right)
    {
        if (join.On is not Binary { Operator: "=" } equality)
        {
            return "ON is not a single equality";
        }

        if (!right.IsTable)
        {
            return join.Before is null ? "it joins a stream without WITHIN" : null;
        }

        var isLookup = IsPrimaryKey(equality.Left, right, join.Source.Known)
            || IsPrimaryKey(equality.Right, right, join.Source.Known);
        return isLookup ? null : "it does not join a table by its primary key";
    }

    private static string? FindInKinds(JoinSide left, JoinSide right, JoinClause join)
    {
        if (!right.Input.IsTable)
        {
            return left.Input.IsTable ? "a table is on the left of a stream" : null;
        }

        if (!right.IsKey || join.Before is not null)
        {
            return "its join with a table is no plain lookup by the primary key";
        }

        var joinsPrimaryKeys = left.Input.IsTable && left.IsKey;
        if (!joinsPrimaryKeys && join.Kind is "OUTER" or "RIGHT")
        {
            return "a lookup cannot be a right or full join";
        }

        var isLaterForeignKeyJoin = left.Input is JoinedInput { IsTable: true } && !left.IsKey;
        return isLaterForeignKeyJoin ? "only the first join can be by foreign key" : null;
    }

    private static string? FindInWindows(JoinSide left, JoinSide right)
    {
        var leftWindow = left.Input.Window;
        var rightWindow = right.Input.Window;
        if (leftWindow is null && rightWindow is null)
        {
            return null;
        }

        if (leftWindow?.IsSession != rightWindow?.IsSession || !left.IsKey || !right.IsKey)
        {
            return "it does not join windowed keys of one kind";
        }

        var haveSameKeyBytes = leftWindow!.Kind == rightWindow!.Kind
            && leftWindow.Size == rightWindow.Size
            && left.Input.Source.KeyFormat == right.Input.Source.KeyFormat;
        var usesSourceKeys = JoinPartitioning.Of(left, right, alignsStreamToTable: true).Source is not null;
        return usesSourceKeys && !haveSameKeyBytes ? "it joins windowed keys of different formats" : null;
    }

    private static bool ReadsOnlyFrom(Expression expression, Input input)
    {
        var columns = expression.All.OfType<ColumnReference>().ToList();
        return columns.Count > 0 && columns.TrueForAll(column => input.Scope.TryFind(column) is not null);
    }

    private static bool IsPrimaryKey(Expression expression, Source table, string alias)
    {
        if (expression is not ColumnReference column || table.Keys is not [var key])
        {
            return false;
        }

        var refersToTable = column.Source is null || column.Source == alias;
        return refersToTable && key.Name == column.Name;
    }
}
