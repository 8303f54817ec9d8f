using Milena.Client;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>Plans queries with GROUP BY. The state of a group consists of its grouping values and the state of each aggregate function.</summary>
internal sealed class GroupPlanner
{
    /// <summary>The name prefix of the topic that repartitions rows by group.</summary>
    private const string Topic = "Aggregate-GroupBy";

    private readonly FunctionCatalog _functions;
    private readonly Input _input;
    private readonly Query _query;
    private readonly List<ResultItem> _items;
    private readonly List<Compiled> _groups;
    private readonly List<string> _groupTexts;
    private readonly List<(string Text, Aggregate Aggregate, List<Compiled> Arguments)> _aggregates = [];
    private readonly Scope _scope;
    private readonly ISerde<object?[]> _rows;

    /// <param name="firstSource">As <see cref="Execution.Plan.FirstSource"/>.</param>
    public GroupPlanner(FunctionCatalog functions, Input input, Query query, List<ResultItem> items, Source? firstSource)
    {
        _rows = firstSource is null ? input.Rows : new OriginalColumns(new SourceInput(firstSource, alias: "").Scope.Columns, input.Scope.Columns);
        _functions = functions;
        _input = input;
        _query = query;
        _items = items;
        CheckBounds();
        if (query.GroupBy.SelectMany(group => group.All).OfType<Call>().FirstOrDefault(call => functions.HasAggregate(call.Name)) is { } grouped)
        {
            throw new SqlException($"The aggregate {grouped.Name} is computed from a group, so GROUP BY cannot use it.");
        }

        var compiler = new ExpressionCompiler(input.Scope, functions);
        _groups = [.. query.GroupBy.Select(compiler.Compile)];
        _groupTexts = [.. query.GroupBy.Select(group => ExpressionText.Of(input.Plain(group)))];
        foreach (var call in items.Select(item => item.Value)
            .Concat(query.Having is null ? [] : [query.Having])
            .SelectMany(value => value.All)
            .OfType<Call>()
            .Where(call => functions.HasAggregate(call.Name)))
        {
            Add(call, compiler);
        }

        if (_aggregates.Count == 0)
        {
            // Compile first: the user may have meant a function that does not exist, and should get that error.
            items.ForEach(item => compiler.Compile(item.Value));
            throw new SqlException("This GROUP BY computes nothing for its groups. Add an aggregate, such as COUNT(*), to SELECT or HAVING.");
        }

        _scope = new Scope(
        [
            .. _groups.Select((group, index) => new ScopeColumn(null, $"$G{index}", group.Type ?? SqlType.String)),
            .. _aggregates.Select((aggregate, index) => new ScopeColumn(null, $"$A{index}", aggregate.Aggregate.Result)),
            new ScopeColumn(null, "WINDOWSTART", SqlType.Bigint),
            new ScopeColumn(null, "WINDOWEND", SqlType.Bigint),
        ]);
    }

    /// <summary>Whether the query groups by the record key, so that no repartitioning is needed.</summary>
    private bool IsByKey => _input.Window is null
        && (_groupTexts is [var only] && _input.SameAsKey.Any(key => ExpressionText.Of(key) == only)
            || (_input is SourceInput && _input.Keys.Select(key => ExpressionText.Of(key[0])).SequenceEqual(_groupTexts)));

    private IReadOnlyList<SqlType> KeyTypes => [.. _groups.Select(group => group.Type ?? SqlType.String)];

    private IReadOnlyList<SqlType> StateTypes => [.. KeyTypes, .. _aggregates.Select(aggregate => aggregate.Aggregate.State)];

    private Materialized<SqlKey, object?[]> Store => new()
    {
        Name = "Aggregate-Aggregate-Materialize",
        Keys = new KeySerde(KeyTypes),
        Values = new RowSerde(StateTypes),
        Retention = _query.Window?.Retention
    };

