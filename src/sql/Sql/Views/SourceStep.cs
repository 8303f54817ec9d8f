using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>Reads a stream or table, with the columns that it has in a pull query.</summary>
internal static class SourceStep
{
    /// <summary>This instance stands for the row of a record that cannot be read.</summary>
    private static readonly object?[] UnreadableRow = [null];

    /// <param name="name">The name by which the query refers to the source.</param>
    public static ViewNode Of(Source source, string name, ViewContext context)
    {
        if (source.Decoder is not null)
        {
            throw ViewContext.CreateUnsupportedError(
                $"the topic {source.Topic}, whose columns are only guessed", "Create a stream on it, and read that.");
        }

        var rows = new SourceRows(source, name, isWrittenByQuery: true, context.Functions, context.Run).Rows;
        var rowTimeIndex = rows.Selectable.Count;
        var timeColumn = source.TimeColumn is null ? null : context.Functions.Dialect.NameOf(source.TimeColumn);
        var kind = source.IsTable ? "Table" : "Stream";
        var node = new ViewNode($"{kind} {context.Functions.Dialect.NameOf(source.Name)}", rows.Scope.Columns)
        {
            Selectable = rows.Selectable,
            Facts = [.. rows.Scope.Columns.Select(GetColumnFact)],
            Keys = GetUniqueKeys(source),
            IsAppendOnly = !source.IsTable,
            GrowsOverTime = !source.IsTable,
            StateDescription = source.IsTable ? "the current rows" : null,
            Build = (topology, node) => BuildRelation(topology, node, source, context),
        };
        var hasWatermark = !source.IsTable && context.Options.Grace is not null;
        if (hasWatermark)
        {
            node.MarkColumnNeeded(rowTimeIndex);
        }

        context.SourceSteps.Add((source.Name, node));
        return node;

        ColumnFact GetColumnFact(ScopeColumn column, int index)
        {
            var isNumericTimeColumn = column.Name == timeColumn && column.Type != SqlType.String;
            var isEventTime = index == rowTimeIndex || isNumericTimeColumn;
            return !source.IsTable && isEventTime ? new ColumnFact(SlackMs: 0) : default;
        }
    }

    /// <summary>
    /// The index of the first value column, which follows the key columns and the two window bounds, if any.
    /// </summary>
    public static int GetFirstValueIndex(Source source) => source.Keys.Count + (source.Window is null ? 0 : 2);

    private static UniqueKey[] GetUniqueKeys(Source source)
    {
        if (!source.IsTable || source.Keys.Count == 0)
        {
            return [];
        }

        // Only the KAFKA format guarantees one row per key. In other formats, different bytes can decode to the same
        // key, such as JSON with different whitespace, and a later step has to pick one of those rows.
        var isEnforced = source.KeyFormat == "KAFKA";
        return [new UniqueKey([.. Enumerable.Range(0, GetFirstValueIndex(source))], isEnforced)];
    }

    private static KRelation<object?[]> BuildRelation(
        ViewTopology topology, ViewNode node, Source source, ViewContext context)
    {
        var format = topology.CreateRowCodec(node);
        var partitions = topology.CountTasks(source);
        var (records, index) = topology.ReadSource(source);
        var decoded = records.ProcessValues(() => new RowReader(source, index, node, context.FailsOnUnreadable));
        if (source.IsTable)
        {
            var table = new TableLayout<object?[]>(source.Topic, partitions, topology.NewTableName(), format)
            {
                CreateKeyNormalizer = () => TableKeys.CreateNormalizer(source),
                IsUnreadable = row => ReferenceEquals(row, UnreadableRow),
                CountsUnreadable = topology.AddTableReader(source),
                HasOneWriter = source.IsMaintained,
            };
            return decoded.ToLatestRows(table);
        }

        var appended = decoded.ToRelation(partitions, format);
        if (context.Options.Grace is not { } grace)
        {
            return appended;
        }

        var rowTimeIndex = node.Selectable.Count;
        Func<object?[], long> getTimeMs = row => (long)row[rowTimeIndex]!;
        return context.Options.Layout == ViewLayout.SingleTask
            ? appended.WithPartitionWatermarks(context.Options.Partitions(source.Topic), getTimeMs, grace)
            : appended.AddWatermark(getTimeMs, grace, postponesFutureTimes: true);
    }

