using Milena.Model;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.PullQueries;

/// <summary>The rows of a stream or table. Unreadable records are skipped and counted, as in persistent queries.</summary>
internal sealed partial class SourceRows
{
    private const string TableScans = "ksql.query.pull.table.scan.enabled";

    /// <summary>What decoding allocates for a byte of a record, without and with collections.</summary>
    public const int FlatGrowth = 4, NestedGrowth = 32;

    private static readonly string[] Bounds = ["WINDOWSTART", "WINDOWEND"];

    private readonly Source _source;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly string _name;
    private readonly RowTime? _time;
    private readonly bool _isFilledHere;
    private readonly int _firstValue;
    private readonly int _rowTime;
    private readonly RecordColumns _ofRecord;
    private IReadOnlyList<Expression> _conditions = [];
    private Func<string, bool> _isNamed = _ => true;
    private Lazy<IReadOnlyList<byte[]>?> _keys = new(() => null);
    private long? _count;

    /// <param name="name">The name by which the query refers to the source.</param>
    /// <param name="isFilledHere">Whether a query writes the source, and not another program.</param>
    public SourceRows(Source source, string name, bool isFilledHere, FunctionCatalog functions, Run run)
    {
        _source = source;
        _name = name;
        _isFilledHere = isFilledHere;
        _functions = functions;
        _run = run;
        _time = RowTime.Of(source);
        var time = functions.Dialect.TimeType;
        List<ScopeColumn> keys =
            [.. source.Keys.Select(ColumnOf), .. source.Window is null ? [] : Bounds.Select(bound => ColumnOf(new(bound, time)))];
        keys = keys.ConvertAll(key => key with { IsKey = source.IsTable });
        List<ScopeColumn> selectable = [.. keys, .. source.Values.Select(ColumnOf), .. source.Headers.Select(header => ColumnOf(header.Column))];
        List<ScopeColumn> all = [.. selectable];
        _firstValue = keys.Count;
        if (source.Decoder is null)
        {
            _rowTime = Hide("ROWTIME", time);
            _ofRecord = !functions.Dialect.Rules.HasRecordColumns
                ? new RecordColumns(keys.Count, _time is null ? _rowTime : -1, -1, -1)
                : new RecordColumns(
                    keys.Count, _time is null ? _rowTime : -1, Hide("ROWPARTITION", SqlType.Integer), Hide("ROWOFFSET", SqlType.Bigint));
        }
        else
        {
            _ofRecord = new RecordColumns(0, IndexOf("_timestamp"), IndexOf("_partition"), IndexOf("_offset"));
        }

        Rows = Relation.Of(new Scope(all), selectable, SplitAsync, run) with
        {
            Keys = source.IsTable ? [.. keys.Select(column => column.Name)] : [],
            CountAsync = CountAsync,
        };
        Rows = HasBatches ? Rows.WithBatches(SplitBatchesAsync, run) : Rows;

        int IndexOf(string column) => all.FindLastIndex(scopeColumn => scopeColumn.Name == column);

        int Hide(string column, SqlType type)
        {
            // A column of the source itself may be shown with the same name.
            var hidden = ColumnOf(new Column(column, type));
            all.Add(IndexOf(hidden.Name) >= 0 ? hidden with { Name = $"${column}" } : hidden);
            return all.Count - 1;
        }
    }

    public Relation Rows { get; }

    /// <summary>Restricts the read to the records that can satisfy the conditions. The caller still has to apply them to the rows.</summary>
    /// <exception cref="SqlException">The settings forbid to read whole tables, and the conditions name no key.</exception>
    public void Narrow(IReadOnlyList<Expression> conditions)
    {
        _conditions = conditions;

        // Parameters have no values yet while a statement is only described.
        _keys = _functions.Dialect.Rules.MarksConstants ? new(FindKeys) : new(FindKeys());
        _indexKeys = new(() => new KeyFinder(_source, _name, conditions, _functions).FindForIndex());
    }

