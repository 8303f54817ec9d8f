using System.Buffers;
using Milena.Client;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>The state of one group: its key, and one cell per aggregate call.</summary>
internal sealed record GroupCells(object?[] Key, AggregateCell[] Cells);

/// <summary>Aggregates rows into their key columns, followed by the results of the calls.</summary>
/// <param name="marker">
/// The index of a column that is null in placeholder rows, or -1 if there are none. A placeholder row is not
/// aggregated; it only keeps an empty group in the result.
/// </param>
internal sealed class RowAggregator(int[] key, RunningCall[] calls, int marker, ValueCodec codec)
    : RelationAggregator<object?[], GroupCells, object?[]>, ISerde<GroupCells>
{
    private readonly RunningCalls _calls = new(calls, codec);

    public override ISerde<GroupCells> States => this;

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
        var row = new object?[key.Length + calls.Length];
        state.Key.CopyTo(row, 0);
        for (var i = 0; i < calls.Length; i++)
        {
            try
            {
                row[key.Length + i] = calls[i].Function.Result(state.Cells[i], values);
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
