using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Checks that a join is supported.</summary>
/// <param name="isForeign">Whether it is a foreign-key join: rows of the left table refer to rows of the right table.</param>
internal sealed class JoinRules(JoinSide left, JoinSide right, JoinClause clause, bool isForeign)
{
    private string Names => $"{left.Input.Sources[^1].Name} {clause.Kind} {right.Input.Source.Name}";

    /// <exception cref="SqlException">The join is not supported.</exception>
    public void Check(Binary on, JoinPartitioning partitioning)
    {
        var condition = $"{ExpressionText.Of(on.Left)} = {ExpressionText.Of(on.Right)}";
        CheckWindows(partitioning);
        CheckKinds();
        if (right.Input.IsTable && !right.IsKey)
        {
            throw new SqlException(left.Input.IsTable
                ? $"Invalid join condition: table-table joins require to join on the primary key of the right input table. Got {condition}."
                : $"Invalid join condition: stream-table joins require to join on the table's primary key. Got {condition}.");
        }

        if (isForeign && clause.Kind is "OUTER" or "RIGHT")
        {
            throw new SqlException(
                clause.Kind == "OUTER"
                    ? $"Invalid join type: full-outer join not supported for foreign-key table-table join. Got {Names}."
                    : "RIGHT OUTER JOIN on a foreign key is not supported");
        }

        if (isForeign && left.Input is JoinedInput)
        {
            throw new SqlException(
                $"Invalid join condition: foreign-key table-table joins are not supported as part of n-way joins. Got {condition}.");
        }

        if (left.On.Type != right.On.Type)
        {
            throw new SqlException(
                $"Invalid join condition: types don't match. Got {ExpressionText.Of(left.Expression)}{{{left.On.Type}}} = "
                    + $"{ExpressionText.Of(right.Expression)}{{{right.On.Type}}}.");
        }
    }

    private void CheckKinds()
    {
        var (isLeftTable, isRightTable) = (left.Input.IsTable, right.Input.IsTable);
        if (isLeftTable && !isRightTable)
        {
            throw new SqlException($"Invalid join order: table-stream joins are not supported; only stream-table joins. Got {Names}.");
        }

        if (!isLeftTable && !isRightTable && clause.Before is null)
        {
            throw new SqlException("Stream-Stream joins must have a WITHIN clause specified. None was provided.");
        }

        if (isRightTable && clause.Before is not null)
        {
            throw new SqlException(
                $"A window definition was provided for a {(isLeftTable ? "Table" : "Stream")}-Table join. These joins are not windowed. "
                    + "Please drop the window definition (ie. the WITHIN clause) and try to execute your join again.");
        }

        if (!isLeftTable && isRightTable && clause.Kind is "OUTER" or "RIGHT")
        {
            throw new SqlException(
                $"Invalid join type: {(clause.Kind == "OUTER" ? "full-outer" : "right")} join not supported for stream-table join. Got {Names}.");
        }
    }

    /// <summary>Windowed keys can be joined only with windowed keys, and windowed records cannot be repartitioned.</summary>
    private void CheckWindows(JoinPartitioning partitioning)
    {
        var (one, other) = (left.Input.Window, right.Input.Window);
        if (one is null != other is null)
        {
            static string TextOf(WindowClause? window) => window?.Kind ?? "not";
            throw new SqlException(
                $"Can not join windowed source to non-windowed source.\n`{NameOf(left)}` is {TextOf(one)} windowed\n"
                    + $"`{NameOf(right)}` is {TextOf(other)} windowed");
        }

        if (one is null || other is null)
        {
            return;
        }

        if (one.IsSession != other.IsSession)
        {
            throw new SqlException(
                $"Incompatible windowed sources.\nLeft source: {one.Kind}\nRight source: {other.Kind}\n"
                + "Session windowed sources can only be joined to other session windowed sources, and may still not result in expected "
                + "behaviour as session bounds must be an exact match for the join to work\n"
                + "Hopping and tumbling windowed sources can only be joined to other hopping and tumbling windowed sources");
        }

        var isSame = (one.Kind, one.Size) == (other.Kind, other.Size) && left.Input.Source.KeyFormat == right.Input.Source.KeyFormat;
        if (!left.IsKey || !right.IsKey || (partitioning.Source is not null && !isSame))
        {
            throw QueryRules.NoPartitioningOfWindows();
        }
    }

    private static string NameOf(JoinSide side) => side.Expression.All.OfType<ColumnReference>().Select(side.Input.Scope.TryFind).First()!.Source!;
}
