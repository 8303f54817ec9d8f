using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>
/// A source as a query reads it. Its rows have the key columns, the value columns, the pseudocolumns such as ROWTIME,
/// and the window bounds.
/// </summary>
internal sealed class SourceInput : Input
{
    private static readonly ScopeColumn[] Pseudocolumns =
        [
            new(null, "ROWTIME", SqlType.Bigint),
            new(null, "ROWPARTITION", SqlType.Integer),
            new(null, "ROWOFFSET", SqlType.Bigint),
        ];
    private static readonly ScopeColumn[] WindowBounds =
        [new(null, "WINDOWSTART", SqlType.Bigint), new(null, "WINDOWEND", SqlType.Bigint)];

    private readonly string? _storePrefix;
    private readonly bool _throwsOnInvalidTimestamp;
    private readonly bool _needsPseudocolumns;

    /// <param name="alias">The name by which the query refers to the source.</param>
    /// <param name="name">
    /// The name prefix of the source's store, which must stay the same when the planner changes; null if a table needs
    /// none.
    /// </param>
    /// <param name="requiresTimes">
    /// Whether the query fails on a record without a valid time in its timestamp column; otherwise such records are
    /// skipped.
    /// </param>
    /// <param name="tellsOfRecords">Whether the query needs the pseudocolumns; otherwise they are null.</param>
    public SourceInput(
        Source source, string alias, string? name = null, bool requiresTimes = false, bool tellsOfRecords = true)
    {
        Source = source;
        Alias = alias;
        _storePrefix = name;
        _throwsOnInvalidTimestamp = requiresTimes;
        _needsPseudocolumns = tellsOfRecords;
        List<ScopeColumn> ToScopeColumns(IEnumerable<Column> columns) =>
            [.. columns.Select(column => new ScopeColumn(alias, column.Name, column.Type))];
        var keys = ToScopeColumns(source.Keys);
        var values = ToScopeColumns(source.Values.Concat(source.Headers.Select(header => header.Column)));
        var pseudocolumns = Pseudocolumns.Select(column => column with { Source = alias });
        var bounds = source.Window is null ? [] : WindowBounds.Select(column => column with { Source = alias });
        Selectable = [.. keys, .. bounds, .. values];
        SelectableWithoutKey = [.. values, .. pseudocolumns, .. keys, .. bounds];
        Scope = new Scope([.. keys, .. values, .. pseudocolumns, .. bounds]);
        Keys = [.. source.Keys.Select(column => new[] { new ColumnReference(alias, column.Name) })];
        // Keys that begin with a schema id may be equal and still differ in their bytes, so the topic's partitioning
        // cannot be relied on. The same holds for keys that only one side of a join encodes.
        var hasOwnKeyBytes = RowFormat.HasSchemas(source.KeyFormat) || source.KeySchema.Encodings is not null;
        Partitioning = hasOwnKeyBytes ? null : source;
    }

    public string Alias { get; }

    public override Source Source { get; }

    public override IReadOnlyList<Source> Sources => [Source];

    public override bool IsTable => Source.IsTable;

    public override Scope Scope { get; }

    public override IReadOnlyList<ScopeColumn> Selectable { get; }

    public override IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    public override IReadOnlyList<IReadOnlyList<ColumnReference>> Keys { get; }

    public override IReadOnlyList<Expression> SameAsKey => Keys is [var key] ? key : [];

    public override string KeyRole => IsTable ? "primary key column" : "key column";

    public override IReadOnlyList<SqlType> KeyTypes => [.. Source.Keys.Select(column => column.Type)];

    public override Source? Partitioning { get; }

    public override KStream<SqlKey, object?[]> Stream(StreamsBuilder builder, IReadOnlySet<string>? read)
    {
        var valueFormat = Source.CreateValueFormat();
        if (read is not null)
        {
            valueFormat = valueFormat.Only(name => read.Contains(name) || name == Source.TimeColumn);
        }

        return BuildRowStream(builder, valueFormat);
    }

    public override KTable<SqlKey, object?[]> Table(StreamsBuilder builder)
    {
        var storeName = _storePrefix is null ? null : $"{_storePrefix}-Reduce";
        return Stream(builder, read: null).ToTable(
            new Materialized<SqlKey, object?[]>
            {
                Name = storeName,
                Keys = CreateKeySerde(Partitioning),
                Values = Rows,
            });
    }

    private KStream<SqlKey, object?[]> BuildRowStream(StreamsBuilder builder, RowFormat valueFormat)
    {
        var time = RowTime.Of(Source);
        TimestampExtractor<SqlKey, object?[]>? extractTimestamp = null;
        if (time is not null)
        {
            extractTimestamp = _throwsOnInvalidTimestamp ? time.ReadOrUseRecordTimestamp : time.Read;
        }

        var requiredTime = _throwsOnInvalidTimestamp ? time : null;
        var keyFormat = new KeyFormat(Source.CreateKeyFormat(), Window);
        return builder
            .Stream<SqlKey, object?[]>(Source.Topic, keyFormat, valueFormat, extractTimestamp)
            .ProcessValues(() => new Expansion(Source, Scope.Columns.Count, requiredTime, _needsPseudocolumns));
    }

    /// <summary>Expands a record into a full row. A record without a value is forwarded unchanged.</summary>
    /// <param name="columnCount">The number of columns in a row.</param>
    private sealed class Expansion(Source source, int columnCount, RowTime? requiredTime, bool needsPseudocolumns)
        : Processor<SqlKey, object?[], SqlKey, object?[]>
    {
        private readonly int _firstValueIndex = source.Keys.Count;
        private readonly int _firstHeaderIndex = source.Keys.Count + source.Values.Count;
        private readonly string?[] _headers = [.. source.Headers.Select(header => header.Header)];

        public override void Process(Record<SqlKey, object?[]> record)
        {
            if (source.HasNullableKafkaKey && record.HasKey && record.Key.Values is [null])
            {
                // ksqlDB has no group for null, and a result that inherits the format KAFKA could not write its key.
                return;
            }

            requiredTime?.RequireValidTime(record);
            if (!record.HasValue)
            {
                Context.Forward(record);
                return;
            }

            if (RowFormat.IsDeletion(record.Value))
            {
                Context.Forward(record.WithValue<object?[]>(null));
                return;
            }

            var row = new object?[columnCount];
            if (record.HasKey)
            {
                record.Key.Values.AsSpan().CopyTo(row);
            }

            record.Value.AsSpan().CopyTo(row.AsSpan(_firstValueIndex));
            var index = _firstHeaderIndex;
            foreach (var header in _headers)
            {
                row[index++] = header is null
                    ? ToHeaderStructs(record.Headers)
                    : FindLastHeader(record.Headers, header);
            }

            if (needsPseudocolumns)
            {
                row[index] = record.Timestamp.ToUnixTimeMilliseconds();
                row[index + 1] = Context.Partition?.Partition;
                row[index + 2] = Context.Offset;
            }

            if (record.HasKey && record.Key.Window is { } window)
            {
                // WINDOWSTART and WINDOWEND are the last two columns.
                row[^2] = window.Start;
                row[^1] = window.End;
            }

            Context.Forward(record.WithValue(row));
        }

        private static byte[]? FindLastHeader(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name) =>
            headers.LastOrDefault(header => header.Key == name).Value;

        private static List<object?> ToHeaderStructs(IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
            [.. headers.Select(header => (object?)new object?[] { header.Key, header.Value })];
    }
}
