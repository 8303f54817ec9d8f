using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using Milena.Client;
using Milena.Sql.Binding;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>What a view's plan depends on besides its query. All of it is saved with the statement.</summary>
/// <param name="Partitions">The partition count of each topic that the query reads, when it was created.</param>
/// <param name="Grace">How late a stream's records may be; null for no limit.</param>
internal sealed record ViewOptions(Func<string, int> Partitions, TimeSpan? Grace)
{
    /// <summary>
    /// Whether key columns are moved to the front, as CREATE TABLE … AS does. Otherwise only leading columns become the
    /// key.
    /// </summary>
    public bool MovesKeys { get; init; }

    public ViewLayout Layout { get; init; }
}

/// <summary>
/// A query translated into <see cref="KRelation{T}"/> operators that maintain its result incrementally.
/// </summary>
/// <remarks>
/// Stored state depends on the order of the steps and on their columns, so a saved query must always get the same plan.
/// </remarks>
internal sealed class ViewPlan
{
    private const int RowHashBytes = 16;

    private readonly ViewContext _context;
    private readonly ViewNode _root;
    private readonly int[] _keyColumns;
    private readonly int[] _valueColumns;

    private ViewPlan(ViewNode results, ViewContext context)
    {
        var key = ChooseRecordKey(results, context);
        _context = context;
        _keyColumns = [.. key?.Columns.Distinct().Order() ?? Enumerable.Empty<int>()];
        _valueColumns = [.. Enumerable.Range(0, results.Width).Except(_keyColumns)];
        _root = key is { IsEnforced: false }
            ? new OrderSteps(context).PlanDistinct(results, _keyColumns, title: null)
            : results;
        _root.MarkNeeded(Enumerable.Range(0, results.Width));
        var columns = results.Scope.Columns.Select(column => new Column(column.Name, column.Type)).ToList();
        Keys = [.. _keyColumns.Select(index => columns[index])];
        Values = [.. _valueColumns.Select(index => columns[index])];
    }

    /// <summary>False if rows are only ever added, so that the result is a stream without keys.</summary>
    public bool IsTable => !_root.IsAppendOnly;

    /// <summary>
    /// The unique key, whose values may be null. Empty for a stream, and for a table whose rows have no such key.
    /// </summary>
    public IReadOnlyList<Column> Keys { get; }

    /// <summary>The other columns.</summary>
    public IReadOnlyList<Column> Values { get; }

    public IReadOnlyList<Source> Sources => _context.Sources;

    /// <summary>One sentence for each kind of step whose state grows without a bound.</summary>
    public IReadOnlyList<string> Warnings
    {
        get
        {
            var warnings = PlanText.CollectWarnings(_root);
            var isGrowingKeylessTable = IsTable && _keyColumns.Length == 0 && _root.GrowsOverTime;
            if (warnings.Count == 0
                && isGrowingKeylessTable
                && _context.FindClosingForKey(_root, _valueColumns) is null)
            {
                warnings.Add(
                    $"The result counts the copies of each of its rows, {ViewContext.UnboundedStateText}. Select its window or event time too.");
            }

            return warnings;
        }
    }

    /// <param name="functions">The function catalog with the query's dialect, which must outlive the statement.</param>
    /// <param name="find">Finds a source in that dialect.</param>
    /// <exception cref="SqlException">The query is invalid, or cannot be kept current.</exception>
    public static ViewPlan Of(
        QueryExpression query, FunctionCatalog functions, Func<SourceReference, Source> find, ViewOptions options)
    {
        var withoutPullSettings = functions.Settings.Where(
            setting => !setting.Key.Contains(".pull.", StringComparison.Ordinal));
        functions = functions.With(withoutPullSettings.ToDictionary()).With(functions.Dialect);
        var run = Run.Create(new NoTopics(), functions);
        var ranks = new RankLimits();
        try
        {
            var plan = new Binder(find, _ => true, functions, run).Bind(query, isMaintained: true);
            RejectChangingValues(query, functions);
            var context = new ViewContext(functions, options, run, ranks);
            var results = new ViewPlanner(context).Plan(plan, correlation: null);
            var needsSecondPass = ranks.CompleteFirstPass();
            if (needsSecondPass)
            {
                context = new ViewContext(functions, options, run, ranks);
                results = new ViewPlanner(context).Plan(plan, correlation: null);
            }

            // The only startup work is to evaluate subqueries that read no topic, so this does not block.
            run.BeginAsync(CancellationToken.None).GetAwaiter().GetResult();
            if (context.Sources.Count <= 0)
            {
                throw SqlError.Of(
                    SqlError.FeatureNotSupported,
                    "The query reads no stream or table, so there is nothing to keep current. Run it as a plain "
                        + "SELECT, or store its rows with INSERT … SELECT in psql.");
            }

            return new ViewPlan(results, context);
        }
        finally
        {
            run.End();
        }
    }

    /// <summary>The plan as indented lines, with the state of each step.</summary>
    public IReadOnlyList<string> Explain() =>
        [DescribeSink(), .. PlanText.FormatTree(_root).Select(line => $"  {line}")];

