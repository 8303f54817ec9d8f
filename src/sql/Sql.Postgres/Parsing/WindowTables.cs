using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>
/// Rewrites <c>tumble(source, time, size)</c> and <c>hop(source, time, slide, size)</c> in FROM into subqueries that
/// add the columns <c>window_start</c> and <c>window_end</c>.
/// </summary>
internal static class WindowTables
{
    private const string StartColumn = "window_start";

    /// <param name="relations">The statement's list of referenced relations. The call's source is added to it.</param>
    /// <returns>The subquery, or null if the function is neither <c>tumble</c> nor <c>hop</c>.</returns>
    /// <exception cref="SqlException">The arguments do not fit.</exception>
    public static SourceReference? Find(Call call, List<SourceReference> relations)
    {
        if (call is { Name: "SESSION", Arguments: [ColumnReference, ColumnReference, _] })
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "session windows are not supported in FROM; use WINDOW SESSION in CREATE TABLE … AS");
        }

        if (call.Name is not ("TUMBLE" or "HOP"))
        {
            return null;
        }

        var isHop = call.Name == "HOP";
        var argumentCount = isHop ? 4 : 3;
        if (call.Arguments is not [ColumnReference name, ColumnReference time, ..]
            || call.Arguments.Count != argumentCount)
        {
            var usage = isHop ? "hop(source, time_column, slide, size)" : "tumble(source, time_column, size)";
            throw SqlError.Of(SqlError.UndefinedFunction, $"write {usage}, with intervals such as '1 minute'");
        }

        var source = new SourceReference(name.Name, null) { Schema = name.Source };
        relations.Add(source);

        // For tumble, both indexes refer to the same argument, because its slide equals its size.
        var slide = new Cast(call.Arguments[2], PgTypes.Interval);
        var size = new Cast(call.Arguments[^1], PgTypes.Interval);
        var start = isHop ? CreateHopStarts(time, slide, size) : AlignToSlide(time, slide);
        var end = new Binary("+", new ColumnReference(null, StartColumn), size);
        var sourceWithStart = WithComputedColumn(source, start, StartColumn);
        return WithComputedColumn(sourceWithStart, end, "window_end");
    }

    /// <returns>The arguments of <c>hop</c> from which a call was made; null for any other call.</returns>
    public static (ColumnReference Time, Expression Slide, Expression Size)? FindHopArguments(Call call)
    {
        if (call.Arguments is not [Binary { Left: Call aligned }, ColumnReference time, var slide]
            || aligned.Arguments is not [_, Binary { Right: var size }, _])
        {
            return null;
        }

        var isHop = ExpressionText.Of(call) == ExpressionText.Of(CreateHopStarts(time, slide, size));
        return isHop ? (time, slide, size) : null;
    }

    /// <summary>The starts of all hopping windows that contain a time.</summary>
    private static Call CreateHopStarts(Expression time, Expression slide, Expression size)
    {
        var earliestStart = new Binary("+", AlignToSlide(new Binary("-", time, size), slide), slide);
        return new Call("GENERATE_SERIES", [earliestStart, time, slide]);
    }

    private static Call AlignToSlide(Expression time, Expression slide) =>
        new("DATE_BIN", [slide, time, new Literal("1970-01-01 00:00:00+00")]);

    private static SourceReference WithComputedColumn(SourceReference source, Expression value, string column)
    {
        var select = QueryPlanner.SelectStar with
        {
            Items = [.. QueryPlanner.SelectStar.Items, new SelectItem(value, column, IsAll: false, null)],
            From = source,
        };
        return new SourceReference("", source.Known)
        {
            Query = new([], [new QueryBranch(SetOperator.UnionAll, select, null)], [], null, null),
        };
    }
}