    public PlannedQuery Plan(StreamsBuilder builder, Compiled? where)
    {
        var compiler = new ExpressionCompiler(_scope, _functions);
        var rewritten = _items.ConvertAll(item => item with { Value = Rewrite(item.Value) });
        var keys = Keys(rewritten);
        var values = rewritten.Except(keys).Select(item => (item.Name, Value: compiler.Compile(item.Value))).ToList();
        var having = _query.Having is null ? null : compiler.Condition(Rewrite(_query.Having, takesAliases: true));
        var compiled = values.ConvertAll(value => value.Value);
        // Most queries select their aggregates as they are, and need no row to compute them from.
        var aggregates = rewritten.Except(keys).Select(item => Enumerable.Range(0, _aggregates.Count)
            .FirstOrDefault(index => item.Value == new ColumnReference(null, $"$A{index}"), -1)).ToArray();
        var isPlain = !aggregates.Contains(-1);
        object?[] Result(object?[] state, KeyWindow? window) =>
            isPlain ? Finished(state, aggregates) : Planner.Results(compiled, Finished(state, window));
        bool Passes(object?[] state, KeyWindow? window) => Planner.Holds(having, Finished(state, window));

        KStream<SqlKey, object?[]> results;
        if (_query.Window is null)
        {
            var table = _input.IsTable
                ? OfTable(builder, where)
                : Grouped(builder, where).Aggregate(Initial, (key, row, state) => Apply(key, row, state, isRemoved: false), Store);
            results = (having is null ? table : table.Filter((_, state) => Passes(state, null))).MapValues(state => Result(state, null)).ToStream();
        }
        else
        {
            KeyWindow Bounds(Window window) =>
                new(window.Start.ToUnixTimeMilliseconds(), window.End.ToUnixTimeMilliseconds(), _query.Window.IsSession);
            var readsBounds = QueryRules.ColumnsOf(_query, _items).Any(QueryRules.IsBound);
            KeyWindow? Read(Window window) => readsBounds ? Bounds(window) : null;
            var table = OfWindows(Grouped(builder, where), _query.Window);
            results = (having is null ? table : table.Filter((key, state) => Passes(state, Read(key.Window))))
                .MapValues((key, state) => Result(state, Read(key.Window)))
                .ToStream()
                .SelectKey((key, _) => new SqlKey(key.Key.Values, Bounds(key.Window)));
        }

        return new PlannedQuery(
            builder,
            IsTable: true,
            [.. keys.Select((item, index) => new Column(item.Name, KeyTypes[index]))],
            values.ConvertAll(value => new Column(value.Name, value.Value.Type ?? SqlType.String)),
            _query.Window,
            _input,
            results);
    }

    /// <summary>Finds the result columns that form the key: one for each grouping expression.</summary>
    private List<ResultItem> Keys(List<ResultItem> rewritten)
    {
        var found = Enumerable.Range(0, _groups.Count)
            .Select(index => rewritten.Where(item => item.Value is ColumnReference { Name: var name } && name == $"$G{index}").ToList())
            .ToList();
        if (found.Exists(items => items.Count == 0))
        {
            throw ResultKeys.Missing([.. _query.GroupBy.Select(group => new[] { group })], _input, "grouping expression");
        }

        if (found.Find(items => items.Count > 1) is { } several)
        {
            throw ResultKeys.Twice($"more than once: {string.Join(" and ", several.Select(item => $"`{item.Name}`"))}");
        }

        return found.ConvertAll(items => items[0]);
    }

    private KTable<SqlKey, object?[]> OfTable(StreamsBuilder builder, Compiled? where)
    {
        var table = _input.Table(builder);
        return (where is null ? table : table.Filter((_, row) => Planner.Holds(where, row)))
            .GroupBy((_, row) => (HasGroup(row) ? Planner.KeyOf(_groups, row)! : null!, row), Store.Keys, _rows, Topic)
            .Aggregate(
                Initial,
                (key, row, state) => Apply(key, row, state, isRemoved: false),
                (key, row, state) => Apply(key, row, state, isRemoved: true),
                Store);
    }

