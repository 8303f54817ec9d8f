using System.Buffers;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>
/// Divides time into slices between the bounds of hopping windows. All rows of a slice are in the same windows, so
/// those that later steps cannot tell apart are counted first, and repeated for each window only once.
/// </summary>
/// <param name="TimeColumn">The column by which rows are assigned to windows.</param>
/// <param name="SliceMs">The length of a slice. One begins at the start of 1970.</param>
internal sealed record HopSlices(int TimeColumn, long SliceMs)
{
    /// <param name="assignWindows">Plans the step that repeats each row, and appends the start of a window.</param>
    public ViewNode Plan(ViewNode input, Func<ViewNode, ViewNode> assignWindows, ViewContext context)
    {
        if (!input.IsAppendOnly)
        {
            return assignWindows(input);
        }

        ViewNode? windows = null;
        var combined = new ViewNode(null, input.Scope.Columns, input)
        {
            Facts = input.Facts,
            OnColumnNeeded = input.MarkColumnNeeded,
            Build = (topology, _) => CombineRows(topology.GetOrBuild(input), input.Width, windows!, context.Codec),
        };
        windows = assignWindows(combined);
        return windows;
    }

    private KRelation<object?[]> CombineRows(KRelation<object?[]> rows, int width, ViewNode windows, ValueCodec codec)
    {
        if (!windows.MayReorderRows)
        {
            return rows;
        }

        var format = new RowCodec(codec, width, Array.FindAll(windows.NeededColumns, column => column < width));
        return rows.Combine((row, key) =>
        {
            format.Write(row, key);
            WriteSlice(row[TimeColumn], key, codec);
        });
    }

    private void WriteSlice(object? time, ArrayBufferWriter<byte> key, ValueCodec codec)
    {
        if (time is long timeMs and >= 0)
        {
            codec.Write(null, key);
            ValueCodec.WriteNumber(timeMs / SliceMs, key);
        }
        else
        {
            // Any other time, such as one with microseconds, has a slice of its own.
            codec.Write(time, key);
        }
    }
}
