using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>Groups rows by the values of some expressions and by window. Groups are returned in the order of their first rows.</summary>
internal sealed class Grouping
{
    private readonly Relation _input;
    private readonly WindowClause? _window;
    private readonly Run _run;
    private readonly List<Compiled> _groups;
    private readonly List<string> _texts;
    private readonly Accumulators _functions;

    /// <param name="groups">The grouping expressions. If there are none, all rows form one group, even if there are no rows.</param>
    /// <param name="asked">All expressions that are evaluated for a group.</param>
    public Grouping(
        Relation input, IReadOnlyList<Expression> groups, IEnumerable<Expression> asked, WindowClause? window, FunctionCatalog functions, Run run)
    {
        (_input, _window, _run) = (input, window, run);
        if (window is not null
            && ((window.Size <= TimeSpan.Zero && window.Kind != "SESSION") || (window.Advance <= TimeSpan.Zero && window.Kind == "HOPPING")
                || window.Advance > window.Size))
        {
            throw new SqlException($"A {window.Kind} window needs a size of at least a millisecond, and advances by no more than that.");
        }

        var compiler = new ExpressionCompiler(input.Scope, functions);
        _groups = [.. groups.Select(compiler.Compile)];
        _texts = [.. groups.Select(input.Scope.TextOf)];
        _functions = new Accumulators(asked, input.Scope, functions);
        Rows = Relation.Of(
            [
                .. _groups.Select((group, index) => new ScopeColumn(null, $"$G{index}", group.Type ?? SqlType.String)),
                .. _functions.Types.Select((type, index) => new ScopeColumn(null, $"$A{index}", type)),
                new ScopeColumn(null, "WINDOWSTART", SqlType.Bigint),
                new ScopeColumn(null, "WINDOWEND", SqlType.Bigint),
            ],
            window?.Kind == "SESSION" ? SessionsAsync : ReadAsync);
    }

    /// <summary>A row for each group.</summary>
    public Relation Rows { get; }

    public bool IsGroup(Expression expression) => _texts.Contains(_input.Scope.TextOf(expression));

    /// <summary>Rewrites an expression over the input rows into an expression over <see cref="Rows"/>.</summary>
    /// <exception cref="SqlException">The expression uses a column that is neither grouped nor aggregated.</exception>
    public Expression Rewrite(Expression expression) => expression.ReplaceColumns(part =>
    {
        if (part is Literal)
        {
            return part;
        }

        var text = _input.Scope.TextOf(part);
        var group = _texts.IndexOf(text);
        var function = _functions.IndexOf(text);
        if (group >= 0 || function >= 0)
        {
            return new ColumnReference(null, group >= 0 ? $"$G{group}" : $"$A{function}");
        }

        if (part is ColumnReference reference && !IsBound(reference))
        {
            // If the column does not exist at all, report that error instead.
            _input.Scope.Find(reference);
            throw new SqlException(
                $"Non-aggregate SELECT expression(s) not part of GROUP BY: {reference}. Either add the column to the GROUP BY or remove it "
                    + "from the SELECT.");
        }

        return null;
    });

    private bool IsBound(ColumnReference reference) => reference is { Source: null, Name: "WINDOWSTART" or "WINDOWEND" } && _window is not null;

    private object?[] KeysOf(object?[] row)
    {
        var keys = new object?[_groups.Count];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = Planner.Try(_groups[i], row);
        }

        return keys;
    }

    private async IAsyncEnumerable<object?[]> ReadAsync()
    {
        using var held = _run.Hold();
        var timeOf = _window is null ? _ => null : _input.TimeFor("WINDOW");
        var groups = new Dictionary<SqlKey, (Accumulators.Group Group, long? Start)>();
        await foreach (var row in _input.Read())
        {
            var (keys, arguments) = (KeysOf(row), _functions.ArgumentsOf(row));
            foreach (var start in _window is null ? [null] : StartsAt(timeOf(row) ?? 0, _window))
            {
                var key = new SqlKey(start is null ? keys : [.. keys, start]);
                if (!groups.TryGetValue(key, out var group))
                {
                    held.Add();
                    groups[key] = group = (_functions.Begin(keys), start);
                }

                group.Group.Add(arguments, held);
            }
        }

        if (groups.Count == 0 && _groups.Count == 0 && _window is null)
        {
            yield return _functions.Begin([]).Finish(null, null);
        }

        // A dictionary without removals keeps its insertion order.
        foreach (var (group, start) in groups.Values)
        {
            yield return group.Finish(start, start + (long?)_window?.Size.TotalMilliseconds);
        }
    }

    /// <summary>The starts of the windows that hold a time, the earliest first. None begins before 1970.</summary>
    private static IEnumerable<long?> StartsAt(long time, WindowClause window)
    {
        var (size, advance) = ((long)window.Size.TotalMilliseconds, (long)window.Advance.TotalMilliseconds);
        for (var start = Math.Max(0, time - size + advance) / advance * advance; start <= time; start += advance)
        {
            yield return start;
        }
    }

    /// <summary>
    /// Groups rows into session windows. A session continues as long as the next row is within the gap, so the rows are sorted by time first.
    /// </summary>
    private async IAsyncEnumerable<object?[]> SessionsAsync()
    {
        using var held = _run.Hold();
        var timeOf = _input.TimeFor("WINDOW");
        var groups = new Dictionary<SqlKey, List<(long Time, object?[][] Arguments)>>();
        await foreach (var row in _input.Read())
        {
            held.Add();
            var key = new SqlKey(KeysOf(row));
            if (!groups.TryGetValue(key, out var rows))
            {
                groups[key] = rows = [];
            }

            rows.Add((timeOf(row) ?? 0, _functions.ArgumentsOf(row)));
        }

        foreach (var (key, rows) in groups)
        {
            var (session, start, end) = (default(Accumulators.Group), 0L, 0L);
            foreach (var (time, arguments) in rows.OrderBy(row => row.Time))
            {
                if (session is not null && time - end > _window!.Size.TotalMilliseconds)
                {
                    yield return session.Finish(start, end);
                    session = null;
                }

                start = session is null ? time : start;
                session ??= _functions.Begin(key.Values);
                end = time;
                session.Add(arguments, held);
            }

            yield return session!.Finish(start, end);
        }
    }
}
