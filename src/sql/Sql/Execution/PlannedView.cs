using System.Buffers;
using System.Text;
using Milena.Client;
using Milena.Sql.Dialects;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>
/// The persisted input of the view planner, from which every node and every later version builds the same topology.
/// </summary>
/// <param name="Partitions">The partition count of each topic that the query read when it was created.</param>
/// <param name="Sources">The names of the streams and tables that the query reads.</param>
internal sealed record SavedView(
    ViewQuery Query,
    TimeSpan? Grace,
    bool MovesKeys,
    IReadOnlyDictionary<string, int> Partitions,
    IReadOnlyList<string> Sources)
{
    /// <summary>
    /// Increment this when the planner changes a query's stores, internal topics or formats. The views of the previous
    /// version then need a migration.
    /// </summary>
    public const int Version = 2;

    public ViewLayout Layout { get; init; }

    /// <summary>How long a partition without records keeps windows open; null for ever.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    public ViewOptions ToOptions() =>
        new(topic => Partitions.GetValueOrDefault(topic, 1), Grace) { MovesKeys = MovesKeys, Layout = Layout };
}

/// <summary>
/// A <see cref="ViewPlan"/> that has no name or topic yet. Maps the plan's columns to catalog columns.
/// </summary>
internal sealed class PlannedView
{
    private readonly ViewLayout _layout;

    private PlannedView(QueryExpression query, ViewPlan plan, IPostgresViews? dialect, ViewLayout layout)
    {
        _layout = layout;
        Query = query;
        Plan = plan;
        Dialect = dialect;
    }

    public QueryExpression Query { get; }

    public ViewPlan Plan { get; }

    /// <summary>Null for a query in ksqlDB's dialect.</summary>
    public IPostgresViews? Dialect { get; }

    /// <summary>The streams and tables that the view reads, with the column types of the query's dialect.</summary>
    public IReadOnlyList<Source> Sources => [.. Plan.Sources.DistinctBy(source => source.Name)];

    /// <summary>The warnings of the plan, and what its layout gives up.</summary>
    public IReadOnlyList<string> Warnings => _layout == ViewLayout.Parallel
        ? [.. Plan.Warnings, "The view runs in parallel, so a read can show half of an update."]
        : Plan.Warnings;

    /// <summary>The lines of EXPLAIN.</summary>
    public IReadOnlyList<string> Steps => [.. Plan.Explain(), .. Warnings.Select(warning => $"Warning: {warning}")];

    /// <param name="check">Called for each source before its columns are used, and throws to deny access.</param>
    /// <exception cref="SqlException">The query is invalid, or cannot be maintained incrementally.</exception>
    public static PlannedView Of(
        ViewQuery query, Catalog catalog, FunctionCatalog functions, ViewOptions options, Action<Source>? check = null)
    {
        IPostgresViews? postgres = null;
        if (query.IsPostgres)
        {
            postgres = catalog.Postgres
                ?? throw SqlError.Of(SqlError.FeatureNotSupported, "PostgreSQL's dialect is not available here.");
        }

        var expression = postgres?.Expand(query, catalog) ?? ParseKsqlQuery(query.Text, catalog);
        var dialect = postgres?.CreateDialect(query, catalog) ?? KsqlDialect.Instance;
        // The plan may retain the callback below. The callback captures a catalog with only the sources, because the
        // full catalog would keep earlier queries from being garbage collected.
        var sources = new Catalog { Sources = catalog.Sources, MaySuggest = _ => false };
        var plan = ViewPlan.Of(expression, functions.With(dialect), FindAndCheckSource, options);
        return new PlannedView(expression, plan, postgres, options.Layout);

        Source FindAndCheckSource(SourceReference reference)
        {
            var source = dialect.FindSource(reference, sources);
            check?.Invoke(source);
            return source;
        }
    }

