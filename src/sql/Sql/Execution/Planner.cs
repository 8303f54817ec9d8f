using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>Builds the topologies of queries.</summary>
/// <param name="partitionsOf">
/// Returns a topic's partition count, or null for an unknown topic. If the delegate is null, counts are not checked.
/// </param>
/// <param name="alignsStreamToTable">
/// Whether a stream-table join repartitions the stream, not the table. See <see cref="JoinPartitioning.Of"/>.
/// </param>
/// <param name="alwaysRepartitions">See <see cref="Execution.Plan.AlwaysRepartitions"/>.</param>
internal sealed class Planner(
    Func<string, Source> sourceOf,
    FunctionCatalog functions,
    Func<string, int?>? partitionsOf = null,
    bool alignsStreamToTable = true,
    bool alwaysRepartitions = false)
{
    public Repartitioning Repartitioning { get; init; }

    /// <param name="into">The target of INSERT INTO; null if the results are a new stream or table.</param>
    /// <param name="isForReader">
    /// Whether it is a push query. Its client gets exactly the selected columns, which need not include the key.
    /// </param>
    /// <param name="firstSource">As <see cref="Execution.Plan.FirstSource"/>.</param>
    /// <exception cref="SqlException">The query is invalid, or is of a kind that is not supported yet.</exception>
    public PlannedQuery Plan(Query query, Source? into = null, bool isForReader = false, Source? firstSource = null)
    {
        var input = CreateInput(query);
        query = SelectAliases.ResolveInKeys(query, input.Scope.Columns);
        var rules = new QueryRules(query, input, functions);
        if (isForReader && query.GroupBy.Count == 0 && rules.FirstAggregateCall is not null)
        {
            // An aggregate without GROUP BY: group by a constant, so that all rows form one group.
            query = query with { GroupBy = [new Literal(1)] };
            rules = new QueryRules(query, input, functions);
        }

        rules.Check();
        var newKey = query.PartitionBy.Count == 0 ? null : new NewKey(query.PartitionBy, input, functions);
        var starColumns = GetStarColumns(query, input, newKey, isForReader);
        var items = Projection.Of(query.Items, input.Scope, starColumns, functions);
        items = ApplyTargetTypes(newKey?.Resolve(items) ?? items, into);
        var names = items.ConvertAll(item => item.Name);
        var repeatedKeyIndexes = new List<int?>();
        if (isForReader)
        {
            (items, repeatedKeyIndexes) = PrependKeyColumns(items, input, GetKeyExpressions(query, input, newKey));
        }
        else
        {
            rules.CheckPersistent();
        }

        var where = query.Where is null ? null : new ExpressionCompiler(input.Scope, functions).Condition(query.Where);
        PlannedQuery planned;
        if (query.GroupBy.Count > 0)
        {
            var groupPlanner = new GroupPlanner(functions, input, query, items, firstSource)
            {
                AlwaysRepartitions = alwaysRepartitions,
                Repartitioning = Repartitioning,
            };
            planned = groupPlanner.Plan(CreateBuilder(), where);
        }
        else if (input.IsTable)
        {
            planned = PlanTable(input, items, where);
        }
        else
        {
            planned = PlanStream(input, newKey, items, where, QueryRules.GetReferencedColumns(query, items));
        }

        if (planned.Values.Count <= 0)
        {
            throw new SqlException(
                "The query selects only its key. Select a column for the value too, or copy the key with AS_VALUE.");
        }

        return planned with { Names = names, KeyOfValue = repeatedKeyIndexes };
    }

    /// <summary>
    /// Evaluates an expression for a row. If that fails, only this value is null; the other columns are not affected.
    /// </summary>
    internal static object? EvaluateOrNull(Compiled value, object?[] row) => value.EvaluateOrNull(row, value.Source);

    internal static object?[] EvaluateAll(List<Compiled> values, object?[] row)
    {
        var results = values.Count == 0 ? [] : new object?[values.Count];
        for (var i = 0; i < results.Length; i++)
        {
            results[i] = EvaluateOrNull(values[i], row);
        }

        return results;
    }

    /// <summary>
    /// Evaluates a condition. If a row is rejected because a subexpression failed, the row is reported as dropped.
    /// </summary>
    /// <param name="report">Receives the failure. Defaults to the listener of <see cref="RowProblems"/>.</param>
    internal static bool IsSatisfied(Compiled? condition, object?[]? row, Action<RowProblem?>? report = null)
    {
        if (condition is null)
        {
            return true;
        }

        if (row is not null && EvaluateOrNull(condition, row) is true)
        {
            return true;
        }

        report ??= RowProblems.Report;
        report(RowProblems.TakeFailure(row, condition.Source));
        return false;
    }

    /// <returns>
    /// Null if the only key column is null. A key with several columns exists even if all of them are null.
    /// </returns>
    internal static SqlKey? EvaluateKey(IReadOnlyList<Compiled> keys, object?[] row)
    {
        var values = new object?[keys.Count];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = EvaluateOrNull(keys[i], row);
        }

        return values is [] or [null] ? null : new SqlKey(values);
    }

    private static IReadOnlyList<ScopeColumn> GetStarColumns(Query query, Input input, NewKey? newKey, bool isPushQuery)
    {
        var hasStar = query.Items.Any(item => item is { IsAll: true, Value: null });
        if (!hasStar)
        {
            return input.Selectable;
        }

        if (newKey is not null)
        {
            return newKey.Selectable;
        }

        if (isPushQuery || input is JoinedInput)
        {
            return input.Selectable;
        }

        return [.. input.Selectable.Where(column => !QueryRules.IsWindowBound(column.Name))];
    }

    /// <returns>For each key column of the result, the expressions that have its value.</returns>
    private static IReadOnlyList<IReadOnlyList<Expression>> GetKeyExpressions(Query query, Input input, NewKey? newKey)
    {
        if (newKey is not null)
        {
            return newKey.RequiredExpressions;
        }

        if (query.GroupBy.Count > 0)
        {
            return [.. query.GroupBy.Select(group => new[] { group })];
        }

        return input.Keys;
    }

    /// <summary>
    /// For a push query: puts the key columns first, and turns all selected columns into value columns.
    /// </summary>
    /// <returns>The columns, and for each selected column the index of the key column that it repeats.</returns>
    private static (List<ResultItem> Items, List<int?> Keys) PrependKeyColumns(
        List<ResultItem> items, Input input, IReadOnlyList<IReadOnlyList<Expression>> key)
    {
        var keyTexts = key.Select(alternatives => alternatives.Select(Normalize).ToList()).ToList();
        var columns = key.Select((alternatives, index) => new ResultItem($"$K{index}", alternatives[0])).ToList();
        var repeatedKeys = new List<int?>();
        foreach (var (index, item) in items.Index())
        {
            var keyIndex = keyTexts.FindIndex(texts => texts.Contains(Normalize(item.Value)));
            if (keyIndex >= 0)
            {
                columns.Add(new ResultItem($"$V{index}", new Call("AS_VALUE", [item.Value])));
                repeatedKeys.Add(keyIndex);
            }
            else
            {
                columns.Add(new ResultItem($"$V{index}", item.Value));
                repeatedKeys.Add(null);
            }
        }

        return (columns, repeatedKeys);

        string Normalize(Expression expression) => ExpressionText.Of(input.QualifyColumns(expression));
    }

    private static List<(Column Column, Compiled Value)> CompileColumns(
        List<ResultItem> items, ExpressionCompiler compiler)
    {
        var columns = new List<(Column Column, Compiled Value)>();
        foreach (var item in items)
        {
            var value = compiler.Compile(item.Value);
            var type = value.Type ?? throw new SqlException(
                "A selected NULL has no type for its column. Give it one, as in CAST(NULL AS STRING).");
            columns.Add((new Column(item.Name, type), value));
        }

        return columns;
    }

    /// <summary>
    /// Casts numeric literals to the decimal type of the target column at the same position. NULL and incomplete
    /// constructors take the type of the value column with their name.
    /// </summary>
    private static List<ResultItem> ApplyTargetTypes(List<ResultItem> items, Source? into)
    {
        var columns = into?.Keys.Concat(into.Values).ToList() ?? [];
        return [.. items.Select(ApplyTargetType)];

        ResultItem ApplyTargetType(ResultItem item, int index)
        {
            var isExactLiteral = item.Value is Literal { Value: int or long or decimal or WideDecimal };
            if (isExactLiteral && index < columns.Count && columns[index].Type is DecimalType decimalType)
            {
                return item with { Value = new Cast(item.Value, decimalType) };
            }

            if (into?.Values.FirstOrDefault(column => column.Name == item.Name) is { } target)
            {
                return item with { Value = TargetTyping.OfResults.Apply(item.Value, target.Type) };
            }

            return item;
        }
    }

    private StreamsBuilder CreateBuilder()
    {
        var builder = new StreamsBuilder();
        builder.Topology.HasOneTask = Repartitioning == Repartitioning.SingleTask;
        return builder;
    }

    private PlannedQuery PlanStream(
        Input input, NewKey? newKey, List<ResultItem> items, Compiled? where, HashSet<string> readColumns)
    {
        var tableCalls = new TableCalls(items, input.Scope, functions);
        var compiler = new ExpressionCompiler(tableCalls.Scope, functions);
        var keyRole = newKey is null ? input.KeyRole : "partitioning expression";
        var (keys, values) = ResultKeys.SplitKeysAndValues(
            tableCalls.Items, newKey?.RequiredExpressions ?? input.Keys, input, keyRole);
        var keyColumns = CompileColumns(keys, compiler);
        var valueColumns = CompileColumns(values, compiler);
        var builder = CreateBuilder();
        var rows = input.Stream(builder, readColumns);
        if (where is not null)
        {
            rows = rows.Filter((_, row) => IsSatisfied(where, row));
        }

        rows = tableCalls.Expand(rows);
        if (newKey is not null)
        {
            var computeKey = newKey.Compile(functions);
            rows = rows.SelectKey((key, row) => computeKey(key, row)!);
        }

        var compiledValues = valueColumns.ConvertAll(column => column.Value);
        var results = rows.MapValues(row => row is null ? null! : EvaluateAll(compiledValues, row));
        return new PlannedQuery(
            builder,
            IsTable: false,
            [.. keyColumns.Select(column => column.Column)],
            [.. valueColumns.Select(column => column.Column)],
            input.Window,
            input,
            results);
    }

    private PlannedQuery PlanTable(Input input, List<ResultItem> items, Compiled? where)
    {
        var compiler = new ExpressionCompiler(input.Scope, functions);
        var (keys, values) = ResultKeys.SplitKeysAndValues(items, input.Keys, input, input.KeyRole);
        var keyColumns = CompileColumns(keys, compiler);
        var valueColumns = CompileColumns(values, compiler);
        var compiledValues = valueColumns.ConvertAll(column => column.Value);
        var builder = new StreamsBuilder();
        var table = input.Table(builder);
        if (where is not null)
        {
            table = table.Filter((_, row) => IsSatisfied(where, row));
        }

        var results = table.MapValues(row => EvaluateAll(compiledValues, row)).ToStream();
        return new PlannedQuery(
            builder,
            IsTable: true,
            [.. keyColumns.Select(column => column.Column)],
            [.. valueColumns.Select(column => column.Column)],
            input.Window,
            input,
            results);
    }

    private Input CreateInput(Query query)
    {
        var throwsOnInvalidTimestamp = "true".Equals(
            functions.Settings.GetValueOrDefault("ksql.timestamp.throw.on.invalid"),
            StringComparison.OrdinalIgnoreCase);
        // Pseudocolumns such as ROWTIME are also needed with PARTITION BY, because a star on a repartitioned join
        // includes them.
        var needsPseudocolumns = query.PartitionBy.Count > 0
            || QueryRules.GetExpressions(query)
                .SelectMany(expression => expression.All)
                .OfType<ColumnReference>()
                .Any(column => QueryRules.IsPseudocolumn(column.Name));
        string? firstName = null;
        if (query.Joins.Count > 0)
        {
            firstName = $"KafkaTopic_{GetJoinPrefix(0)}Left";
        }
        else if (query.GroupBy.Count > 0)
        {
            firstName = "KsqlTopic";
        }

        Input input = CreateSourceInput(query.From, firstName);
        for (var i = 0; i < query.Joins.Count; i++)
        {
            var right = CreateSourceInput(query.Joins[i].Source, $"KafkaTopic_{GetJoinPrefix(i)}Right");
            var joined = new JoinedInput(
                input, right, query.Joins[i], GetJoinPrefix(i), functions, alignsStreamToTable);
            var leftCount = partitionsOf?.Invoke(input.Source.Topic);
            var rightCount = partitionsOf?.Invoke(right.Source.Topic);
            var countsDiffer = leftCount is not null && rightCount is not null && leftCount != rightCount;
            if (countsDiffer && !joined.IsForeignKeyJoin && Repartitioning != Repartitioning.SingleTask)
            {
                throw new SqlException(
                    $"`{query.From.Known}` has {leftCount} partitions and `{right.Alias}` has {rightCount}, but a join needs equal numbers. "
                        + "Copy one of them with CREATE … WITH (PARTITIONS=…) AS SELECT, and join the copy.");
            }

            input = joined;
        }

        return input;

        SourceInput CreateSourceInput(SourceReference reference, string? name) =>
            new(sourceOf(reference.Name), reference.Known, name, throwsOnInvalidTimestamp, needsPseudocolumns);

        // Stores and internal topics are named as in ksqlDB: a join's result is the left side of the next join, so
        // each later join adds one "L_" to the prefix.
        string GetJoinPrefix(int join) => string.Concat(Enumerable.Repeat("L_", query.Joins.Count - 1 - join));
    }
}
