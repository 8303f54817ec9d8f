using System.Buffers;

namespace Milena.Schemas;

/// <summary>The places at which the known fields of a message occur in its data. Fields may come in any order, and more than once.</summary>
internal readonly struct ProtoOccurrences : IDisposable
{
    // Each number has the field's position in its upper half and the start of its tag in the lower half, so one sort orders by both.
    private readonly long[] _found;

    private ProtoOccurrences(long[] found, int count)
    {
        _found = found;
        Count = count;
    }

    public int Count { get; }

    /// <exception cref="FormatException">The data is damaged.</exception>
    public static ProtoOccurrences Find(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
    {
        var found = ArrayPool<long>.Shared.Rent(16);
        var count = 0;
        var isOrdered = true;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            var at = decoder.At;
            if (!decoder.TryReadTag(out var number, out var wire) || !decoder.TrySkip(number, wire, depth))
            {
                throw new FormatException($"The data of '{shape.Name}' is damaged at byte {at} of {data.Length}.");
            }

            if (shape.Find(number) is not { } field || !field.Accepts(wire))
            {
                continue;
            }

            if (count == found.Length)
            {
                var larger = ArrayPool<long>.Shared.Rent(2 * count);
                found.CopyTo(larger, 0);
                ArrayPool<long>.Shared.Return(found);
                found = larger;
            }

            found[count] = ((long)field.Position << 32) | (uint)at;
            isOrdered &= count == 0 || found[count - 1] < found[count];
            count++;
        }

        count = shape.HasOneOfs && count > 1 ? KeepLastOfOneOfs(shape, found, count) : count;
        if (!isOrdered)
        {
            found.AsSpan(0, count).Sort();
        }

        return new ProtoOccurrences(found, count);
    }

    /// <summary>The field position of an occurrence; <see cref="int.MaxValue"/> after the last occurrence.</summary>
    public int FieldAt(int index) => index < Count ? (int)(_found[index] >> 32) : int.MaxValue;

    /// <summary>The place in the data at which the tag of an occurrence starts.</summary>
    public int StartOf(int index) => (int)_found[index];

    public void Dispose() => ArrayPool<long>.Shared.Return(_found);

    /// <summary>
    /// Setting a member of a oneof clears the other members. A member that is set again later does not get its earlier content back.
    /// </summary>
    private static int KeepLastOfOneOfs(ProtoShape shape, long[] found, int count)
    {
        const int closed = -1;
        Dictionary<int, int>? winners = null;
        var kept = count;
        for (var i = count - 1; i >= 0; i--)
        {
            var field = shape.Fields[(int)(found[i] >> 32)];
            if (field.OneOf >= 0)
            {
                winners ??= [];
                if (!winners.TryGetValue(field.OneOf, out var winner))
                {
                    winners[field.OneOf] = field.Position;
                }
                else if (winner != field.Position)
                {
                    winners[field.OneOf] = closed;
                    continue;
                }
            }

            found[--kept] = found[i];
        }

        found.AsSpan(kept, count - kept).CopyTo(found);
        return count - kept;
    }
}