    /// <summary>Creates the catalog source that holds the view's results as JSON.</summary>
    /// <param name="names">Names that override those of the leading result columns.</param>
    /// <exception cref="SqlException">There are more names than columns, or a column name is duplicated.</exception>
    public Source ToSource(string name, string topic, IReadOnlyList<string> names)
    {
        var resultColumns = Plan.Keys.Concat(Plan.Values)
            .Select((column, index) => column with { Name = names.ElementAtOrDefault(index) ?? column.Name })
            .ToList();
        if (names.Count > resultColumns.Count)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                $"The view has {names.Count} column names, and its query only {resultColumns.Count} columns.");
        }

        var columns = resultColumns.ConvertAll(column => Dialect?.RecordColumnOf(column) ?? column);
        if (columns.CountBy(column => column.Name).FirstOrDefault(occurrences => occurrences.Value > 1).Key
            is { } duplicate)
        {
            throw SqlError.Of(
                SqlError.DuplicateColumn, $"Two columns of the result have the name {duplicate}. Rename one with AS.");
        }

        List<Column> exactColumns =
            [.. resultColumns.Zip(columns, (column, stored) => column with { Name = stored.Name })];
        var keyCount = Plan.Keys.Count;
        var needsExactTypes = Dialect is not null && !exactColumns.TrueForAll(column => Dialect.IsPlain(column.Type));
        var hasRoundedKey = needsExactTypes && columns[..keyCount].Exists(IsRounded);
        var keyFormat = keyCount switch
        {
            0 => "NONE",
            _ when hasRoundedKey => ExactColumns.Format,
            _ => "JSON",
        };
        return new Source(name, Plan.IsTable, topic, columns[..keyCount], columns[keyCount..])
        {
            KeyFormat = keyFormat,
            Exact = needsExactTypes
                ? new ExactColumns(exactColumns[..keyCount], exactColumns[keyCount..], Dialect!)
                : null,
            IsMaintained = true,
        };

        bool IsRounded(Column stored) => stored.Type == SqlType.Double || !Dialect!.IsPlain(stored.Type);
    }

    /// <summary>Builds the topology that writes the results to the sink's topic.</summary>
    /// <exception cref="SqlException">The sink was saved with other columns than the query has now.</exception>
    public Topology Write(Source sink)
    {
        var exactSink = sink.WithExactTypes();
        if (sink.IsTable != Plan.IsTable
            || !HaveSameTypes(exactSink.Keys, Plan.Keys)
            || !HaveSameTypes(exactSink.Values, Plan.Values))
        {
            throw new SqlException(
                $"The query no longer gives the columns that {sink.Name} was created with. Drop it and create it again.");
        }

        var builder = new StreamsBuilder();
        var results = Plan.Build(builder);
        List<string> upstreamViews =
            [.. Sources.Where(source => source.IsMaintained).Select(source => source.Topic).Distinct()];
        var onlyMapsStreams = builder.Topology.Stores.Count == 0 && upstreamViews.Count == 0;
        if (_layout == ViewLayout.SingleTask && !onlyMapsStreams)
        {
            builder.Topology.SingleTask = new SingleTask(sink.Topic, upstreamViews);
        }

        if (sink.IsTable)
        {
            ISerde<SqlKey> keySerde = sink.Keys.Count == 0 ? new RowIds() : new KeyFormat(exactSink.CreateKeyFormat());
            results.To(sink.Topic, keySerde, exactSink.CreateValueFormat());
        }
        else
        {
            var keepsPartitions = _layout == ViewLayout.SingleTask && onlyMapsStreams;
            StreamPartitioner<SqlKey?, object?[]>? partitioner = keepsPartitions ? GetTaskPartition : null;
            results.SelectKey<SqlKey?>((_, _) => null)
                .To(sink.Topic, PlannedQuery.NoKey, exactSink.CreateValueFormat(), partitioner);
        }

        return builder.Build();

        static bool HaveSameTypes(IReadOnlyList<Column> saved, IReadOnlyList<Column> planned) =>
            saved.Select(column => column.Type).SequenceEqual(planned.Select(column => column.Type));
    }

    /// <summary>Keeps a task's commits in one partition, where readers see them whole and in order.</summary>
    private static int? GetTaskPartition(string topic, SqlKey? key, object?[] row, int partitions) =>
        TaskContext.Current?.Id.Partition % partitions;

    private static QueryExpression ParseKsqlQuery(string text, Catalog catalog)
    {
        if (Parser.Parse(text, catalog.Types) is not [Select { Expression: { } expression }])
        {
            throw new SqlException("EMIT stands only at the end of the whole query.");
        }

        return expression;
    }

    /// <summary>The record keys of a table without key columns: one opaque string.</summary>
    private sealed class RowIds : ISerde<SqlKey>
    {
        public void Write(SqlKey value, IBufferWriter<byte> destination) =>
            Encoding.UTF8.GetBytes((string)value.Values[0]!, destination);

        public SqlKey Read(ReadOnlySpan<byte> bytes) => new([Encoding.UTF8.GetString(bytes)]);
    }
}
