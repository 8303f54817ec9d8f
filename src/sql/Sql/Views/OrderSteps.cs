using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Plans the steps that pick or number rows within partitions: DISTINCT, LIMIT, top-N and window functions.</summary>
internal sealed class OrderSteps(ViewContext context)
{
    /// <summary>One row of those that agree in some columns.</summary>
    /// <param name="title">Null to hide the step in EXPLAIN.</param>
    public ViewNode First(ViewNode all, int[] key, string? title)
    {
        var (input, _) = all.WithColumns(Array.Empty<RowValue>(), context);
        input.Need(key);
        var closing = context.ClosingOf(input, key);
        return new ViewNode(title, input.Scope.Columns, input)
        {
            Selectable = input.Selectable,
            Facts = FactsOf(input, key),
            Keys = [new UniqueKey(key, IsEnforced: true)],
            State = $"{(input.IsAppendOnly ? "the key of each" : "each")} different row{(closing is null ? "" : " of open windows")}",
            Warning = title is null ? null : context.WindowWarning("DISTINCT", input, key),
            OnNeed = input.Need,
            Build = (topology, _) => topology.Group(input, key, closing).First(),
        };
    }

    /// <summary>The first rows of each partition. A last column has their rank.</summary>
    public ViewNode Top(ViewNode all, int[] key, IReadOnlyList<SortColumn> sorts, long limit, Ranking ranking, string detail)
    {
        var (input, _) = all.WithColumns(Array.Empty<RowValue>(), context);
        input.Need(key.Concat(sorts.Select(sort => sort.Column)));
        var closing = context.ClosingOf(input, key);
        var order = new RowOrder(sorts, context.Functions.Dialect.Compare);
        UniqueKey[] own = ranking != Ranking.RowNumber ? [] : [new UniqueKey(limit == 1 ? key : [.. key, input.Width], IsEnforced: true)];
        return new ViewNode($"Top {limit}{detail}", [.. input.Scope.Columns, context.NewColumn(SqlType.Bigint)], input)
        {
            Selectable = input.Selectable,
            Facts = [.. FactsOf(input, key), default],
            Keys = [.. own, .. input.Keys.Select(unique => unique with { IsEnforced = false })],
            IsAppendOnly = false,
            Grows = Array.Exists(key, column => input.Facts[column].SlackMs is not null),
            State = $"{(input.IsAppendOnly ? "the first" : "all")} rows of each {(closing is null ? "" : "open ")}partition",
            Warning = context.WindowWarning("A top-N", input, key) ?? (closing is null && !input.IsAppendOnly && input.Grows
                ? $"A top-N keeps all rows of a growing input because they can change, {ViewContext.Unbounded}. Partition it by a window."
                : null),
            OnNeed = column => input.Need(column < input.Width ? [column] : []),
            Build = (topology, node) => node.IsNeeded(input.Width)
                ? topology.Group(input, key, closing).Top(limit, order, (row, number) => (object?[])[.. row, number], ranking)
                : topology.Group(input, key, closing).Top(limit, order, ranking).Map(row => (object?[])[.. row, null]),
        };
    }

    /// <summary>Adds a column for each function with OVER.</summary>
    /// <param name="values">Each such call in them is replaced by its column.</param>
    /// <param name="correlated">In a subquery, the values that tell the rows of different outer rows apart.</param>
    public ViewNode Windows(ViewNode input, List<Expression> values, IReadOnlyList<Expression> correlated)
    {
        var calls = new List<Call>();
        Names.Extract(values, input.Scope, call => call.Over is not null, calls, "$W");
        var ranks = calls.ConvertAll(call => RankingOf(call) is null ? null : context.Ranks.NewColumn());

        // Only the last step may leave rows out, because the others have to see them all.
        var top = ranks.FindIndex(rank => rank is not null && context.Ranks.LimitOf(rank) is not null);
        var results = new int[calls.Count];
        var scope = input.Scope;
        var byWindow = Enumerable.Range(0, calls.Count).OrderBy(index => index == top)
            .GroupBy(index => index == top ? "" : scope.TextOf(new Call("", []) { Over = calls[index].Over! with { Frame = null } }));
        foreach (var same in byWindow)
        {
            var indexes = same.ToList();
            var over = calls[same.First()].Over!;
            var detail = PlanText.List("per", over.PartitionBy, input) + PlanText.List("by", over.OrderBy.Select(by => by.Value), input);
            (input, var key) = input.WithColumns([.. correlated, .. over.PartitionBy], context);
            (input, var sorted) = input.WithColumns(over.OrderBy.Select(by => by.Value), context);
            var sorts = over.OrderBy.Select((by, index) => new SortColumn(sorted[index], by.IsDescending, by.NullsFirst == true)).ToList();
            if (indexes[0] == top)
            {
                input = Top(input, key, sorts, context.Ranks.LimitOf(ranks[top]!)!.Value, RankingOf(calls[top])!.Value, detail);
                results[top] = input.Width - 1;
                continue;
            }

            var sortedBy = over.OrderBy.Select((by, index) => by with { Value = RowSteps.NameOf(input.Scope.Columns[sorted[index]]) }).ToList();
            var plain = new List<Call>();
            foreach (var call in indexes.Select(index => calls[index]))
            {
                (input, var onColumns) = OnColumns(input, call);
                plain.Add(onColumns with { Over = new Over([], sortedBy, call.Over!.Frame) });
            }

            var order = new RowOrder(sorts, context.Functions.Dialect.Compare);
            foreach (var step in context.Dialect.PlanWindows(plain, order, input.Scope, context.Functions, context.Run).ToList())
            {
                var title = $"Window {string.Join(", ", step.Calls.Select(call => plain[call.Index].Name))}{detail}";
                var uses = step.Calls.SelectMany(call => Names.ColumnsOf(plain[call.Index])).Select(input.Scope.Find).ToList();
                foreach (var (position, call) in step.Calls.Index())
                {
                    results[indexes[call.Index]] = input.Width + position;
                }

                input = Over(input, title, key, sorts, uses, step);
            }
        }

        var last = input;
        var own = last.Scope.Columns.Select((column, index) => (column, last.ColumnOf(index)));
        var named = calls.Select((call, index) => (
            new ScopeColumn(null, $"$W{index}", last.Scope.Columns[results[index]].Type),
            last.ColumnOf(results[index]) with { Fact = new ColumnFact(Rank: top < 0 || top == index ? ranks[index] : null) }));
        return calls.Count == 0 ? last : last.Select([.. own.Where((_, index) => !results.Contains(index)), .. named], last.Selectable);
    }

