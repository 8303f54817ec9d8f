using Milena.Client;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>
/// Plans queries with GROUP BY. The state of a group consists of its grouping values and the state of each aggregate
/// function.
/// </summary>
internal sealed class GroupPlanner
{
    /// <summary>The name prefix of the topic that repartitions rows by group.</summary>
    private const string RepartitionTopicPrefix = "Aggregate-GroupBy";

    private readonly FunctionCatalog _functions;
    private readonly Input _input;
    private readonly Query _query;
    private readonly List<ResultItem> _items;
    private readonly List<Compiled> _groupingExpressions;
    private readonly List<string> _groupTexts;
    private readonly List<(string Text, Aggregate Aggregate, List<Compiled> Arguments)> _aggregates = [];
    private readonly Scope _scope;
    private readonly ISerde<object?[]> _rowSerde;

    /// <param name="firstSource">See <see cref="Execution.Plan.FirstSource"/>.</param>
    public GroupPlanner(
        FunctionCatalog functions, Input input, Query query, List<ResultItem> items, Source? firstSource)
    {
        if (firstSource is null)
        {
            _rowSerde = input.Rows;
        }
        else
        {
            _rowSerde = new OriginalColumns(new SourceInput(firstSource, alias: "").Scope.Columns, input.Scope.Columns);
        }

        _functions = functions;
        _input = input;
        _query = query;
        _items = items;
        CheckWindowBoundUsage();
        if (FindAggregateCalls(query.GroupBy).FirstOrDefault() is { } aggregateInGroupBy)
        {
            throw new SqlException(
                $"The aggregate {aggregateInGroupBy.Name} is computed from a group, so GROUP BY cannot use it.");
        }

        var compiler = new ExpressionCompiler(input.Scope, functions);
        _groupingExpressions = [.. query.GroupBy.Select(compiler.Compile)];
        _groupTexts = [.. query.GroupBy.Select(group => ExpressionText.Of(input.QualifyColumns(group)))];
        foreach (var call in FindAggregateCalls(AppendHaving(items.Select(item => item.Value))))
        {
            RegisterAggregate(call, compiler);
        }

        if (_aggregates.Count == 0)
        {
            // Compile first: the user may have meant a function that does not exist, and should get that error.
            items.ForEach(item => compiler.Compile(item.Value));
            throw new SqlException(
                "This GROUP BY computes nothing for its groups. Add an aggregate, such as COUNT(*), to SELECT or HAVING.");
        }

        // The columns of a group's row: $G0, $G1 and so on are its grouping values, and $A0, $A1 its aggregates.
        _scope = new Scope(
        [
            .. _groupingExpressions.Select(
                (group, index) => new ScopeColumn(null, $"$G{index}", group.Type ?? SqlType.String)),
            .. _aggregates.Select(
                (aggregate, index) => new ScopeColumn(null, $"$A{index}", aggregate.Aggregate.Result)),
            new ScopeColumn(null, "WINDOWSTART", SqlType.Bigint),
            new ScopeColumn(null, "WINDOWEND", SqlType.Bigint),
        ]);
    }

    /// <inheritdoc cref="Execution.Plan.AlwaysRepartitions"/>
    public bool AlwaysRepartitions { get; init; }

    public Repartitioning Repartitioning { get; init; }

    /// <summary>Whether the query groups by the record key, so that no repartitioning is needed.</summary>
    private bool IsGroupedByKey
    {
        get
        {
            if (_input.Window is not null)
            {
                return false;
            }

            if (_groupTexts is [var text] && _input.SameAsKey.Any(key => ExpressionText.Of(key) == text))
            {
                return true;
            }

            return _input is SourceInput
                && _input.Keys.Select(key => ExpressionText.Of(key[0])).SequenceEqual(_groupTexts);
        }
    }

    private IReadOnlyList<SqlType> KeyTypes => [.. _groupingExpressions.Select(group => group.Type ?? SqlType.String)];