    /// <summary>Lets the columns that the query does not name be null.</summary>
    /// <param name="isNamed">Is first called when the whole query is planned.</param>
    public void Need(Func<string, bool> isNamed) => _isNamed = isNamed;

    private static List<object?> AllHeaders(StoredRecord record) =>
        [.. (record.Headers ?? []).Select(header => (object?)new object?[] { header.Key, header.Value })];

    private static long LengthOf(in StoredRecord record) => (record.Key?.LongLength ?? 0) + (record.Value?.LongLength ?? 0);

    private string Shown(string column) => _source.Decoder is null ? _functions.Dialect.NameOf(column) : column;

    private ScopeColumn ColumnOf(Column column) => new(_name, Shown(column.Name), column.Type);

    private IReadOnlyList<byte[]>? FindKeys()
    {
        var finder = new KeyFinder(_source, _name, _conditions, _functions);
        var keys = finder.Find(_isFilledHere);
        if (keys is null && _source.IsTable && Run.IsOff(_functions.Settings, TableScans) && !finder.NamesKeys())
        {
            throw new SqlException(
                $"This query would read the whole table, and {TableScans} is false. Name the keys in WHERE, or set it to true.");
        }

        return keys;
    }

    private ScanPruner Prune() => new(Rows.Scope, _ofRecord, _conditions, _functions);

    private RecordRange RangeOf(ScanPruner pruning) => pruning.Range() with
    {
        Summaries = _source is { IsTable: false, Decoder: null } && pruning.BoundedColumns() is { Count: > 0 } columns ? new(_source, columns) : null,
    };

    private async Task<long> CountAsync() =>
        _count ??= _keys.Value?.Count ?? await _run.Topics.CountAsync(_source, RangeOf(Prune()), _run.Cancellation);

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitAsync(bool keepsPartitions, CancellationToken cancellation) =>
        await LookUpAsync(cancellation) is { } found ? [found] : await ScanAsync(keepsPartitions, cancellation);

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> ScanAsync(bool keepsPartitions, CancellationToken cancellation)
    {
        var pruning = Prune();
        var range = RangeOf(pruning);
        var parts = _keys.Value is { } keys
            ? [keys.ToAsyncEnumerable().SelectMany(key => _run.Topics.ReadAsync(_source, key, cancellation).Where(record => IsOf(record.Key, key)))]
            : await _run.Topics.SplitAsync(_source, range, keepsPartitions, cancellation);
        if (_source.IsTable && _keys.Value is null && _run.Topics.FindKeyless(_source) is var (count, partition, offset))
        {
            _run.Dropped.AddDropped(new DropCause("a table needs keys", Topic: _source.Topic, Partition: partition, Offset: offset), count);
        }

        return [.. parts.Select(part => _source.Decoder is null ? ReadAsync(part, pruning, range.Summaries?.Learn()) : DecodeAsync(part, pruning))];
    }

    private bool IsOf(byte[]? key, byte[] wanted) => key is not null && key.AsSpan().StartsWith(wanted)
        && key.Length - wanted.Length == (_source.Window is { } window ? KeyWindow.LengthOf(window) : 0);

    private async IAsyncEnumerable<object?[]> DecodeAsync(IAsyncEnumerable<StoredRecord> records, ScanPruner pruning)
    {
        var decode = _source.Decoder!([.. _source.Values.Select(column => _isNamed(column.Name))]);
        using var decoding = new PeakMemory(_run.Memory);
        var known = new object?[Rows.Scope.Columns.Count];
        await foreach (var record in records)
        {
            _ofRecord.Fill(known, record);
            if (pruning.Admits(known))
            {
                decoding.Fit(NestedGrowth * LengthOf(record));
                yield return decode(record);
            }
        }
    }