    private KGroupedStream<SqlKey, object?[]> Grouped(StreamsBuilder builder, Compiled? where)
    {
        // The topic that repartitions rows holds all their columns.
        var rows = (IsByKey ? _input.Stream(builder, QueryRules.ColumnsOf(_query, _items)) : _input.Stream(builder))
            .Filter((_, row) => row is not null && Planner.Holds(where, row) && HasGroup(row));
        return IsByKey ? rows.GroupByKey(Store.Keys, _rows) : rows.GroupBy((_, row) => Planner.KeyOf(_groups, row)!, Store.Keys, _rows, Topic);
    }

    private KTable<Windowed<SqlKey>, object?[]> OfWindows(KGroupedStream<SqlKey, object?[]> groups, WindowClause window)
    {
        object?[] Add(SqlKey key, object?[] row, object?[] state) => Apply(key, row, state, isRemoved: false);
        // With EMIT FINAL the default grace period is zero, so that results are emitted as soon as their windows end.
        var isFinal = _query.Emits == "FINAL";
        var grace = window.Grace ?? (isFinal ? TimeSpan.Zero : TimeSpan.FromTicks(Math.Max(0, (TimeSpan.FromDays(1) - window.Size).Ticks)));
        var emit = isFinal ? EmitStrategy.OnWindowClose : EmitStrategy.OnWindowUpdate;
        return window.IsSession ? groups.WindowedBy(new SessionWindows(window.Size, grace), emit).Aggregate(Initial, Add, Merge, Store)
            : groups.WindowedBy(
                window.Kind == "TUMBLING" ? TimeWindows.Tumbling(window.Size, grace) : TimeWindows.Hopping(window.Size, window.Advance, grace),
                emit).Aggregate(Initial, Add, Store);
    }

    private void Add(Call call, ExpressionCompiler compiler)
    {
        var text = ExpressionText.Of(_input.Plain(call));
        if (_aggregates.Exists(entry => entry.Text == text))
        {
            return;
        }

        if (call.Arguments.SelectMany(argument => argument.All).OfType<Call>().Any(inner => _functions.HasAggregate(inner.Name)))
        {
            throw new SqlException($"The aggregate {call.Name} is inside another aggregate. Compute the inner one in a query of its own.");
        }

        var arguments = call.Arguments.Select(compiler.Compile).ToArray();
        var aggregate = _functions.FindAggregate(call, arguments);
        if (_input.IsTable && aggregate.Remove is null)
        {
            throw new SqlException($"{call.Name} cannot take back a row that a table updates or deletes. Use it on a stream.");
        }

        if (_input.Source.ValueFormat == "DELIMITED" && aggregate.State is ArrayType or MapType or StructType)
        {
            throw new SqlException(
                $"{call.Name} keeps {aggregate.State} for each group, which DELIMITED, the format of {_input.Source.Name}, cannot store. Copy the "
                    + "source into another format, such as JSON, and aggregate the copy.");
        }

        _aggregates.Add((text, aggregate, [.. arguments]));
    }

    /// <summary>
    /// Window bounds are known only after grouping, so they cannot be used in GROUP BY, HAVING or the arguments of aggregate functions.
    /// </summary>
    private void CheckBounds()
    {
        if (_query.Window is null)
        {
            return;
        }

        if (_input.IsTable)
        {
            throw new SqlException("A table has no windows to aggregate in. Remove WINDOW, or read from a stream.");
        }

        var calls = _items.SelectMany(item => item.Value.All).OfType<Call>().Where(call => _functions.HasAggregate(call.Name));
        var wrong = _query.GroupBy.Concat(calls)
            .Concat(_query.Having is null ? [] : [_query.Having])
            .SelectMany(part => part.All)
            .OfType<ColumnReference>()
            .FirstOrDefault(IsBound);
        if (wrong is not null)
        {
            throw new SqlException(
                $"{wrong} is known only after rows are grouped into windows. Select it as a column, outside of any aggregate.");
        }
    }

