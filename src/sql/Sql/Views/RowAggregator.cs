using System.Buffers;
using Milena.Client;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>The state of one group: its key, and one cell per aggregate call.</summary>
internal sealed record GroupCells(object?[] Key, AggregateCell[] Cells);

/// <summary>Aggregates rows into their key columns, followed by the results of the calls.</summary>
/// <param name="marker">
/// The index of a column that is null in placeholder rows, or -1 if there are none. A placeholder row is not
/// aggregated; it only keeps an empty group in the result.
/// </param>
/// <param name="shownKeys">The positions in the key that show the results of the last calls, one for each.</param>
internal sealed class RowAggregator(int[] key, RunningCall[] calls, int marker, ValueCodec codec, int[] shownKeys)
    : RelationAggregator<object?[], GroupCells, object?[]>, ISerde<GroupCells>
{
    private readonly RunningCalls _calls = new(calls, codec);

    public override ISerde<GroupCells> States => this;

    /// <summary>
    /// A group keeps the key of its first row. If that row can go, and equal keys have several forms, the group counts
    /// its forms, and shows one that is left.
    /// </summary>
    public static RowAggregator Of(ViewNode input, int[] key, RunningCall[] calls, int marker, ViewContext context)
    {
        int[] shownKeys = input.IsAppendOnly ? [] : [.. Enumerable.Range(0, key.Length).Where(HasSeveralForms)];
        return new RowAggregator(key, [.. calls, .. shownKeys.Select(CountForms)], marker, context.Codec, shownKeys);

        bool HasSeveralForms(int position) =>
            ValueKeys.HasSeveralForms(input.Scope.Columns[key[position]].Type, context.Functions.Dialect);

        RunningCall CountForms(int position, int index) => new(
            new RunningAnyValue(GroupStep.CreateSlot(calls.Length + index, input, context)),
            [input.GetColumnValue(key[position]).Compiled],
            Filter: null);
    }

    public override GroupCells Create(object?[] first)
    {
        var state = new GroupCells(new object?[key.Length], new AggregateCell[calls.Length]);
        for (var i = 0; i < key.Length; i++)
        {
            state.Key[i] = first[key[i]];
        }

        return state;
    }

    public override GroupCells Add(GroupCells state, object?[] row, long count, GroupValues values)
    {
        var isEmptyGroupMarker = marker >= 0 && row[marker] is null;
        if (!isEmptyGroupMarker)
        {
            _calls.AddRow(state.Cells, row, count, values);
        }

        return state;
    }

    public override object?[] Result(GroupCells state, GroupValues? values)
    {
        var resultCount = calls.Length - shownKeys.Length;
        var row = new object?[key.Length + resultCount];
        state.Key.CopyTo(row, 0);
        for (var i = 0; i < calls.Length; i++)
        {
            try
            {
                var column = i < resultCount ? key.Length + i : shownKeys[i - resultCount];
                row[column] = calls[i].Function.Result(state.Cells[i], values);
            }
            catch (SqlException e) when (RowValue.IsDataError(e))
            {
                RowProblems.ReportFailure(e, row, null);
            }
        }

        return row;
    }

    /// <summary>The result row of an empty group. Its key columns are null.</summary>
    public object?[] GetEmptyGroupResult() =>
        Result(new GroupCells(new object?[key.Length], new AggregateCell[calls.Length]), null);

    public void Write(GroupCells value, IBufferWriter<byte> destination)
    {
        foreach (var part in value.Key)
        {
            codec.Write(part, destination);
        }

        foreach (var cell in value.Cells)
        {
            ValueCodec.WriteNumber(cell.Count, destination);
            ValueCodec.WriteNumber((long)cell.Sum, destination);
            ValueCodec.WriteNumber((long)(cell.Sum >> 64), destination);
            codec.Write(cell.Value, destination);
        }
    }

    public GroupCells Read(ReadOnlySpan<byte> bytes)
    {
        var state = new GroupCells(new object?[key.Length], new AggregateCell[calls.Length]);
        for (var i = 0; i < key.Length; i++)
        {
            state.Key[i] = codec.Read(ref bytes);
        }

        foreach (ref var cell in state.Cells.AsSpan())
        {
            cell.Count = ValueCodec.ReadNumber(ref bytes);
            var low = (ulong)ValueCodec.ReadNumber(ref bytes);
            var high = (ulong)ValueCodec.ReadNumber(ref bytes);
            cell.Sum = new Int128(high, low);
            cell.Value = codec.Read(ref bytes);
        }

        return state;
    }
}
