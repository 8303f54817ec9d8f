using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>Checks whether bytes are valid data of a message, without building values.</summary>
internal static class ProtoChecker
{
    /// <summary>Up to this many required fields are tracked without an allocation.</summary>
    private const int MaxOnStack = 256;

    public static ProtoVerdict Check(ProtoShape shape, ReadOnlySpan<byte> data, int depth = 0)
    {
        if (depth > ProtoDecoder.MaxDepth)
        {
            return ProtoVerdict.Damaged;
        }

        var required = shape.Required.Length;
        Span<ulong> seen = required <= MaxOnStack ? stackalloc ulong[MaxOnStack / 64] : new ulong[(required / 64) + 1];
        seen.Clear();
        var decoder = new ProtoDecoder(data);
        var verdict = ProtoVerdict.Complete;
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadTag(out var number, out var wire))
            {
                return ProtoVerdict.Damaged;
            }

            var field = shape.Find(number);
            if (field == null || !field.Accepts(wire))
            {
                if (!decoder.TrySkip(number, wire, depth))
                {
                    return ProtoVerdict.Damaged;
                }

                continue;
            }

            var value = CheckValue(field, wire, ref decoder, depth);
            verdict = value > verdict ? value : verdict;
            if (verdict == ProtoVerdict.Damaged)
            {
                return verdict;
            }

            if (field.RequiredIndex is >= 0 and var index)
            {
                seen[index / 64] |= 1UL << (index % 64);
            }
        }

        var count = 0;
        foreach (var bits in seen)
        {
            count += System.Numerics.BitOperations.PopCount(bits);
        }

        return count < required ? ProtoVerdict.Incomplete : verdict;
    }

    private static ProtoVerdict CheckValue(ProtoFieldShape field, ProtoWire wire, ref ProtoDecoder decoder, int depth)
    {
        if (wire is not (ProtoWire.Length or ProtoWire.StartGroup))
        {
            return decoder.TryReadBits(wire, out _) ? ProtoVerdict.Complete : ProtoVerdict.Damaged;
        }

        if (!decoder.TryReadContent(field.Number, wire, depth, out var content))
        {
            return ProtoVerdict.Damaged;
        }

        return field.Kind switch
        {
            ProtoKind.String => Utf8.IsValid(content) ? ProtoVerdict.Complete : ProtoVerdict.Damaged,
            ProtoKind.Bytes => ProtoVerdict.Complete,
            ProtoKind.Message or ProtoKind.Group => field.Message == null ? ProtoVerdict.Complete : Check(field.Message, content, depth + 1),
            _ => IsPacked(field.Wire, content) ? ProtoVerdict.Complete : ProtoVerdict.Damaged,
        };
    }

    private static bool IsPacked(ProtoWire wire, ReadOnlySpan<byte> content)
    {
        var decoder = new ProtoDecoder(content);
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadBits(wire, out _))
            {
                return false;
            }
        }

        return true;
    }
}

internal enum ProtoVerdict
{
    Complete,

    /// <summary>
    /// A required field seems to be missing. Several occurrences of a message are merged, so another occurrence may still have the field.
    /// </summary>
    Incomplete,
    Damaged,
}