    private IReadOnlyList<SqlType> StateTypes =>
        [.. KeyTypes, .. _aggregates.Select(aggregate => aggregate.Aggregate.State)];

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
        var rewritten = _items.ConvertAll(item => item with { Value = ReplaceWithGroupColumns(item.Value) });
        var keys = FindKeyItems(rewritten);
        var valueItems = rewritten.Except(keys).ToList();
        var values = valueItems.ConvertAll(item => (item.Name, Value: compiler.Compile(item.Value)));
        var having = _query.Having is null
            ? null
            : compiler.Condition(ReplaceWithGroupColumns(_query.Having, allowsAliases: true));
        var compiled = values.ConvertAll(value => value.Value);
        // Fast path: most queries select their aggregates unchanged, so no intermediate group row is needed.
        var aggregateIndexes = valueItems.Select(FindSelectedAggregate).ToArray();
        var selectsOnlyAggregates = !aggregateIndexes.Contains(-1);
        var results = _query.Window is null ? BuildUnwindowed() : BuildWindowed(_query.Window);
        return new PlannedQuery(
            builder,
            IsTable: true,
            [.. keys.Select((item, index) => new Column(item.Name, KeyTypes[index]))],
            values.ConvertAll(value => new Column(value.Name, value.Value.Type ?? SqlType.String)),
            _query.Window,
            _input,
            results);

        KStream<SqlKey, object?[]> BuildUnwindowed()
        {
            var table = _input.IsTable ? AggregateTable(builder, where) : AggregateStream(builder, where);
            if (having is not null)
            {
                table = table.Filter((_, state) => SatisfiesHaving(state, window: null));
            }

            return table.MapValues(state => ComputeResult(state, window: null)).ToStream();
        }

        KStream<SqlKey, object?[]> BuildWindowed(WindowClause clause)
        {
            var readsBounds = QueryRules.GetReferencedColumns(_query, _items).Any(QueryRules.IsWindowBound);
            var table = AggregateInWindows(GroupStream(builder, where), clause);
            if (having is not null)
            {
                table = table.Filter((key, state) => SatisfiesHaving(state, GetBoundsIfRead(key.Window)));
            }

            return table.MapValues((key, state) => ComputeResult(state, GetBoundsIfRead(key.Window)))
                .ToStream()
                .SelectKey((key, _) => new SqlKey(key.Key.Values, ToKeyWindow(key.Window, clause)));

            KeyWindow? GetBoundsIfRead(Window window) => readsBounds ? ToKeyWindow(window, clause) : null;
        }

        bool SatisfiesHaving(object?[] state, KeyWindow? window) =>
            Planner.IsSatisfied(having, CreateGroupRow(state, window));

        object?[] ComputeResult(object?[] state, KeyWindow? window)
        {
            if (selectsOnlyAggregates)
            {
                return FinishAggregates(state, aggregateIndexes);
            }