    /// <summary>Whether a column is a bound of the query's own windows, and not of the source's windows.</summary>
    private bool IsBound(ColumnReference column) =>
        _query.Window is not null && QueryRules.IsBound(column.Name) && _input is SourceInput && _input.Scope.TryFind(column) is null;

    private bool HasGroup(object?[] row)
    {
        for (var i = 0; i < _groups.Count; i++)
        {
            if (Planner.Try(_groups[i], row) is null)
            {
                RowProblems.LeftOut("an expression of GROUP BY is null", _query.GroupBy[i], row);
                return false;
            }
        }

        return true;
    }

    private object?[] Initial() => [.. new object?[_groups.Count], .. _aggregates.Select(aggregate => aggregate.Aggregate.Initial)];

    private object?[] Apply(SqlKey key, object?[] row, object?[] state, bool isRemoved)
    {
        var next = new object?[state.Length];
        key.Values.AsSpan().CopyTo(next);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            var (_, aggregate, arguments) = _aggregates[i];
            var values = Planner.Results(arguments, row);
            next[_groups.Count + i] = (isRemoved ? aggregate.Remove! : aggregate.Add)(state[_groups.Count + i], values);
        }

        return next;
    }

    private object?[] Merge(SqlKey key, object?[] left, object?[] right) =>
        [
            .. key.Values,
            .. _aggregates.Select((aggregate, index) => aggregate.Aggregate.Merge(left[_groups.Count + index], right[_groups.Count + index]))
        ];

    /// <summary>The results of the aggregates with these indexes.</summary>
    private object?[] Finished(object?[] state, int[] aggregates)
    {
        var results = new object?[aggregates.Length];
        for (var i = 0; i < results.Length; i++)
        {
            results[i] = _aggregates[aggregates[i]].Aggregate.Finish(state[_groups.Count + aggregates[i]]);
        }

        return results;
    }

    /// <summary>The row that results are computed from.</summary>
    private object?[] Finished(object?[] state, KeyWindow? window)
    {
        var row = new object?[state.Length + 2];
        state.AsSpan(0, _groups.Count).CopyTo(row);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            row[_groups.Count + i] = _aggregates[i].Aggregate.Finish(state[_groups.Count + i]);
        }

        (row[^2], row[^1]) = (window?.Start, window?.End);
        return row;
    }

    /// <summary>Replaces grouping expressions and aggregate calls with references to the group's state.</summary>
    /// <param name="takesAliases">Whether a name that is not part of a grouping expression or an aggregate may be an alias of a result.</param>
    /// <exception cref="SqlException">The expression uses a column that is neither grouped nor aggregated.</exception>
    private Expression Rewrite(Expression expression, bool takesAliases = false) => expression.ReplaceColumns(part =>
    {
        var text = ExpressionText.Of(_input.Plain(part));
        var group = _groupTexts.IndexOf(text);
        if (group >= 0)
        {
            return new ColumnReference(null, $"$G{group}");
        }

        var aggregate = _aggregates.FindIndex(entry => entry.Text == text);
        return aggregate >= 0 ? new ColumnReference(null, $"$A{aggregate}")
            : part is not ColumnReference reference ? null
            : IsBound(reference) ? new ColumnReference(null, reference.Name)
            : takesAliases && SelectAliases.Find(_query, reference) is { } aliased ? Rewrite(aliased)
            : _input.Scope.TryFind(reference) is null ? throw _input.Scope.Unresolved(reference)
            : throw new SqlException(
                $"{reference} may differ between the rows of a group. Name it in GROUP BY, or put it into an aggregate such as LATEST_BY_OFFSET.");
    });
}
