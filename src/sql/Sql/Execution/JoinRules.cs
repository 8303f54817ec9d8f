using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Checks that a join is supported.</summary>
/// <param name="isForeignKeyJoin">
/// Whether it is a foreign-key join: rows of the left table refer to rows of the right table.
/// </param>
internal sealed class JoinRules(JoinSide left, JoinSide right, JoinClause clause, bool isForeignKeyJoin)
{
    private string JoinText => $"{left.Input.Sources[^1].Name} {clause.Kind} {right.Input.Source.Name}";

    /// <summary>The kind of the join as SQL spells it.</summary>
    private string KindText => clause.Kind == "OUTER" ? "FULL OUTER" : clause.Kind;

    /// <exception cref="SqlException">The join is not supported.</exception>
    public void Check(Binary on, JoinPartitioning partitioning)
    {
        var condition = $"{ExpressionText.Of(on.Left)} = {ExpressionText.Of(on.Right)}";
        CheckWindows(partitioning);
        CheckStreamAndTableCombination();
        if (right.Input.IsTable && !right.IsKey)
        {
            if (left.Input.IsTable)
            {
                throw new SqlException(
                    $"The right table is looked up by its primary key, which {condition} does not name. "
                        + "Compare with that key, or swap the tables.");
            }

            throw new SqlException(
                $"A stream looks up a table by its primary key, which {condition} does not name. Compare with that key.");
        }

        if (isForeignKeyJoin && clause.Kind is "OUTER" or "RIGHT")
        {
            throw new SqlException(
                $"A join by foreign key cannot be a {KindText} JOIN ({JoinText}). Use JOIN or LEFT JOIN.");
        }

        if (isForeignKeyJoin && left.Input is JoinedInput)
        {
            throw new SqlException(
                $"{condition} joins by foreign key, which only the first join of a query can do. Put it first, or into a query of its own.");
        }

        if (left.On.Type != right.On.Type)
        {
            throw new SqlException(
                $"{ExpressionText.Of(left.Expression)} is {left.On.Type} and {ExpressionText.Of(right.Expression)} is {right.On.Type}, but a join "
                    + "needs one type on both sides. CAST one of them.");
        }
    }

    private void CheckStreamAndTableCombination()
    {
        var isLeftTable = left.Input.IsTable;
        var isRightTable = right.Input.IsTable;
        if (isLeftTable && !isRightTable)
        {
            throw new SqlException($"A table cannot be on the left of a stream ({JoinText}). Put the stream first.");
        }

        if (!isLeftTable && !isRightTable && clause.Before is null)
        {
            throw new SqlException(
                "A join of two streams needs to know how far apart in time its rows may be. Add WITHIN, as in WITHIN 1 HOUR.");
        }

        if (isRightTable && clause.Before is not null)
        {
            var leftKind = isLeftTable ? "table" : "stream";
            throw new SqlException(
                $"WITHIN is for two streams, and this join of a {leftKind} with a table uses the table's current rows. "
                    + "Remove WITHIN.");
        }

        if (!isLeftTable && isRightTable && clause.Kind is "OUTER" or "RIGHT")
        {
            throw new SqlException(
                $"Only the stream's rows drive a join with a table, so it cannot be a {KindText} JOIN "
                    + $"({JoinText}). Use JOIN or LEFT JOIN.");
        }
    }

    /// <summary>
    /// Windowed keys can be joined only with windowed keys, and windowed records cannot be repartitioned.
    /// </summary>
    private void CheckWindows(JoinPartitioning partitioning)
    {
        var leftWindow = left.Input.Window;
        var rightWindow = right.Input.Window;
        if ((leftWindow is null) != (rightWindow is null))
        {
            static string DescribeWindow(WindowClause? window) => window?.Kind ?? "not";
            throw new SqlException(
                $"Both sides of a join need windows in their keys, or neither: `{GetSourceAlias(left)}` is {DescribeWindow(leftWindow)} windowed, and `{GetSourceAlias(right)}` "
                    + $"is {DescribeWindow(rightWindow)} windowed.");
        }

        if (leftWindow is null || rightWindow is null)
        {
            return;
        }

        if (leftWindow.IsSession != rightWindow.IsSession)
        {
            throw new SqlException(
                $"Keys with {leftWindow.Kind} windows never equal keys with {rightWindow.Kind} windows. Join sessions with sessions, and windows of a fixed "
                    + "size with each other.");
        }

        var haveSameKeyBytes = leftWindow.Kind == rightWindow.Kind
            && leftWindow.Size == rightWindow.Size
            && left.Input.Source.KeyFormat == right.Input.Source.KeyFormat;
        var needsKeyConversion = partitioning.Source is not null && !haveSameKeyBytes;
        if (!left.IsKey || !right.IsKey || needsKeyConversion)
        {
            throw QueryRules.CreateWindowedRepartitionError();
        }
    }

    private static string GetSourceAlias(JoinSide side) =>
        side.Expression.All.OfType<ColumnReference>().Select(side.Input.Scope.TryFind).First()!.Source!;
}