            return Planner.EvaluateAll(compiled, CreateGroupRow(state, window));
        }
    }

    private static KeyWindow ToKeyWindow(Window window, WindowClause clause) =>
        new(window.Start.ToUnixTimeMilliseconds(), window.End.ToUnixTimeMilliseconds(), clause.IsSession);

    private static TimeSpan GetDefaultGrace(WindowClause window, bool isFinal)
    {
        // With EMIT FINAL the default grace period is zero, so that results are emitted as soon as their windows end.
        var day = TimeSpan.FromDays(1);
        return isFinal || window.Size >= day ? TimeSpan.Zero : day - window.Size;
    }

    private IEnumerable<Call> FindAggregateCalls(IEnumerable<Expression> expressions) =>
        expressions.SelectMany(expression => expression.All)
            .OfType<Call>()
            .Where(call => _functions.HasAggregate(call.Name));

    private IEnumerable<Expression> AppendHaving(IEnumerable<Expression> expressions) =>
        _query.Having is null ? expressions : expressions.Append(_query.Having);

    /// <returns>The index of the aggregate that an item selects unchanged; -1 for any other item.</returns>
    private int FindSelectedAggregate(ResultItem item) => Enumerable.Range(0, _aggregates.Count)
        .FirstOrDefault(index => item.Value == new ColumnReference(null, $"$A{index}"), -1);

    /// <summary>Finds the result columns that form the key: one for each grouping expression.</summary>
    private List<ResultItem> FindKeyItems(List<ResultItem> rewritten)
    {
        var itemsByGroup = Enumerable.Range(0, _groupingExpressions.Count)
            .Select(
                index => rewritten.Where(
                    item => item.Value is ColumnReference { Name: var name } && name == $"$G{index}").ToList())
            .ToList();
        if (itemsByGroup.Exists(items => items.Count == 0))
        {
            throw ResultKeys.CreateMissingKeyError(
                [.. _query.GroupBy.Select(group => new[] { group })], _input, "grouping expression");
        }

        if (itemsByGroup.Find(items => items.Count > 1) is { } duplicates)
        {
            throw ResultKeys.CreateDuplicateKeyError(
                $"more than once: {string.Join(" and ", duplicates.Select(item => $"`{item.Name}`"))}");
        }

        return itemsByGroup.ConvertAll(items => items[0]);
    }

    private KTable<SqlKey, object?[]> AggregateTable(StreamsBuilder builder, Compiled? where)
    {
        var table = _input.Table(builder);
        if (where is not null)
        {
            table = table.Filter((_, row) => Planner.IsSatisfied(where, row));
        }

        return table
            .GroupBy(
                (_, row) => (HasGroupKey(row) ? Planner.EvaluateKey(_groupingExpressions, row)! : null!, row),
                Store.Keys,
                _rowSerde,
                RepartitionTopicPrefix)
            .Aggregate(
                CreateInitialState,
                (key, row, state) => UpdateState(key, row, state, isRemoved: false),
                (key, row, state) => UpdateState(key, row, state, isRemoved: true),
                Store);
    }

    private KTable<SqlKey, object?[]> AggregateStream(StreamsBuilder builder, Compiled? where) =>
        GroupStream(builder, where)
            .Aggregate(CreateInitialState, (key, row, state) => UpdateState(key, row, state, isRemoved: false), Store);

    private KGroupedStream<SqlKey, object?[]> GroupStream(StreamsBuilder builder, Compiled? where)
    {
        var readColumns = QueryRules.GetReferencedColumns(_query, _items);
        if (IsGroupedByKey && !AlwaysRepartitions)
        {
            return _input.Stream(builder, readColumns).Filter(IsGroupable).GroupByKey(Store.Keys, _rowSerde);
        }

        var rows = _input.Stream(builder, Repartitioning == Repartitioning.AllColumns ? null : readColumns);
        return rows.Filter(IsGroupable)
            .GroupBy(
                (_, row) => Planner.EvaluateKey(_groupingExpressions, row)!,
                Store.Keys,
                _rowSerde,
                RepartitionTopicPrefix);

        bool IsGroupable(SqlKey? key, object?[]? row) =>
            row is not null && Planner.IsSatisfied(where, row) && HasGroupKey(row);
    }

    private KTable<Windowed<SqlKey>, object?[]> AggregateInWindows(
        KGroupedStream<SqlKey, object?[]> groups, WindowClause window)
    {
        var isFinal = _query.Emits == "FINAL";
        var grace = window.Grace ?? GetDefaultGrace(window, isFinal);
        var emit = isFinal ? EmitStrategy.OnWindowClose : EmitStrategy.OnWindowUpdate;
        if (window.IsSession)
        {
            return groups.WindowedBy(new SessionWindows(window.Size, grace), emit)
                .Aggregate(CreateInitialState, AddRow, MergeStates, Store);
        }

        var windows = window.Kind switch
        {
            "TUMBLING" => TimeWindows.Tumbling(window.Size, grace),
            _ => TimeWindows.Hopping(window.Size, window.Advance, grace),
        };
        return groups.WindowedBy(windows, emit).Aggregate(CreateInitialState, AddRow, Store);

        object?[] AddRow(SqlKey key, object?[] row, object?[] state) => UpdateState(key, row, state, isRemoved: false);
    }

    private void RegisterAggregate(Call call, ExpressionCompiler compiler)
    {
        var text = ExpressionText.Of(_input.QualifyColumns(call));
        if (_aggregates.Exists(entry => entry.Text == text))
        {
            return;
        }

        if (FindAggregateCalls(call.Arguments).Any())
        {
            throw new SqlException(
                $"The aggregate {call.Name} is inside another aggregate. Compute the inner one in a query of its own.");
        }

        var arguments = call.Arguments.Select(compiler.Compile).ToArray();
        var aggregate = _functions.FindAggregate(call, arguments);
        if (_input.IsTable && aggregate.Remove is null)
        {
            throw new SqlException(
                $"{call.Name} cannot take back a row that a table updates or deletes. Use it on a stream.");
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
    /// Window bounds are known only after grouping, so they cannot be used in GROUP BY, HAVING or the arguments of
    /// aggregate functions.
    /// </summary>
    private void CheckWindowBoundUsage()
    {
        if (_query.Window is null)
        {
            return;
        }

        if (_input.IsTable)
        {
            throw new SqlException("A table has no windows to aggregate in. Remove WINDOW, or read from a stream.");
        }

        var calls = FindAggregateCalls(_items.Select(item => item.Value));
        var misplacedBound = AppendHaving(_query.GroupBy.Concat(calls))
            .SelectMany(part => part.All)
            .OfType<ColumnReference>()
            .FirstOrDefault(IsWindowBound);
        if (misplacedBound is not null)
        {
            throw new SqlException(
                $"{misplacedBound} is known only after rows are grouped into windows. Select it as a column, outside of any aggregate.");
        }
    }

    /// <summary>Whether a column is a bound of the query's own windows, and not of the source's windows.</summary>
    private bool IsWindowBound(ColumnReference column)
    {
        var hasOwnBounds = _query.Window is not null && _input is SourceInput;
        return hasOwnBounds && QueryRules.IsWindowBound(column.Name) && _input.Scope.TryFind(column) is null;
    }

    private bool HasGroupKey(object?[] row)
    {
        for (var i = 0; i < _groupingExpressions.Count; i++)
        {
            if (Planner.EvaluateOrNull(_groupingExpressions[i], row) is null)
            {
                RowProblems.ReportDroppedRow("an expression of GROUP BY is null", _query.GroupBy[i], row);
                return false;
            }
        }

        return true;
    }

    private object?[] CreateInitialState()
    {
        var state = new object?[_groupingExpressions.Count + _aggregates.Count];
        for (var i = 0; i < _aggregates.Count; i++)
        {
            state[_groupingExpressions.Count + i] = _aggregates[i].Aggregate.Initial;
        }

        return state;
    }

    private object?[] UpdateState(SqlKey key, object?[] row, object?[] state, bool isRemoved)
    {
        var next = new object?[state.Length];
        key.Values.AsSpan().CopyTo(next);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            var (_, aggregate, arguments) = _aggregates[i];
            var values = Planner.EvaluateAll(arguments, row);
            var update = isRemoved ? aggregate.Remove! : aggregate.Add;
            next[_groupingExpressions.Count + i] = update(state[_groupingExpressions.Count + i], values);
        }

        return next;
    }

    private object?[] MergeStates(SqlKey key, object?[] left, object?[] right)
    {
        var merged = new object?[_groupingExpressions.Count + _aggregates.Count];
        key.Values.AsSpan().CopyTo(merged);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            var column = _groupingExpressions.Count + i;
            merged[column] = _aggregates[i].Aggregate.Merge(left[column], right[column]);
        }

        return merged;
    }

    /// <summary>The results of the aggregates with these indexes.</summary>
    private object?[] FinishAggregates(object?[] state, int[] aggregates)
    {
        var results = new object?[aggregates.Length];
        for (var i = 0; i < results.Length; i++)
        {
            results[i] = _aggregates[aggregates[i]].Aggregate.Finish(state[_groupingExpressions.Count + aggregates[i]]);
        }

        return results;
    }

    /// <summary>
    /// Creates the row on which SELECT and HAVING are evaluated: the grouping values, the results of the aggregates,
    /// and the two window bounds.
    /// </summary>
    private object?[] CreateGroupRow(object?[] state, KeyWindow? window)
    {
        var row = new object?[state.Length + 2];
        state.AsSpan(0, _groupingExpressions.Count).CopyTo(row);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            row[_groupingExpressions.Count + i] = _aggregates[i].Aggregate.Finish(
                state[_groupingExpressions.Count + i]);
        }

        row[^2] = window?.Start;
        row[^1] = window?.End;
        return row;
    }

    /// <summary>Replaces grouping expressions and aggregate calls with references to the group's state.</summary>
    /// <param name="allowsAliases">
    /// Whether a name that is not part of a grouping expression or an aggregate may be an alias of a result.
    /// </param>
    /// <exception cref="SqlException">The expression uses a column that is neither grouped nor aggregated.</exception>
    private Expression ReplaceWithGroupColumns(Expression expression, bool allowsAliases = false) =>
        expression.ReplaceColumns(part =>
        {
            var text = ExpressionText.Of(_input.QualifyColumns(part));
            var group = _groupTexts.IndexOf(text);
            if (group >= 0)
            {
                return new ColumnReference(null, $"$G{group}");
            }

            var aggregate = _aggregates.FindIndex(entry => entry.Text == text);
            if (aggregate >= 0)
            {
                return new ColumnReference(null, $"$A{aggregate}");
            }

            if (part is not ColumnReference reference)
            {
                return null;
            }

            if (IsWindowBound(reference))
            {
                return new ColumnReference(null, reference.Name);
            }

            if (allowsAliases && SelectAliases.Find(_query, reference) is { } aliased)
            {
                return ReplaceWithGroupColumns(aliased);
            }

            if (_input.Scope.TryFind(reference) is null)
            {
                throw _input.Scope.CreateUnresolvedError(reference);
            }

            throw new SqlException(
                $"{reference} may differ between the rows of a group. Name it in GROUP BY, or put it into an aggregate "
                    + "such as LATEST_BY_OFFSET.");
        });
}
