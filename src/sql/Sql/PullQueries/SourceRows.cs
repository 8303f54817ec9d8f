using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.PullQueries;

/// <summary>
/// The rows of a stream or table. Unreadable records are skipped and counted, as in persistent queries.
/// </summary>
internal sealed partial class SourceRows
{
    private const string TableScanSetting = "ksql.query.pull.table.scan.enabled";

    /// <summary>Bytes allocated per record byte during decoding, for rows without and with collections.</summary>
    public const int FlatGrowth = 4, NestedGrowth = 32;

    private static readonly string[] WindowBounds = ["WINDOWSTART", "WINDOWEND"];

    private readonly Source _source;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly string _name;
    private readonly RowTime? _timeColumn;
    private readonly bool _isWrittenByQuery;
    private readonly int _firstValueIndex;
    private readonly int _rowTimeIndex;
    private readonly RecordColumns _recordColumns;
    private IReadOnlyList<Expression> _conditions = [];
    private Func<string, bool> _isColumnUsed = _ => true;
    private Lazy<IReadOnlyList<byte[]>?> _keys = new(() => null);
    private long? _estimatedCount;

    /// <param name="name">The name by which the query refers to the source.</param>
    /// <param name="isWrittenByQuery">Whether a query writes the source, and not another program.</param>
    public SourceRows(Source source, string name, bool isWrittenByQuery, FunctionCatalog functions, Run run)
    {
        _source = source;
        _name = name;
        _isWrittenByQuery = isWrittenByQuery;
        _functions = functions;
        _run = run;
        _timeColumn = RowTime.Of(source);
        var timeType = functions.Dialect.TimeType;
        var keys = source.Keys.Select(ToScopeColumn).ToList();
        if (source.Window is not null)
        {
            keys.AddRange(WindowBounds.Select(bound => ToScopeColumn(new Column(bound, timeType))));
        }

        keys = keys.ConvertAll(key => key with { IsKey = source.IsTable });
        List<ScopeColumn> selectable =
        [
            .. keys,
            .. source.Values.Select(ToScopeColumn),
            .. source.Headers.Select(header => ToScopeColumn(header.Column)),
        ];
        List<ScopeColumn> allColumns = [.. selectable];
        _firstValueIndex = keys.Count;
        if (source.Decoder is null)
        {
            _rowTimeIndex = AddHiddenColumn("ROWTIME", timeType);
            // With a TIMESTAMP column, ROWTIME is known only after the record is decoded.
            var timeIndex = _timeColumn is null ? _rowTimeIndex : -1;
            var partitionIndex = -1;
            var offsetIndex = -1;
            if (functions.Dialect.Rules.HasRecordColumns)
            {
                partitionIndex = AddHiddenColumn("ROWPARTITION", SqlType.Integer);
                offsetIndex = AddHiddenColumn("ROWOFFSET", SqlType.Bigint);
            }

            _recordColumns = new RecordColumns(keys.Count, timeIndex, partitionIndex, offsetIndex);
        }
        else
        {
            _recordColumns = new RecordColumns(0, IndexOf("_timestamp"), IndexOf("_partition"), IndexOf("_offset"));
        }

        Rows = Relation.Of(new Scope(allColumns), selectable, SplitAsync, run) with
        {
            Keys = source.IsTable ? [.. keys.Select(column => column.Name)] : [],
            CountAsync = EstimateCountAsync,
        };
        if (SupportsBatches)
        {
            Rows = Rows.WithBatches(SplitBatchesAsync, run);
        }

        int IndexOf(string column) => allColumns.FindLastIndex(scopeColumn => scopeColumn.Name == column);

        int AddHiddenColumn(string column, SqlType type)
        {
            // Avoid a clash if one of the source's own columns has the same name in this dialect.
            var hidden = ToScopeColumn(new Column(column, type));
            if (IndexOf(hidden.Name) >= 0)
            {
                hidden = hidden with { Name = $"${column}" };
            }

            allColumns.Add(hidden);
            return allColumns.Count - 1;
        }
    }

    public Relation Rows { get; }

    /// <summary>
    /// Restricts the read to the records that can satisfy the conditions. The caller still has to apply them to the
    /// rows.
    /// </summary>
    /// <exception cref="SqlException">
    /// The settings forbid to read whole tables, and the conditions name no key.
    /// </exception>
    public void PushDownConditions(IReadOnlyList<Expression> conditions)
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