    private async IAsyncEnumerable<object?[]> ReadAsync(IAsyncEnumerable<StoredRecord> records, ScanPruner pruning, BlockSummaries.Learner? learner)
    {
        var keys = _source.CreateKeyFormat();
        var values = _source.CreateValueFormat().Only(column => column == _source.TimeColumn || _isNamed(Shown(column)));
        using var decoding = new PeakMemory(_run.Memory);
        var growth = Rows.Selectable.Any(column => column.Type is ArrayType or MapType or StructType) ? NestedGrowth : FlatGrowth;
        var width = Rows.Scope.Columns.Count;
        var named = _ofRecord with { Time = IfNamed(_ofRecord.Time), Partition = IfNamed(_ofRecord.Partition), Offset = IfNamed(_ofRecord.Offset) };
        var row = new object?[width];
        await foreach (var record in records)
        {
            if (record.Value is null)
            {
                continue;
            }

            decoding.Fit(growth * LengthOf(record));
            named.Fill(row, record);
            var isNeeded = TryRead(record, row, keys, values, pruning);

            // A block with a dropped record gets no summary of its values, so that the next query reports the record too.
            learner?.See(record, row, isDecoded: isNeeded);
            if (isNeeded)
            {
                yield return row;
                row = new object?[width];
            }
        }

        // WINDOW and WITHIN use ROWTIME without naming it.
        int IfNamed(int column) =>
            column >= 0 && (!_functions.Dialect.Rules.HasRecordColumns || _isNamed(Rows.Scope.Columns[column].Name)) ? column : -1;
    }

    /// <param name="row">May have the values of a record that was left out.</param>
    /// <returns>False where the record is not needed, cannot be read or has no time.</returns>
    private bool TryRead(in StoredRecord record, object?[] row, RowFormat keys, RowFormat values, ScanPruner pruning)
    {
        object?[]? key = null;
        RowProblem? problem;
        try
        {
            key = ReadKey(record, row, keys);
            var isNeeded = pruning.Admits(row);
            if (isNeeded && ReadValue(record, row, key, values))
            {
                return true;
            }

            problem = isNeeded ? new RowProblem(DropCauses.NoTime(_source), null, row) : RowProblems.TakeFailure(row, null);
        }
        catch (Exception e) when (e is not Schemas.RegistryException && !FailureClassifier.IsTransient(e))
        {
            problem = new RowProblem(DropCauses.Unreadable(_source, isKey: key is null, e), e, row);
        }

        if (problem is not null)
        {
            _run.Report(problem with { Drop = problem.Drop! with { Topic = _source.Topic, Partition = record.Partition, Offset = record.Offset } });
        }

        return false;
    }

    private object?[] ReadKey(in StoredRecord record, object?[] row, RowFormat keys)
    {
        var key = record.Key ?? [];
        var count = _source.Keys.Count;
        if (_source.Window is { } window)
        {
            var windowed = WindowedKey.Read(key, window);
            (key, row[count], row[count + 1]) = (windowed.Key, windowed.Start, windowed.End);
        }

        var values = count == 0 ? [] : record.Key is null ? new object?[count] : keys.Read(key);
        values.AsSpan().CopyTo(row);
        return values;
    }

    private bool ReadValue(in StoredRecord record, object?[] row, object?[] key, RowFormat values)
    {
        var value = values.Read(record.Value!);
        value.AsSpan(0, _source.Values.Count).CopyTo(row.AsSpan(_firstValue));
        if (_time is not null)
        {
            var own = DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs);
            var time = _time.Read(new Record<SqlKey, object?[]>(new SqlKey(key), value, own), default).ToUnixTimeMilliseconds();
            if (time < 0)
            {
                return false;
            }

            row[_rowTime] = time;
        }

        for (var i = 0; i < _source.Headers.Count; i++)
        {
            var name = _source.Headers[i].Header;
            row[_firstValue + _source.Values.Count + i] =
                name is null ? AllHeaders(record) : (record.Headers ?? []).LastOrDefault(header => header.Key == name).Value;
        }

        return true;
    }
}
