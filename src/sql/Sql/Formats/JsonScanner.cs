using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Text.Json;
using System.Text.Unicode;
using Milena.Sql.Columns;

namespace Milena.Sql.Formats;

/// <summary>
/// The fast reader, for JSON records that fit the <see cref="JsonTemplate"/> of an earlier record. It compares the text
/// between the values (field names and punctuation) with the expected bytes instead of parsing it. Thread-safe.
/// </summary>
/// <remarks>
/// The scanner accepts a record only if the parser would return the same values. It therefore also validates the
/// columns that the query does not need. It passes single unusual values to the parser's value reader, and declines
/// records that fit no template.
/// </remarks>
internal sealed class JsonScanner(JsonRowParser parser)
{
    /// <summary>
    /// The number of readable bytes required after a record, which makes unchecked loads safe. Each step starts inside
    /// the record and loads fewer bytes than this, and loops also check for the end of the record.
    /// </summary>
    private const int PaddingBytes = 128;

    /// <summary>A larger record without padding is declined, because no budget counts the memory of its copy.</summary>
    private const int MaxCopiedBytes = 32 << 10;

    private const int MaxTemplates = 8;

    /// <summary>
    /// Learning a template is slower than parsing. After the first few templates, the scanner therefore learns only one
    /// per this many unmatched records.
    /// </summary>
    private const int MissesPerTemplate = 32;

    /// <summary>
    /// A double exactly represents every integer of up to this many digits, and every power of ten up to this exponent.
    /// Dividing such an integer by such a power therefore gives a correctly rounded result.
    /// </summary>
    private const int ExactDigits = 15;

    private const int VectorBytes = 16;

    /// <summary>Returned instead of a position when a method cannot read the value.</summary>
    private const int Declined = -1;

    /// <summary>The learned templates, followed by nulls. Each match moves one a place towards the front.</summary>
    /// <remarks>
    /// Threads share them without a lock. A template never changes, so a race can only lose or duplicate one.
    /// </remarks>
    private readonly JsonTemplate?[] _templates = new JsonTemplate?[MaxTemplates];
    private int _learningCredit = MaxTemplates * MissesPerTemplate;

    /// <param name="bytes">A buffer that starts with the record's value. More bytes may follow.</param>
    /// <returns>False if the parser must read the record. The target may already be partly written.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryReadRecord<TTarget>(ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget =>
        bytes.Length - length >= PaddingBytes
            ? TryReadPadded(bytes, length, ref target)
            : TryReadCopy(bytes[..length], ref target);