    /// <summary>
    /// Converts each record to a row. An unreadable record is reported. In a table, it becomes
    /// <see cref="UnreadableRow"/>, which acts as a tombstone for its key.
    /// </summary>
    /// <param name="index">The position of this source's value among the record's decoded values.</param>
    private sealed class RowReader(Source source, int index, ViewNode node, bool failsOnUnreadable)
        : Processor<byte[], DecodedValue[], byte[], object?[]>
    {
        private readonly RowFormat _keyFormat = source.CreateKeyFormat();
        private readonly RowTime? _timeColumn = RowTime.Of(source);
        private readonly int _keyCount = source.Keys.Count;
        private readonly int _valueCount = source.Values.Count;
        private readonly int _headerCount = source.Headers.Count;
        private readonly bool _isTimeInKey = source.Keys.Any(column => column.Name == source.TimeColumn);
        private readonly int _firstValueIndex = GetFirstValueIndex(source);
        private readonly int _rowTimeIndex = node.Selectable.Count;

        public override void Process(Record<byte[], DecodedValue[]> record)
        {
            var row = record.HasValue ? TryReadRow(record) : null;
            Context.Forward(record.WithValue(row));
        }

        private object?[]? TryReadRow(in Record<byte[], DecodedValue[]> record)
        {
            var row = new object?[node.Width];
            object?[] key;
            try
            {
                key = ReadKey(record, row);
            }
            catch (Exception e) when (!failsOnUnreadable && !FailureClassifier.MayRecordBeValid(e))
            {
                return DropRecord(new RowProblem(DropCauses.Unreadable(source, isKey: true, e), e, row));
            }

            var (value, error) = record.Value[index];
            if (value is null)
            {
                return DropRecord(new RowProblem(DropCauses.Unreadable(source, isKey: false, error!), error, row));
            }

            if (RowFormat.IsDeletion(value))
            {
                return null;
            }

            value.AsSpan(0, _valueCount).CopyTo(row.AsSpan(_firstValueIndex));
            var timeMs = _timeColumn is null ? record.TimestampMs : _timeColumn.ReadMs(_isTimeInKey ? key : value);
            if (timeMs < 0)
            {
                return DropRecord(new RowProblem(DropCauses.NoTime(source), null, row));
            }

            AddRecordColumns(record, timeMs, row);
            return row;
        }

        private object?[]? DropRecord(RowProblem problem)
        {
            RowProblems.Report(problem with { IsCountedInState = source.IsTable });
            return source.IsTable ? UnreadableRow : null;
        }

        private object?[] ReadKey(in Record<byte[], DecodedValue[]> record, object?[] row)
        {
            var bytes = record.Key ?? [];
            if (source.Window is { } window)
            {
                var windowed = WindowedKey.Read(bytes, window);
                bytes = windowed.Key;
                row[_keyCount] = windowed.Start;
                row[_keyCount + 1] = windowed.End;
            }

            if (_keyCount == 0)
            {
                return [];
            }

            var values = record.HasKey ? _keyFormat.Read(bytes) : new object?[_keyCount];
            values.AsSpan().CopyTo(row);
            return values;
        }

        private void AddRecordColumns(in Record<byte[], DecodedValue[]> record, long timeMs, object?[] row)
        {
            for (var i = 0; i < _headerCount; i++)
            {
                var name = source.Headers[i].Header;
                var column = _firstValueIndex + _valueCount + i;
                if (name is null)
                {
                    row[column] = record.Headers.Select(header => (object?)new object?[] { header.Key, header.Value })
                        .ToList();
                }
                else
                {
                    row[column] = record.Headers.LastOrDefault(header => header.Key == name).Value;
                }
            }

            row[_rowTimeIndex] = node.IsNeeded(_rowTimeIndex) ? timeMs : null;
            var partitionIndex = _rowTimeIndex + 1;
            var offsetIndex = _rowTimeIndex + 2;
            var hasPartitionAndOffset = row.Length > partitionIndex;
            if (hasPartitionAndOffset && (node.IsNeeded(partitionIndex) || node.IsNeeded(offsetIndex)))
            {
                row[partitionIndex] = Context.Partition?.Partition;
                row[offsetIndex] = Context.Offset;
            }
        }
    }
}
