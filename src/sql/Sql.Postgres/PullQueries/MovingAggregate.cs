using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>Computes an aggregate function for the successive frames of one partition.</summary>
/// <remarks>
/// <para>
/// The sliding frame is split at <see cref="_middle"/> into a front and a back. The front stores one accumulator for
/// each of its suffixes, so dropping a leading row only means using a shorter suffix. The back is a single accumulator
/// that receives new rows. The result is the current suffix merged with the back.
/// </para>
/// <para>
/// When the frame's start moves past the front, the whole frame is rebuilt as the new front. Each row is therefore
/// added at most twice, and no aggregate has to support removing a row.
/// </para>
/// <para>
/// A non-associative aggregate cannot use a front. As in PostgreSQL, it is recomputed whenever the start moves.
/// </para>
/// </remarks>
/// <param name="stateMemory">The memory reservation for the accumulators.</param>
/// <param name="argumentMemory">The memory reservation for the cached arguments.</param>
internal sealed class MovingAggregate(
    Aggregation function, List<object?[]> rows, Run.Holding stateMemory, Run.Holding argumentMemory, Run run)
{
    /// <summary>Marks, in the argument cache, a row that the FILTER clause excludes.</summary>
    private static readonly object?[] FilteredOut = new object?[1];

    private readonly object?[] _buffer = new object?[function.Arguments.Length];

    /// <summary>Item i aggregates the last i + 1 rows before <see cref="_middle"/>.</summary>
    private readonly List<Accumulator> _front = [];
    private Accumulator _back = function.Begin();

    /// <summary>
    /// Caches each row's evaluated arguments. Null until a non-associative aggregate is first recomputed.
    /// </summary>
    private object?[]?[]? _arguments;
    private int _start = -1;
    private int _middle = -1;
    private int _end = -1;
    private object? _result;

    /// <param name="end">Exclusive.</param>
    public object? EvaluateFrame(int start, int end)
    {
        if (start == _start && end == _end)
        {
            return _result;
        }

        if (start < _start || start > _middle || end < _end)
        {
            RebuildFrame(start, end);
        }

        for (var index = _end; index < end; index++)
        {
            AddRow(_back, index);
        }

        _start = start;
        _end = end;
        var frameState = _back;
        if (start < _middle)
        {
            frameState = function.Begin();
            frameState.Merge(_front[_middle - start - 1]);
            frameState.Merge(_back);
        }

        _result = frameState.Result();
        return _result;
    }

    private void RebuildFrame(int start, int end)
    {
        // The first frame gets no front and no cache, because most frames never move their start.
        var hasMoved = _start >= 0;
        stateMemory.Dispose();
        _front.Clear();
        _back = function.Begin();
        _middle = hasMoved && _back.IsAssociative ? end : start;
        _end = _middle;
        if (hasMoved && !_back.IsAssociative && _arguments is null)
        {
            argumentMemory.Grow((long)IntPtr.Size * rows.Count);
            _arguments = new object?[]?[rows.Count];
        }

        for (var index = _middle - 1; index >= start; index--)
        {
            stateMemory.Grow(Sizes.State + Sizes.Entry);
            var suffix = function.Begin();
            AddRow(suffix, index);
            if (_front.Count > 0)
            {
                suffix.Merge(_front[^1]);
            }

            _front.Add(suffix);
        }
    }

    private void AddRow(Accumulator state, int index)
    {
        run.Cancellation.ThrowIfCancellationRequested();
        if (_arguments is null)
        {
            function.Add(state, rows[index], _buffer, stateMemory);
            return;
        }

        var arguments = _arguments[index];
        if (arguments is null)
        {
            arguments = function.EvaluateArguments(rows[index]) ?? FilteredOut;
            argumentMemory.Grow(Sizes.Of(arguments));
            _arguments[index] = arguments;
        }

        if (arguments != FilteredOut)
        {
            state.Add(arguments, stateMemory);
        }
    }
}
