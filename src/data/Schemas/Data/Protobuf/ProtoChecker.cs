using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>Checks whether bytes are valid data of a message, without building values.</summary>
internal static class ProtoChecker
{
    /// <summary>Up to this many required fields are tracked without an allocation.</summary>
    private const int MaxOnStack = 256;
    private const int BitsPerWord = 64;

    public static ProtoCompatibility Check(ProtoShape shape, ReadOnlySpan<byte> data, int depth = 0)
    {
        if (depth > ProtoDecoder.MaxDepth)
        {
            return ProtoCompatibility.Damaged;
        }

        var requiredCount = shape.RequiredFields.Length;
        // One bit for each required field, which is set when the field occurs.
        Span<ulong> presentBits = stackalloc ulong[MaxOnStack / BitsPerWord];
        if (requiredCount > MaxOnStack)
        {
            presentBits = new ulong[(requiredCount / BitsPerWord) + 1];
        }

        presentBits.Clear();
        var decoder = new ProtoDecoder(data);
        var result = ProtoCompatibility.Complete;
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadTag(out var number, out var wire))
            {
                return ProtoCompatibility.Damaged;
            }

            var field = shape.Find(number);
            if (field == null || !field.Accepts(wire))
            {
                if (!decoder.TrySkip(number, wire, depth))
                {
                    return ProtoCompatibility.Damaged;
                }

                continue;
            }

            var fieldResult = CheckValue(field, wire, ref decoder, depth);
            if (fieldResult == ProtoCompatibility.Damaged)
            {
                return ProtoCompatibility.Damaged;
            }

            if (fieldResult == ProtoCompatibility.Incomplete)
            {
                result = ProtoCompatibility.Incomplete;
            }

            if (field.RequiredIndex >= 0)
            {
                presentBits[field.RequiredIndex / BitsPerWord] |= 1UL << (field.RequiredIndex % BitsPerWord);
            }
        }

        var presentCount = 0;
        foreach (var bits in presentBits)
        {
            presentCount += System.Numerics.BitOperations.PopCount(bits);
        }

        return presentCount < requiredCount ? ProtoCompatibility.Incomplete : result;
    }

    private static ProtoCompatibility CheckValue(
        ProtoFieldShape field, ProtoWire wire, ref ProtoDecoder decoder, int depth)
    {
        if (wire is not (ProtoWire.Length or ProtoWire.StartGroup))
        {
            return decoder.TryReadBits(wire, out _) ? ProtoCompatibility.Complete : ProtoCompatibility.Damaged;
        }

        if (!decoder.TryReadContent(field.Number, wire, depth, out var content))
        {
            return ProtoCompatibility.Damaged;
        }

        return field.Kind switch
        {
            ProtoKind.String => Utf8.IsValid(content) ? ProtoCompatibility.Complete : ProtoCompatibility.Damaged,
            ProtoKind.Bytes => ProtoCompatibility.Complete,
            ProtoKind.Message or ProtoKind.Group when field.Message != null => Check(field.Message, content, depth + 1),
            // A message of an unknown type cannot be checked.
            ProtoKind.Message or ProtoKind.Group => ProtoCompatibility.Complete,
            _ => CheckPackedScalars(field.Wire, content),
        };
    }

    private static ProtoCompatibility CheckPackedScalars(ProtoWire wire, ReadOnlySpan<byte> content)
    {
        var decoder = new ProtoDecoder(content);
        while (!decoder.IsAtEnd)
        {
            if (!decoder.TryReadBits(wire, out _))
            {
                return ProtoCompatibility.Damaged;
            }
        }

        return ProtoCompatibility.Complete;
    }
}

/// <summary>The result of checking data with <see cref="ProtoChecker"/>.</summary>
internal enum ProtoCompatibility
{
    Complete,

    /// <summary>
    /// A required field seems to be missing. Several occurrences of a message are merged, so another occurrence may
    /// still have the field.
    /// </summary>
    Incomplete,
    Damaged,
}
