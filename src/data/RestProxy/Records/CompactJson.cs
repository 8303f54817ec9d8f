using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace Milena.RestProxy.Records;

/// <summary>
/// Writes JSON in a canonical form: without white space, and with characters instead of unnecessary escapes.
/// </summary>
/// <remarks>
/// Equal keys must have equal bytes whatever JSON library the client uses, because partitioning and compaction compare
/// bytes. Numbers stay unchanged.
/// </remarks>
internal static class CompactJson
{
    private static readonly SearchValues<byte> WhitespaceOrBackslash = SearchValues.Create(" \t\r\n\\"u8);
    private static readonly SearchValues<byte> QuoteOrBackslash = SearchValues.Create("\"\\"u8);

    /// <param name="json">Valid JSON.</param>
    public static void Write(ReadOnlySpan<byte> json, IBufferWriter<byte> destination)
    {
        // Fast path: most clients already send compact JSON.
        if (!json.ContainsAny(WhitespaceOrBackslash))
        {
            destination.Write(json);
            return;
        }

        // The output cannot be longer than the input, because no escape is shorter than its character.
        var output = destination.GetSpan(json.Length);
        var length = 0;
        for (var position = 0; position < json.Length;)
        {
            var next = json[position];
            if (next == '"')
            {
                WriteString(json, ref position, output, ref length);
                continue;
            }

            // Outside of strings, all bytes up to the space character are white space.
            if (next > ' ')
            {
                output[length++] = next;
            }

            position++;
        }

        destination.Advance(length);
    }

    private static void WriteString(ReadOnlySpan<byte> json, ref int position, Span<byte> output, ref int length)
    {
        output[length++] = json[position++];
        while (true)
        {
            var unescapedLength = json[position..].IndexOfAny(QuoteOrBackslash);
            json.Slice(position, unescapedLength).CopyTo(output[length..]);
            position += unescapedLength;
            length += unescapedLength;
            if (json[position] == '"')
            {
                output[length++] = json[position++];
                return;
            }

            WriteEscape(json, ref position, output, ref length);
        }
    }

    private static void WriteEscape(ReadOnlySpan<byte> json, ref int position, Span<byte> output, ref int length)
    {
        if (json[position + 1] == '/')
        {
            output[length++] = (byte)'/';
            position += 2;
        }
        else if (json[position + 1] == 'u' && TryReadUnicodeEscape(json[position..], out var character, out var read))
        {
            position += read;
            var needsEscape = character.Value is < ' ' or '"' or '\\';
            if (needsEscape)
            {
                length += WriteShortestEscape(character.Value, output[length..]);
            }
            else
            {
                length += character.EncodeToUtf8(output[length..]);
            }
        }
        else
        {
            // Keep all other escapes. That includes an unpaired surrogate, which UTF-8 cannot encode.
            json.Slice(position, 2).CopyTo(output[length..]);
            position += 2;
            length += 2;
        }
    }

    private static int WriteShortestEscape(int character, Span<byte> output)
    {
        var letter = character switch
        {
            '\b' => 'b',
            '\t' => 't',
            '\n' => 'n',
            '\f' => 'f',
            '\r' => 'r',
            '"' or '\\' => (char)character,
            _ => '\0',
        };
        output[0] = (byte)'\\';
        if (letter != '\0')
        {
            output[1] = (byte)letter;
            return 2;
        }

        // Other control characters (below 0x20) need the six-byte form \u00XX.
        "u00"u8.CopyTo(output[1..]);
        output[4] = (byte)"01"[character >> 4];
        output[5] = (byte)"0123456789ABCDEF"[character & 0xF];
        return 6;
    }

    private static bool TryReadUnicodeEscape(ReadOnlySpan<byte> json, out Rune character, out int read)
    {
        const int escapeLength = 6;
        var first = ParseCodeUnit(json);
        if (Rune.TryCreate(first, out character))
        {
            read = escapeLength;
            return true;
        }

        // A surrogate is a character only together with a second escape.
        read = 2 * escapeLength;
        var hasSecondEscape = json.Length > read && json[escapeLength] == '\\' && json[escapeLength + 1] == 'u';
        return hasSecondEscape && Rune.TryCreate(first, ParseCodeUnit(json[escapeLength..]), out character);
    }

    private static char ParseCodeUnit(ReadOnlySpan<byte> escape) =>
        Utf8Parser.TryParse(escape.Slice(2, 4), out ushort unit, out _, 'x') ? (char)unit : '\uFFFD';
}