    private static Ranking? RankingOf(Call call) => call.Name switch
    {
        "ROW_NUMBER" => Ranking.RowNumber,
        "RANK" => Ranking.Rank,
        "DENSE_RANK" => Ranking.DenseRank,
        _ => null,
    };

    /// <summary>A change may now revise any row of its partition, so only the key still follows event time.</summary>
    private static ColumnFact[] FactsOf(ViewNode input, int[] key) =>
        [.. input.Facts.Select((fact, column) => new ColumnFact(key.Contains(column) ? fact.SlackMs : null))];

    /// <summary>Computes the arguments before, so that one that fails is null as everywhere else.</summary>
    private (ViewNode, Call) OnColumns(ViewNode input, Call call)
    {
        Expression OnColumn(Expression value)
        {
            if (Names.ColumnsOf(value).Count == 0 && !JoinedSubquery.IsIn(value, context))
            {
                return value;
            }

            (input, var columns) = input.WithColumns([value], context);
            return RowSteps.NameOf(input.Scope.Columns[columns[0]]);
        }

        var plain = call with { Arguments = [.. call.Arguments.Select(OnColumn)], Filter = call.Filter is null ? null : OnColumn(call.Filter) };
        return (input, plain);
    }

    private ViewNode Over(ViewNode all, string title, int[] key, List<SortColumn> sorts, IEnumerable<int> uses, WindowStep step)
    {
        var (input, _) = all.WithColumns(Array.Empty<RowValue>(), context);
        input.Need(key.Concat(sorts.Select(sort => sort.Column)).Concat(uses));
        var closing = context.ClosingOf(input, key);
        var (time, slackMs) = sorts is [{ IsDescending: false } first, ..] && !step.ReadsAll
            ? (first.Column, input.Facts[first.Column].SlackMs)
            : (-1, null);
        var trims = slackMs is not null && context.Options.Grace is not null;
        var facts = FactsOf(input, key);
        if (slackMs is not null && step.Window.Following is null)
        {
            facts[time] = new ColumnFact(slackMs);
        }

        var window = step.Window with
        {
            TimeMs = trims ? row => context.MillisecondsOf(row[time]) + slackMs!.Value : null,
            Values = new ListCodec(context.Codec),
        };
        return new ViewNode(title, [.. input.Scope.Columns, .. step.Calls.Select(call => context.NewColumn(call.Type))], input)
        {
            Selectable = input.Selectable,
            Facts = [.. facts, .. new ColumnFact[step.Calls.Count]],
            Keys = [.. input.Keys.Select(unique => unique with { IsEnforced = false })],
            IsAppendOnly = false,
            State = $"{(trims ? "the recent" : "all")} rows of each {(closing is null ? "" : "open ")}partition"
                + (step.ReadsAll ? "; a change reads its whole partition" : ""),
            Warning = !input.Grows || trims || closing is not null ? null
                : $"A window function keeps all rows of a stream, {ViewContext.Unbounded}. "
                    + (slackMs is null ? "Order it by event time with a bounded or running frame, and set" : "Set") + " grace_period to limit it.",
            OnNeed = column => input.Need(column < input.Width ? [column] : []),
            Build = (topology, _) => topology.Group(input, key, closing).Over(window, (row, value) => (object?[])[.. row, .. step.ResultsOf(value)]),
        };
    }
}