    /// <summary>Restricts decoding to the columns that the query uses. Other columns may be null.</summary>
    /// <param name="isColumnUsed">Not called until planning of the whole query has finished.</param>
    public void RestrictColumns(Func<string, bool> isColumnUsed) => _isColumnUsed = isColumnUsed;

    private static List<object?> ToHeaderStructs(StoredRecord record) =>
        [.. (record.Headers ?? []).Select(header => (object?)new object?[] { header.Key, header.Value })];

    private static long GetRecordLength(in StoredRecord record) =>
        (record.Key?.LongLength ?? 0) + (record.Value?.LongLength ?? 0);

    private string ToDialectName(string column) => _source.Decoder is null ? _functions.Dialect.NameOf(column) : column;

    private ScopeColumn ToScopeColumn(Column column) => new(_name, ToDialectName(column.Name), column.Type);

    private IReadOnlyList<byte[]>? FindKeys()
    {
        var finder = new KeyFinder(_source, _name, _conditions, _functions);
        var keys = finder.Find(_isWrittenByQuery);
        var needsTableScan = keys is null && _source.IsTable;
        if (needsTableScan
            && Run.IsSettingDisabled(_functions.Settings, TableScanSetting)
            && !finder.HasKeyConditions())
        {
            throw new SqlException(
                $"This query would read the whole table, and {TableScanSetting} is false. Name the keys in WHERE, or set it to true.");
        }

        return keys;
    }

    private ScanPruner CreatePruner() => new(Rows.Scope, _recordColumns, _conditions, _functions);

    private RecordRange GetRecordRange(ScanPruner pruner)
    {
        var range = pruner.ComputeRange();
        if (_source is { IsTable: false, Decoder: null } && pruner.FindBoundedColumns() is { Count: > 0 } columns)
        {
            return range with { Summaries = new BlockSummaries(_source, columns) };
        }

        return range with { ReportHidden = ReportHiddenRow };
    }

    private async Task<long> EstimateCountAsync()
    {
        _estimatedCount ??= _keys.Value?.Count;
        _estimatedCount ??= await _run.Topics.CountAsync(_source, GetRecordRange(CreatePruner()), _run.Cancellation);
        return _estimatedCount.Value;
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

    private async Task<IReadOnlyList<IAsyncEnumerable<object?[]>>> ScanAsync(
        bool keepsPartitions, CancellationToken cancellation)
    {
        var pruner = CreatePruner();
        var range = GetRecordRange(pruner);
        IReadOnlyList<IAsyncEnumerable<StoredRecord>> parts;
        if (_keys.Value is { } viewKeys && _source is { IsMaintained: true, IsTable: true })
        {
            parts = [_run.Topics.ReadViewKeysAsync(_source, viewKeys, cancellation)];
        }
        else if (_keys.Value is { } keys)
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
            return [.. parts.Select(part => ReadWithDecoderAsync(part, pruner))];
        }

        return [.. parts.Select(part => ReadWithFormatsAsync(part, pruner, range.Summaries?.CreateLearner()))];
    }

    private IAsyncEnumerable<StoredRecord> ReadRecordsOfKey(byte[] key, CancellationToken cancellation) =>
        _run.Topics.ReadAsync(_source, key, cancellation).Where(record => MatchesKey(record.Key, key));

    private void ReportKeylessRecords()
    {
        if (_source.IsTable && _run.Topics.FindKeyless(_source) is { } keyless)
        {
            var cause = new DropCause(
                "a table needs keys", Topic: _source.Topic, Partition: keyless.Partition, Offset: keyless.Offset);
            _run.Dropped.AddDropped(cause, keyless.Count);
        }
    }

    private void ReportHiddenRow(StoredRecord row)
    {
        const string Cause = "a tombstone in another partition deletes its key, but the row comes back when compaction "
            + "removes that tombstone. Delete the key in this partition too";
        _run.Dropped.AddDropped(
            new DropCause(Cause, Topic: _source.Topic, Partition: row.Partition, Offset: row.Offset));
    }

    private bool MatchesKey(byte[]? key, byte[] wanted)
    {
        if (key is null)
        {
            return false;
        }

        var windowLength = _source.Window is { } window ? KeyWindow.LengthOf(window) : 0;
        if (key.Length == wanted.Length + windowLength && key.AsSpan().StartsWith(wanted))
        {
            return true;
        }

        return windowLength == 0 && TableKeys.AreEqual(_source, key, wanted);
    }