    private bool TryReadCopy<TTarget>(ReadOnlySpan<byte> json, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        if (json.Length > MaxCopiedBytes)
        {
            return false;
        }

        var padded = ArrayPool<byte>.Shared.Rent(json.Length + PaddingBytes);
        try
        {
            json.CopyTo(padded);
            return TryReadPadded(padded, json.Length, ref target);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(padded);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryReadPadded<TTarget>(ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        if (_templates[0] is { } template && TryReadWithTemplate(template, bytes, length, ref target))
        {
            return true;
        }

        return TryOtherTemplates(bytes, length, ref target) || TryNewTemplate(bytes, length, ref target);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryReadWithTemplate<TTarget>(
        JsonTemplate template, ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        ref var first = ref MemoryMarshal.GetReference(bytes);
        var at = 0;
        for (var step = template.First; step is not null; step = step.Next)
        {
            if (step.IsSkippable)
            {
                (step, at) = SkipUnneededValues(step, ref first, at, length);
                if (step is null)
                {
                    break;
                }
            }

            if (!HasExpectedText(ref first, at, length, step))
            {
                return false;
            }

            at += step.Length;
            var end = step.Value switch
            {
                JsonValue.Integer => ReadInteger(ref first, at, step, ref target),
                JsonValue.Text => ReadText(bytes, at, length, step, ref target),
                JsonValue.Decimal => ReadDecimal(ref first, at, step, ref target),
                JsonValue.None => at,
                JsonValue.Double => ReadDouble(bytes, at, step, ref target),
                JsonValue.Boolean => ReadBoolean(bytes, at, step, ref target),
                _ => Declined,
            };
            at = end >= 0 ? end : ReadUnusualValue(bytes[..length], at, step, ref target);
        }

        foreach (var column in template.Missing)
        {
            target.SetMissing(column);
        }

        return at <= length;
    }

    /// <summary>
    /// Skips simple values of unneeded columns: numbers without sign or exponent, and unescaped ASCII.
    /// </summary>
    /// <remarks>This method makes no calls and builds no values, so that its variables stay in registers.</remarks>
    /// <returns>The first step that was not skipped, and its position. The step is null if none remains.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization | MethodImplOptions.NoInlining)]
    private static (JsonStep? Step, int At) SkipUnneededValues(JsonStep? step, ref byte first, int at, int length)
    {
        for (; step is { IsSkippable: true } && HasExpectedText(ref first, at, length, step); step = step.Next)
        {
            var end = at + step.Length;
            if (step.Value == JsonValue.Text)
            {
                if (ByteAt(ref first, end) != '"')
                {
                    break;
                }

                end = FindSpecialByte(ref first, end + 1, length);
                if (end >= length || ByteAt(ref first, end) != '"')
                {
                    break;
                }

                end++;
            }
            else if (step.Value != JsonValue.None)
            {
                var nonDigits = GetNonDigitMask(ref first, end);
                var digits = BitOperations.TrailingZeroCount(nonDigits);
                // The unsigned comparison also rejects a count of 0.
                if ((uint)(digits - 1) >= step.MaxSkippedDigits)
                {
                    break;
                }

                // JSON allows no leading zero.
                if (ByteAt(ref first, end) == '0' && digits > 1)
                {
                    break;
                }

                end += digits;
                if (ByteAt(ref first, end) != step.ByteAfterValue)
                {
                    // The fraction ends at the second non-digit.
                    var places = BitOperations.TrailingZeroCount(nonDigits & (nonDigits - 1)) - digits - 1;
                    if (ByteAt(ref first, end) != '.' || (uint)(places - 1) >= step.MaxSkippedPlaces)
                    {
                        break;
                    }

                    // If the fraction continues beyond the loaded vector, the next byte is a digit and this check
                    // fails.
                    end += places + 1;
                    if (ByteAt(ref first, end) != step.ByteAfterValue)
                    {
                        break;
                    }
                }
            }

            at = end;
        }

        return (step, at);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool HasExpectedText(ref byte first, int at, int length, JsonStep step) =>
        (uint)at < (uint)length
        && (~Vector128.Equals(LoadVector(ref first, at), step.Text).ExtractMostSignificantBits() & step.Mask) == 0;

    /// <returns>
    /// The position of the next quote, backslash, control character or byte beyond ASCII; at least the length if there
    /// is none.
    /// </returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int FindSpecialByte(ref byte first, int at, int length)
    {
        while (true)
        {
            var next = LoadVector(ref first, at);
            var quotes = Vector128.Equals(next, Vector128.Create((byte)'"'));
            var backslashes = Vector128.Equals(next, Vector128.Create((byte)'\\'));
            // Non-ASCII bytes are negative as signed numbers, so one comparison finds them and control characters.
            var controlOrNonAscii = Vector128.LessThan(next.AsSByte(), Vector128.Create((sbyte)' ')).AsByte();
            var stops = (quotes | backslashes | controlOrNonAscii).ExtractMostSignificantBits();
            if (stops != 0 || at >= length)
            {
                return at + BitOperations.TrailingZeroCount(stops);
            }

            at += Vector128<byte>.Count;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> LoadVector(ref byte first, int at) => Vector128.LoadUnsafe(ref first, (uint)at);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte ByteAt(ref byte first, int at) => Unsafe.Add(ref first, (uint)at);

    /// <summary>
    /// Returns a mask with a set bit for each non-digit in the next 16 bytes. Bits 16 to 31 are always set.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint GetNonDigitMask(ref byte first, int at)
    {
        // Maps '0' to '9' onto the ten smallest signed bytes, so that one comparison finds them.
        var shifted = (LoadVector(ref first, at) + Vector128.Create((byte)(128 - '0'))).AsSByte();
        var digits = Vector128.LessThan(shifted, Vector128.Create((sbyte)(10 - 128)));
        return ~digits.ExtractMostSignificantBits();
    }

    /// <summary>
    /// Whether the integer part of a number has at least one digit, has no leading zero, and ends within the loaded
    /// vector.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsValidIntegerPart(ref byte first, int at, int digits) =>
        (uint)(digits - 1) < VectorBytes - 1 && ((ByteAt(ref first, at) != '0') | (digits == 1));

    /// <summary>
    /// Whether this byte ends a number, rather than starting a fraction or an exponent ('e' or 'E'). The next step
    /// checks whether the byte is valid after a value.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool EndsNumber(byte next) => next == ',' || (next != '.' && (next | 0x20) != 'e');

    /// <param name="digits">The number of digits, from 1 to 16.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long ParseDigits(ref byte first, int at, int digits)
    {
        if (digits <= 8)
        {
            return ParseUpToEightDigits(ref first, at, digits);
        }

        var high = ParseUpToEightDigits(ref first, at, digits - 8);
        var low = ParseUpToEightDigits(ref first, at + digits - 8, 8);
        return (high * 100_000_000) + low;
    }

    /// <summary>
    /// Parses digits in parallel within a 64-bit word. The first shift discards the bytes after the number and adds
    /// leading zeros. The next steps combine adjacent digits, then pairs, then groups of four.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long ParseUpToEightDigits(ref byte first, int at, int digits)
    {
        var word = BinaryPrimitives.ReadUInt64LittleEndian(
            MemoryMarshal.CreateReadOnlySpan(ref Unsafe.Add(ref first, (uint)at), sizeof(ulong)));
        word = (word << (64 - (8 * digits))) & 0x0F0F_0F0F_0F0F_0F0F;
        word = ((word * 10) + (word >> 8)) & 0x00FF_00FF_00FF_00FF;
        word = ((word * 100) + (word >> 16)) & 0x0000_FFFF_0000_FFFF;
        return (uint)((word * 10_000) + (word >> 32));
    }

    // Each of the following Read methods returns the position after the value, or Declined.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ReadInteger<TTarget>(ref byte first, int at, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        var sign = 1;
        if (ByteAt(ref first, at) == '-')
        {
            sign = -1;
            at++;
        }

        var digits = BitOperations.TrailingZeroCount(GetNonDigitMask(ref first, at));
        if (!IsValidIntegerPart(ref first, at, digits)
            || digits > step.WholeDigits
            || !EndsNumber(ByteAt(ref first, at + digits)))
        {
            return Declined;
        }

        if (step.IsNeeded)
        {
            target.SetCode(step, sign * ParseDigits(ref first, at, digits));
        }

        return at + digits;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ReadDecimal<TTarget>(ref byte first, int at, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        var sign = 1;
        if (ByteAt(ref first, at) == '-')
        {
            sign = -1;
            at++;
        }

        var nonDigits = GetNonDigitMask(ref first, at);
        var digits = BitOperations.TrailingZeroCount(nonDigits);
        var length = digits;
        var places = 0;
        if (ByteAt(ref first, at + digits) == '.')
        {
            length = BitOperations.TrailingZeroCount(nonDigits & (nonDigits - 1));
            places = length - digits - 1;
            if (places == 0 || length >= VectorBytes)
            {
                return Declined;
            }
        }

        if (!IsValidIntegerPart(ref first, at, digits)
            || places > step.Scale
            || !EndsNumber(ByteAt(ref first, at + length)))
        {
            return Declined;
        }

        if (digits > step.WholeDigits)
        {
            // A lone zero also fits a type without digits before the point, such as DECIMAL(2, 2).
            var isFittingZero = ByteAt(ref first, at) == '0' && step.WholeDigits >= 0;
            if (!isFittingZero)
            {
                return Declined;
            }
        }

        if (step.IsNeeded)
        {
            var fraction = places == 0
                ? 0
                : ParseDigits(ref first, at + digits + 1, places) * Layout.PowersOfTen[step.Scale - places];
            var magnitude = (ParseDigits(ref first, at, digits) * Layout.PowersOfTen[step.Scale]) + fraction;
            if (sign < 0 && magnitude == 0)
            {
                // System.Decimal preserves a negative zero, which a code cannot represent.
                return Declined;
            }

            target.SetCode(step, sign * magnitude);
        }

        return at + length;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int ReadDouble<TTarget>(ReadOnlySpan<byte> bytes, int start, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        ref var first = ref MemoryMarshal.GetReference(bytes);
        var isNegative = bytes[start] == '-';
        var at = isNegative ? start + 1 : start;
        var digits = BitOperations.TrailingZeroCount(GetNonDigitMask(ref first, at));
        var end = at + digits;
        var places = 0;
        if (bytes[end] == '.')
        {
            places = BitOperations.TrailingZeroCount(GetNonDigitMask(ref first, end + 1));
            if (places == VectorBytes)
            {
                places += BitOperations.TrailingZeroCount(GetNonDigitMask(ref first, end + 1 + VectorBytes));
            }

            // The fraction is empty, or may continue beyond both vectors.
            if (places is 0 or 2 * VectorBytes)
            {
                return Declined;
            }

            end += places + 1;
        }

        if (!IsValidIntegerPart(ref first, at, digits) || !EndsNumber(bytes[end]))
        {
            return Declined;
        }

        if (!step.IsNeeded)
        {
            return end;
        }

        double magnitude;
        if (digits + places > ExactDigits)
        {
            magnitude = double.Parse(bytes[at..end], System.Globalization.CultureInfo.InvariantCulture);
        }
        else
        {
            var fraction = places == 0 ? 0 : ParseDigits(ref first, end - places, places);
            var unscaled = (ParseDigits(ref first, at, digits) * Layout.PowersOfTen[places]) + fraction;
            magnitude = unscaled / (double)Layout.PowersOfTen[places];
        }

        var code = Layout.EncodeDouble(isNegative ? -magnitude : magnitude);
        if (code == Layout.Null)
        {
            return Declined;
        }

        target.SetCode(step, code);
        return end;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ReadText<TTarget>(
        ReadOnlySpan<byte> bytes, int at, int length, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        ref var first = ref MemoryMarshal.GetReference(bytes);
        if (ByteAt(ref first, at) != '"')
        {
            return Declined;
        }

        at++;
        var end = FindSpecialByte(ref first, at, length);
        if (end >= length)
        {
            return Declined;
        }

        var isAscii = ByteAt(ref first, end) == '"';
        if (!isAscii)
        {
            end = FindEndOfUnicode(bytes[..length], end);
            if (end < 0)
            {
                return Declined;
            }
        }

        if (step.IsNeeded)
        {
            target.SetText(step.Column, bytes[at..], end - at, isAscii);
        }

        return end + 1;
    }

    /// <returns>
    /// The position of the closing quote; negative unless the rest of the text is valid UTF-8 without escapes.
    /// </returns>
    private static int FindEndOfUnicode(ReadOnlySpan<byte> json, int at)
    {
        var length = json[at..].IndexOfAny((byte)'"', (byte)'\\');
        if (length <= 0 || json[at + length] != '"')
        {
            return Declined;
        }

        var text = json.Slice(at, length);
        var hasControlCharacters = text.ContainsAnyInRange((byte)0, (byte)0x1F);
        if (hasControlCharacters || !Utf8.IsValid(text))
        {
            return Declined;
        }

        return at + length;
    }

    private static int ReadBoolean<TTarget>(ReadOnlySpan<byte> bytes, int at, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        var isTrue = bytes[at..].StartsWith("true"u8);
        if (step.IsNeeded)
        {
            target.SetCode(step, isTrue ? 1 : 0);
        }

        if (isTrue)
        {
            return at + "true".Length;
        }

        return bytes[at..].StartsWith("false"u8) ? at + "false".Length : Declined;
    }

    /// <summary>Reads one value that the fast methods declined. Only null is handled without the parser.</summary>
    private int ReadUnusualValue<TTarget>(ReadOnlySpan<byte> json, int at, JsonStep step, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        var rest = json[Math.Min(at, json.Length)..];
        object? value = null;
        var length = rest.StartsWith("null"u8) ? "null".Length : ParseValue(rest, step, out value);
        if (length == Declined || (step.IsNeeded && !target.TrySet(step.Column, value)))
        {
            return Declined;
        }

        return at + length;
    }

    /// <returns>The length of the value that the JSON starts with, or <see cref="Declined"/>.</returns>
    private int ParseValue(ReadOnlySpan<byte> json, JsonStep step, out object? value)
    {
        value = null;
        try
        {
            // The depth limit is the default of 64, minus one for the enclosing record. An escaped lone surrogate
            // throws here; the record then goes to the parser, which repairs it first.
            var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = 63 });
            reader.Read();
            if (step.Column < 0)
            {
                reader.Skip();
                return (int)reader.BytesConsumed;
            }

            var isNested = reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
            value = parser.ReadValue(ref reader, parser.Columns[step.Column].Type);
            var length = (int)reader.BytesConsumed;
            var hasNestedUnicodeEscape = isNested && json[..length].IndexOf("\\u"u8) >= 0;
            return hasNestedUnicodeEscape ? Declined : length;
        }
        catch (Exception e) when (!FailureClassifier.IsTransient(e))
        {
            // Let the parser read the whole record instead, and report the error.
            return Declined;
        }
    }

    private bool TryOtherTemplates<TTarget>(ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        for (var index = 1; index < MaxTemplates && _templates[index] is { } template; index++)
        {
            if (TryReadWithTemplate(template, bytes, length, ref target))
            {
                _templates[index] = _templates[index - 1];
                _templates[index - 1] = template;
                return true;
            }
        }

        return false;
    }

    private bool TryNewTemplate<TTarget>(ReadOnlySpan<byte> bytes, int length, ref TTarget target)
        where TTarget : struct, IJsonTarget
    {
        _learningCredit++;
        if (_learningCredit < MissesPerTemplate)
        {
            return false;
        }

        _learningCredit -= MissesPerTemplate;
        if (JsonTemplate.Learn(bytes[..length], parser) is not { } template
            || !TryReadWithTemplate(template, bytes, length, ref target))
        {
            return false;
        }

        Array.Copy(_templates, 0, _templates, 1, MaxTemplates - 1);
        _templates[0] = template;
        return true;
    }
}
