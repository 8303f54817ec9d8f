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
        var timeType = functions.Dialect.TimeType;
        var keys = source.Keys.Select(ColumnOf).ToList();
        if (source.Window is not null)
        {
            keys.AddRange(Bounds.Select(bound => ColumnOf(new Column(bound, timeType))));
        }

        keys = keys.ConvertAll(key => key with { IsKey = source.IsTable });
        List<ScopeColumn> selectable = [.. keys, .. source.Values.Select(ColumnOf), .. source.Headers.Select(header => ColumnOf(header.Column))];
        List<ScopeColumn> allColumns = [.. selectable];
        _firstValue = keys.Count;
        if (source.Decoder is null)
        {
            _rowTime = AddHiddenColumn("ROWTIME", timeType);
            // With a TIMESTAMP column, ROWTIME is known only after the record is decoded.
            var timeIndex = _time is null ? _rowTime : -1;
            var partitionIndex = -1;
            var offsetIndex = -1;
            if (functions.Dialect.Rules.HasRecordColumns)
            {
                partitionIndex = AddHiddenColumn("ROWPARTITION", SqlType.Integer);
                offsetIndex = AddHiddenColumn("ROWOFFSET", SqlType.Bigint);
            }

            _ofRecord = new RecordColumns(keys.Count, timeIndex, partitionIndex, offsetIndex);
        }
        else
        {
            _ofRecord = new RecordColumns(0, IndexOf("_timestamp"), IndexOf("_partition"), IndexOf("_offset"));
        }

        Rows = Relation.Of(new Scope(allColumns), selectable, SplitAsync, run) with
        {
            Keys = source.IsTable ? [.. keys.Select(column => column.Name)] : [],
            CountAsync = CountAsync,
        };
        if (HasBatches)
        {
            Rows = Rows.WithBatches(SplitBatchesAsync, run);
        }

        int IndexOf(string column) => allColumns.FindLastIndex(scopeColumn => scopeColumn.Name == column);

        int AddHiddenColumn(string column, SqlType type)
        {
            // A column of the source itself may be shown with the same name.
            var hidden = ColumnOf(new Column(column, type));
            if (IndexOf(hidden.Name) >= 0)
            {
                hidden = hidden with { Name = $"${column}" };
            }

            allColumns.Add(hidden);
            return allColumns.Count - 1;
        }
    }

    public Relation Rows { get; }

    /// <summary>Restricts the read to the records that can satisfy the conditions. The caller still has to apply them to the rows.</summary>
    /// <exception cref="SqlException">The settings forbid to read whole tables, and the conditions name no key.</exception>
    public void Narrow(IReadOnlyList<Expression> conditions)
    {
        _conditions = conditions;

        if (_functions.Dialect.Rules.MarksConstants)
        {
            // Deferred, because parameters have no values yet while a statement is only described.
            _keys = new(valueFactory: FindKeys);
        }
        else
        {
            _keys = new(value: FindKeys());
        }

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
        var needsTableScan = keys is null && _source.IsTable;
        if (needsTableScan && Run.IsOff(_functions.Settings, TableScans) && !finder.NamesKeys())
        {
            throw new SqlException(
                $"This query would read the whole table, and {TableScans} is false. Name the keys in WHERE, or set it to true.");
        }

        return keys;
    }

    private ScanPruner Prune() => new(Rows.Scope, _ofRecord, _conditions, _functions);

    private RecordRange RangeOf(ScanPruner pruner)
    {
        var range = pruner.Range();
        if (_source is { IsTable: false, Decoder: null } && pruner.BoundedColumns() is { Count: > 0 } columns)
        {
            return range with { Summaries = new BlockSummaries(_source, columns) };
        }

        return range;
    }

    private async Task<long> CountAsync()
    {
        _count ??= _keys.Value?.Count;
        _count ??= await _run.Topics.CountAsync(_source, RangeOf(Prune()), _run.Cancellation);
        return _count.Value;
    }

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> SplitAsync(
        bool keepsPartitions, CancellationToken cancellation)
    {
        if (await LookUpAsync(cancellation) is { } found)
        {
            return [found];
        }

        return await ScanAsync(keepsPartitions, cancellation);
    }

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> ScanAsync(bool keepsPartitions, CancellationToken cancellation)
    {
        var pruner = Prune();
        var range = RangeOf(pruner);
        IReadOnlyList<IAsyncEnumerable<StoredRecord>> parts;
        if (_keys.Value is { } keys)
        {
            parts = [keys.ToAsyncEnumerable().SelectMany(key => ReadRecordsOfKey(key, cancellation))];
        }
        else
        {
            parts = await _run.Topics.SplitAsync(_source, range, keepsPartitions, cancellation);
            ReportKeylessRecords();
        }

        if (_source.Decoder is not null)
        {
            return [.. parts.Select(part => DecodeAsync(part, pruner))];
        }

        return [.. parts.Select(part => ReadAsync(part, pruner, range.Summaries?.Learn()))];
    }

    private IAsyncEnumerable<StoredRecord> ReadRecordsOfKey(byte[] key, CancellationToken cancellation) =>
        _run.Topics.ReadAsync(_source, key, cancellation).Where(record => IsOf(record.Key, key));

    private void ReportKeylessRecords()
    {
        if (_source.IsTable && _run.Topics.FindKeyless(_source) is { } keyless)
        {
            var cause = new DropCause(
                "a table needs keys", Topic: _source.Topic, Partition: keyless.Partition, Offset: keyless.Offset);
            _run.Dropped.AddDropped(cause, keyless.Count);
        }
    }

    private bool IsOf(byte[]? key, byte[] wanted)
    {
        if (key is null || !key.AsSpan().StartsWith(wanted))
        {
            return false;
        }

        var windowLength = _source.Window is { } window ? KeyWindow.LengthOf(window) : 0;
        return key.Length == wanted.Length + windowLength;
    }

    private async IAsyncEnumerable<object?[]> DecodeAsync(IAsyncEnumerable<StoredRecord> records, ScanPruner pruner)
    {
        var decode = _source.Decoder!([.. _source.Values.Select(column => _isNamed(column.Name))]);
        using var decodingMemory = new PeakMemory(_run.Memory);
        var probeRow = new object?[Rows.Scope.Columns.Count];
        await foreach (var record in records)
        {
            _ofRecord.Fill(probeRow, record);
            if (pruner.Admits(probeRow))
            {
                decodingMemory.Fit(NestedGrowth * LengthOf(record));
                yield return decode(record);
            }
        }
    }

    private async IAsyncEnumerable<object?[]> ReadAsync(IAsyncEnumerable<StoredRecord> records, ScanPruner pruner, BlockSummaries.Learner? learner)
    {
        var keyFormat = _source.CreateKeyFormat();
        var valueFormat = _source.CreateValueFormat().Only(column => column == _source.TimeColumn || _isNamed(Shown(column)));
        using var decodingMemory = new PeakMemory(_run.Memory);
        var hasCollections = Rows.Selectable.Any(column => column.Type is ArrayType or MapType or StructType);
        var growth = hasCollections ? NestedGrowth : FlatGrowth;
        var width = Rows.Scope.Columns.Count;
        var usedRecordColumns = _ofRecord with { Time = KeepIfUsed(_ofRecord.Time), Partition = KeepIfUsed(_ofRecord.Partition), Offset = KeepIfUsed(_ofRecord.Offset) };
        var row = new object?[width];
        await foreach (var record in records)
        {
            if (record.Value is null)
            {
                continue;
            }

            decodingMemory.Fit(growth * LengthOf(record));
            usedRecordColumns.Fill(row, record);
            var isNeeded = TryRead(record, row, keyFormat, valueFormat, pruner);

            // A block with a dropped record gets no summary of its values, so that the next query reports the record too.
            learner?.See(record, row, isDecoded: isNeeded);
            if (isNeeded)
            {
                yield return row;
                row = new object?[width];
            }
        }

        int KeepIfUsed(int column)
        {
            if (column < 0)
            {
                return -1;
            }

            // WINDOW and WITHIN use ROWTIME without naming it.
            var isUsed = !_functions.Dialect.Rules.HasRecordColumns || _isNamed(Rows.Scope.Columns[column].Name);
            return isUsed ? column : -1;
        }
    }

    /// <param name="row">May have the values of a record that was left out.</param>
    /// <returns>False where the record is not needed, cannot be read or has no time.</returns>
    private bool TryRead(in StoredRecord record, object?[] row, RowFormat keyFormat, RowFormat valueFormat, ScanPruner pruner)
    {
        object?[]? key = null;
        RowProblem? problem;
        try
        {
            key = ReadKey(record, row, keyFormat);
            if (!pruner.Admits(row))
            {
                problem = RowProblems.TakeFailure(row, null);
            }
            else if (ReadValue(record, row, key, valueFormat))
            {
                return true;
            }
            else
            {
                problem = new RowProblem(DropCauses.NoTime(_source), null, row);
            }
        }
        catch (Exception e) when (e is not Schemas.RegistryException && !FailureClassifier.IsTransient(e))
        {
            problem = new RowProblem(DropCauses.Unreadable(_source, isKey: key is null, e), e, row);
        }

        if (problem is not null)
        {
            var drop = problem.Drop! with { Topic = _source.Topic, Partition = record.Partition, Offset = record.Offset };
            _run.Report(problem with { Drop = drop });
        }

        return false;
    }

    private object?[] ReadKey(in StoredRecord record, object?[] row, RowFormat keyFormat)
    {
        var key = record.Key ?? [];
        var count = _source.Keys.Count;
        if (_source.Window is { } window)
        {
            var windowed = WindowedKey.Read(key, window);
            key = windowed.Key;
            row[count] = windowed.Start;
            row[count + 1] = windowed.End;
        }

        if (count == 0)
        {
            return [];
        }

        var values = record.Key is null ? new object?[count] : keyFormat.Read(key);
        values.AsSpan().CopyTo(row);
        return values;
    }

    private bool ReadValue(in StoredRecord record, object?[] row, object?[] key, RowFormat valueFormat)
    {
        var value = valueFormat.Read(record.Value!);
        value.AsSpan(0, _source.Values.Count).CopyTo(row.AsSpan(_firstValue));
        if (_time is not null)
        {
            var recordTime = DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs);
            var time = _time.Read(new Record<SqlKey, object?[]>(new SqlKey(key), value, recordTime), default).ToUnixTimeMilliseconds();
            if (time < 0)
            {
                return false;
            }

            row[_rowTime] = time;
        }

        for (var i = 0; i < _source.Headers.Count; i++)
        {
            var name = _source.Headers[i].Header;
            var column = _firstValue + _source.Values.Count + i;
            if (name is null)
            {
                row[column] = AllHeaders(record);
            }
            else
            {
                row[column] = record.Headers?.LastOrDefault(header => header.Key == name).Value;
            }
        }

        return true;
    }
}