    private async IAsyncEnumerable<object?[]> ReadWithDecoderAsync(
        IAsyncEnumerable<StoredRecord> records, ScanPruner pruner)
    {
        var decode = _source.Decoder!([.. _source.Values.Select(column => _isColumnUsed(column.Name))]);
        using var decodingMemory = new PeakMemory(_run.Memory);
        var probeRow = new object?[Rows.Scope.Columns.Count];
        await foreach (var record in records)
        {
            _recordColumns.Fill(probeRow, record);
            if (pruner.Admits(probeRow))
            {
                decodingMemory.EnsureReserved(NestedGrowth * GetRecordLength(record));
                yield return decode(record);
            }
        }
    }

    private async IAsyncEnumerable<object?[]> ReadWithFormatsAsync(
        IAsyncEnumerable<StoredRecord> records, ScanPruner pruner, BlockSummaries.Learner? learner)
    {
        var keyFormat = _source.CreateKeyFormat();
        var valueFormat = _source.CreateValueFormat()
            .Only(column => column == _source.TimeColumn || _isColumnUsed(ToDialectName(column)));
        using var decodingMemory = new PeakMemory(_run.Memory);
        var hasCollections = Rows.Selectable.Any(column => column.Type is ArrayType or MapType or StructType);
        var growth = hasCollections ? NestedGrowth : FlatGrowth;
        var width = Rows.Scope.Columns.Count;
        var usedRecordColumns = _recordColumns with
        {
            Time = KeepIfUsed(_recordColumns.Time),
            Partition = KeepIfUsed(_recordColumns.Partition),
            Offset = KeepIfUsed(_recordColumns.Offset),
        };
        var row = new object?[width];
        await foreach (var record in records)
        {
            if (record.Value is null)
            {
                continue;
            }

            decodingMemory.EnsureReserved(growth * GetRecordLength(record));
            usedRecordColumns.Fill(row, record);
            var isNeeded = TryReadRow(record, row, keyFormat, valueFormat, pruner);

            // A block with a dropped record gets no summary of its values, so that the next query reports the record
            // too.
            learner?.ObserveRow(record, row, isDecoded: isNeeded);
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
            var isUsed = !_functions.Dialect.Rules.HasRecordColumns || _isColumnUsed(Rows.Scope.Columns[column].Name);
            return isUsed ? column : -1;
        }
    }

    /// <param name="row">The row to fill. It may still hold values of a previously skipped record.</param>
    /// <returns>False if the record is pruned, is unreadable, or has no valid time.</returns>
    private bool TryReadRow(
        in StoredRecord record, object?[] row, RowFormat keyFormat, RowFormat valueFormat, ScanPruner pruner)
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
            else
            {
                var value = valueFormat.Read(record.Value!);
                if (RowFormat.IsDeletion(value))
                {
                    return false;
                }

                if (TryAddValue(record, row, key, value))
                {
                    return true;
                }

                problem = new RowProblem(DropCauses.NoTime(_source), null, row);
            }
        }
        catch (Exception e) when (e is not Schemas.RegistryException && !FailureClassifier.IsTransient(e))
        {
            problem = new RowProblem(DropCauses.Unreadable(_source, isKey: key is null, e), e, row);
        }

        if (problem is not null)
        {
            var drop =
                problem.Drop! with { Topic = _source.Topic, Partition = record.Partition, Offset = record.Offset };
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

    private bool TryAddValue(in StoredRecord record, object?[] row, object?[] key, object?[] value)
    {
        value.AsSpan(0, _source.Values.Count).CopyTo(row.AsSpan(_firstValueIndex));
        if (_timeColumn is not null)
        {
            var recordTime = DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs);
            var time = _timeColumn.Read(new Record<SqlKey, object?[]>(new SqlKey(key), value, recordTime), default)
                .ToUnixTimeMilliseconds();
            if (time < 0)
            {
                return false;
            }

            row[_rowTimeIndex] = time;
        }

        for (var i = 0; i < _source.Headers.Count; i++)
        {
            var name = _source.Headers[i].Header;
            var column = _firstValueIndex + _source.Values.Count + i;
            if (name is null)
            {
                row[column] = ToHeaderStructs(record);
            }
            else
            {
                row[column] = record.Headers?.LastOrDefault(header => header.Key == name).Value;
            }
        }

        return true;
    }
}
