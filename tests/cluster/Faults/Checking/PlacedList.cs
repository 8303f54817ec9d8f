using System.Collections;
using System.Runtime.InteropServices;

namespace Milena.Faults.Checking;

/// <summary>
/// Values at offsets, in the order in which they were added, of which a campaign at full load has more than a hundred
/// million.
/// </summary>
/// <remarks>
/// Times are kept in milliseconds. What a writer wrote in one batch is seen in one go, and kept as one entry: the
/// numbers ascend with the offsets. Nothing moves as entries become more.
/// For one thread at a time.
/// </remarks>
public sealed class PlacedList : IReadOnlyCollection<Placed>
{
    private const int PerChunk = 1 << 12;

    private readonly List<Run[]> _chunks = [];
    private int _runs;

    public int Count { get; private set; }

    /// <exception cref="OverflowException">After seven weeks.</exception>
    public void Add(Placed placed)
    {
        var run = new Run(
            placed.Offset,
            placed.Value.Writer,
            placed.Value.Number,
            checked((uint)placed.At.TotalMilliseconds),
            Length: 1);
        Count++;
        if (_runs > 0)
        {
            var last = RunAt(_runs - 1);
            if (last.IsFollowedBy(run))
            {
                RunAt(_runs - 1) = last with { Length = last.Length + 1 };
                return;
            }
        }

        if (_runs == _chunks.Count * PerChunk)
        {
            _chunks.Add(new Run[PerChunk]);
        }

        RunAt(_runs++) = run;
    }

    public IEnumerator<Placed> GetEnumerator()
    {
        for (var index = 0; index < _runs; index++)
        {
            var (offset, writer, number, at, length) = RunAt(index);
            for (var next = 0; next < length; next++)
            {
                yield return new Placed(offset + next, new Value(writer, number + next), TimeSpan.FromMilliseconds(at));
            }
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private ref Run RunAt(int index) => ref _chunks[index / PerChunk][index % PerChunk];

    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    private readonly record struct Run(long Offset, int Writer, long Number, uint AtMs, int Length)
    {
        // An offset that is not known is followed by none.
        public bool IsFollowedBy(in Run next) =>
            Offset >= 0
            && next.Offset == Offset + Length
            && next.Writer == Writer
            && next.Number == Number + Length
            && next.AtMs == AtMs;
    }
}
