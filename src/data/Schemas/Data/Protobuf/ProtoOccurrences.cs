using System.Buffers;

namespace Milena.Schemas;

/// <summary>
/// The places at which the known fields of a message occur in its data. Fields may come in any order, and more than
/// once.
/// </summary>
internal readonly struct ProtoOccurrences : IDisposable
{
    // Each occurrence is packed into one number, so that one sort orders by field and then by place in the data:
    //   bits 63-32  the field's position in the message
    //   bits 31-0   the start of its tag in the data
    private readonly long[] _occurrences;

    private ProtoOccurrences(long[] occurrences, int count)
    {
        _occurrences = occurrences;
        Count = count;
    }

    public int Count { get; }

    /// <exception cref="FormatException">The data is damaged.</exception>
    public static ProtoOccurrences Find(ProtoShape shape, ReadOnlySpan<byte> data, int depth)
    {
        var occurrences = ArrayPool<long>.Shared.Rent(16);
        var count = 0;
        var isOrdered = true;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            var tagStart = decoder.Position;
            if (!decoder.TryReadTag(out var number, out var wire) || !decoder.TrySkip(number, wire, depth))
            {
                throw new FormatException(
                    $"The data of '{shape.Name}' is damaged at byte {tagStart} of {data.Length}.");
            }

            if (shape.Find(number) is not { } field || !field.Accepts(wire))
            {
                continue;
            }

            if (count == occurrences.Length)
            {
                var larger = ArrayPool<long>.Shared.Rent(2 * count);
                occurrences.CopyTo(larger, 0);
                ArrayPool<long>.Shared.Return(occurrences);
                occurrences = larger;
            }

            occurrences[count] = ((long)field.Position << 32) | (uint)tagStart;
            if (count > 0 && occurrences[count] <= occurrences[count - 1])
            {
                isOrdered = false;
            }

            count++;
        }

        if (shape.HasOneOfs && count > 1)
        {
            count = RemoveClearedOneOfMembers(shape, occurrences, count);
        }

        if (!isOrdered)
        {
            occurrences.AsSpan(0, count).Sort();
        }

        return new ProtoOccurrences(occurrences, count);
    }

    /// <summary>The field position of an occurrence; <see cref="int.MaxValue"/> after the last occurrence.</summary>
    public int GetFieldPosition(int index) => index < Count ? (int)(_occurrences[index] >> 32) : int.MaxValue;

    /// <summary>The place in the data at which the tag of an occurrence starts.</summary>
    public int GetTagStart(int index) => (int)_occurrences[index];

    public void Dispose() => ArrayPool<long>.Shared.Return(_occurrences);

    /// <summary>
    /// Removes the occurrences that a later member of the same oneof clears. Only the final run of occurrences of one
    /// member survives: in the sequence A, B, A, both the first A and the B are removed.
    /// </summary>
    /// <returns>The number of occurrences that remain, at the start of the array.</returns>
    private static int RemoveClearedOneOfMembers(ProtoShape shape, long[] occurrences, int count)
    {
        const int allEarlierCleared = -1;
        Dictionary<int, int>? lastMemberByOneOf = null;
        var firstKept = count;
        for (var i = count - 1; i >= 0; i--)
        {
            var field = shape.Fields[(int)(occurrences[i] >> 32)];
            if (field.OneOf >= 0)
            {
                lastMemberByOneOf ??= [];
                if (!lastMemberByOneOf.TryGetValue(field.OneOf, out var lastMember))
                {
                    lastMemberByOneOf[field.OneOf] = field.Position;
                }
                else if (lastMember != field.Position)
                {
                    lastMemberByOneOf[field.OneOf] = allEarlierCleared;
                    continue;
                }
            }

            firstKept--;
            occurrences[firstKept] = occurrences[i];
        }

        occurrences.AsSpan(firstKept, count - firstKept).CopyTo(occurrences);
        return count - firstKept;
    }
}