    /// <summary>
    /// Adds the plan's steps to a topology, which must run with exactly-once processing.
    /// </summary>
    /// <returns>
    /// The result records. A stream's records have no key. For a table, a record without a value is a tombstone; if the
    /// table has no key columns, the record key is one opaque string.
    /// </returns>
    public KStream<SqlKey, object?[]> Build(StreamsBuilder builder)
    {
        var topology = new ViewTopology(builder, _context);
        var rows = topology.GetOrBuild(_root).Map(row => row, topology.CreateRowCodec(_root));
        if (!IsTable)
        {
            return rows.ToChanges<SqlKey>()
                .FlatMapValues(change => Enumerable.Repeat(change.Row, checked((int)change.Count)));
        }

        if (_keyColumns.Length == 0)
        {
            return UpsertByWholeRow(rows, topology.CreateRowCodec(_root));
        }

        return rows.ToUpserts(row => new RowKey(row, _keyColumns), topology.Keys)
            .Map((key, row) => (new SqlKey(SelectColumns(key.Row, _keyColumns)),
                row is null ? null! : SelectColumns(row, _valueColumns)));
    }

    /// <summary>
    /// Builds a change stream. Each record has the row's columns, followed by the number of copies that are added,
    /// which is negative for a removal.
    /// </summary>
    public KStream<SqlKey, object?[]> BuildChanges(StreamsBuilder builder) =>
        new ViewTopology(builder, _context).GetOrBuild(_root)
            .ToChanges<SqlKey>()
            .MapValues(change => (object?[])[.. change.Row, change.Count]);

    private string DescribeSink()
    {
        if (!IsTable)
        {
            return "Append to a stream";
        }

        if (Keys.Count > 0)
        {
            return $"Upsert by {string.Join(", ", Keys.Select(column => column.Name))}";
        }

        return "Upsert by the whole row [state: a count for each row]";
    }

    /// <summary>The key of each record is the hash of its row, followed by the number of the row's copy.</summary>
    private KStream<SqlKey, object?[]> UpsertByWholeRow(KRelation<object?[]> rows, RowCodec format)
    {
        var closing = _context.FindClosingForKey(_root, _valueColumns);
        Func<object?[], long>? getClosingTime = closing is null
            ? null
            : row => closing.At(new RowKey(row, _valueColumns));
        return rows.NumberCopies(AppendRecordKey, format, getClosingTime)
            .ToUpserts(row => (string)row[^1]!, Serdes.For<string>())
            .Map((key, row) => (new SqlKey([key]), row?[..^1]!));

        object?[] AppendRecordKey(object?[] row, long copy) =>
            [.. row, string.Create(CultureInfo.InvariantCulture, $"{HashRow(row, format)}-{copy}")];
    }

    /// <summary>Prefers a key that is already enforced, because it needs no further step.</summary>
    private static UniqueKey? ChooseRecordKey(ViewNode results, ViewContext context)
    {
        if (results.IsAppendOnly)
        {
            return null;
        }

        return results.Keys.Where(key => CanBeRecordKey(key, results, context)).MaxBy(key => key.IsEnforced);
    }

    private static object?[] SelectColumns(object?[] row, int[] columns) =>
        Array.ConvertAll(columns, column => row[column]);

    private static string HashRow(object?[] row, RowCodec format)
    {
        var bytes = new ArrayBufferWriter<byte>();
        format.Write(row, bytes);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes.WrittenSpan, hash);
        return Convert.ToHexStringLower(hash[..RowHashBytes]);
    }

    /// <summary>
    /// Whether a unique key can be the Kafka record key. Its types must serialize equal values to equal bytes, and at
    /// least one column must remain for the record's value.
    /// </summary>
    private static bool CanBeRecordKey(UniqueKey key, ViewNode results, ViewContext context)
    {
        var dialect = context.Functions.Dialect;
        SqlType[] allowedKeyTypes =
            [
                SqlType.Boolean, SqlType.Integer, SqlType.Bigint, SqlType.String, SqlType.Date, SqlType.Time,
                SqlType.Timestamp, dialect.TimeType,
            ];
        var count = key.Columns.Distinct().Count();
        if (count == 0 || count >= results.Width)
        {
            return false;
        }

        var areLeadingColumns = Array.TrueForAll(key.Columns, column => column < count);
        if (!areLeadingColumns && !context.Options.MovesKeys)
        {
            return false;
        }

        return Array.TrueForAll(
            key.Columns, column => allowedKeyTypes.Contains(dialect.RecordTypeOf(results.Scope.Columns[column].Type)));
    }

    private static bool IsVolatile(Call call, FunctionCatalog functions) =>
        call is { Name: "RANDOM" or "UUID" or "UNIX_DATE" or "UNIX_TIMESTAMP", Arguments: [] }
        || functions.Dialect.Views.IsVolatile(call);

    private static void RejectChangingValues(QueryExpression query, FunctionCatalog functions)
    {
        foreach (var part in QueryParts.Of(query))
        {
            if (part is Parameter)
            {
                throw ViewContext.CreateUnsupportedError("a parameter", "Write its value into the query.");
            }

            if (part is Call call && IsVolatile(call, functions))
            {
                throw ViewContext.CreateUnsupportedError(
                    $"{functions.Dialect.NameOf(call.Name)}(), whose value changes without a record",
                    "Use it in the query that reads the result.");
            }
        }
    }

    private sealed class NoTopics : ITopicReader
    {
        public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
            throw new InvalidOperationException($"Planning a view reads no topic, and {source.Topic} was asked for.");
    }
}
