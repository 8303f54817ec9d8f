using System.Collections;
using System.Runtime.InteropServices;

namespace Milena.Faults.Checking;

/// <summary>
/// A compact, append-only list of observations. A campaign at full load records more than 100 million.
/// </summary>
/// <remarks>
/// Times have millisecond precision. The records of a batch are observed together and have consecutive numbers and
/// offsets, so they're stored as one run. Growing the list doesn't copy entries. Not thread-safe.
/// </remarks>
public sealed class PlacedList : IReadOnlyCollection<Placed>
{
    private const int RunsPerChunk = 1 << 12;

    private readonly List<Run[]> _chunks = [];
    private int _runCount;

    public int Count { get; private set; }

    /// <exception cref="OverflowException">The observation time exceeds about seven weeks.</exception>
    public void Add(Placed placed)
    {
        var run = new Run(
            placed.Offset,
            placed.Value.Writer,
            placed.Value.Number,
            checked((uint)placed.At.TotalMilliseconds),
            Length: 1);
        Count++;
        if (_runCount > 0)
        {
            var last = RunAt(_runCount - 1);
            if (last.IsFollowedBy(run))
            {
                RunAt(_runCount - 1) = last with { Length = last.Length + 1 };
                return;
            }
        }

        if (_runCount == _chunks.Count * RunsPerChunk)
        {
            _chunks.Add(new Run[RunsPerChunk]);
        }

        RunAt(_runCount++) = run;
    }

    public IEnumerator<Placed> GetEnumerator()
    {
        for (var index = 0; index < _runCount; index++)
        {
            var (offset, writer, number, at, length) = RunAt(index);
            for (var next = 0; next < length; next++)
            {
                yield return new Placed(offset + next, new Value(writer, number + next), TimeSpan.FromMilliseconds(at));
            }
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private ref Run RunAt(int index) => ref _chunks[index / RunsPerChunk][index % RunsPerChunk];

    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    private readonly record struct Run(long Offset, int Writer, long Number, uint AtMs, int Length)
    {
        // A run with an unknown offset is never extended.
        public bool IsFollowedBy(in Run next) =>
            Offset >= 0
            && next.Offset == Offset + Length
            && next.Writer == Writer
            && next.Number == Number + Length
            && next.AtMs == AtMs;
    }
}
