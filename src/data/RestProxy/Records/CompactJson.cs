using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace Milena.RestProxy.Records;

/// <summary>Writes JSON in a canonical form: without white space, and with characters instead of unnecessary escapes.</summary>
/// <remarks>
/// Equal keys must have equal bytes whatever JSON library the client uses, because partitioning and compaction compare bytes. Numbers stay unchanged.
/// </remarks>
internal static class CompactJson
{
    private static readonly SearchValues<byte> White = SearchValues.Create(" \t\r\n\\"u8);
    private static readonly SearchValues<byte> EndOfText = SearchValues.Create("\"\\"u8);

    /// <param name="json">Valid JSON.</param>
    public static void Write(ReadOnlySpan<byte> json, IBufferWriter<byte> destination)
    {
        // Fast path: most clients already send compact JSON.
        if (!json.ContainsAny(White))
        {
            destination.Write(json);
            return;
        }

        // The output cannot be longer than the input, because no escape is shorter than its character.
        var to = destination.GetSpan(json.Length);
        var length = 0;
        for (var at = 0; at < json.Length;)
        {
            var next = json[at];
            if (next == '"')
            {
                WriteText(json, ref at, to, ref length);
                continue;
            }

            if (next > ' ')
            {
                to[length++] = next;
            }

            at++;
        }

        destination.Advance(length);
    }

    private static void WriteText(ReadOnlySpan<byte> json, ref int at, Span<byte> to, ref int length)
    {
        to[length++] = json[at++];
        while (true)
        {
            var plain = json[at..].IndexOfAny(EndOfText);
            json.Slice(at, plain).CopyTo(to[length..]);
            at += plain;
            length += plain;
            if (json[at] == '"')
            {
                to[length++] = json[at++];
                return;
            }

            WriteEscape(json, ref at, to, ref length);
        }
    }

    private static void WriteEscape(ReadOnlySpan<byte> json, ref int at, Span<byte> to, ref int length)
    {
        if (json[at + 1] == '/')
        {
            to[length++] = (byte)'/';
            at += 2;
        }
        else if (json[at + 1] == 'u' && TryReadCharacter(json[at..], out var character, out var read))
        {
            at += read;
            length += character.Value is < ' ' or '"' or '\\' ? WriteShort(character.Value, to[length..]) : character.EncodeToUtf8(to[length..]);
        }
        else
        {
            // Keep all other escapes. That includes an unpaired surrogate, which UTF-8 cannot encode.
            json.Slice(at, 2).CopyTo(to[length..]);
            at += 2;
            length += 2;
        }
    }

    private static int WriteShort(int character, Span<byte> to)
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
        to[0] = (byte)'\\';
        if (letter != '\0')
        {
            to[1] = (byte)letter;
            return 2;
        }

        "u00"u8.CopyTo(to[1..]);
        to[4] = (byte)"01"[character >> 4];
        to[5] = (byte)"0123456789ABCDEF"[character & 0xF];
        return 6;
    }

    private static bool TryReadCharacter(ReadOnlySpan<byte> json, out Rune character, out int read)
    {
        const int escape = 6;
        var first = Unit(json);
        if (Rune.TryCreate(first, out character))
        {
            read = escape;
            return true;
        }

        read = 2 * escape;
        return json.Length > 2 * escape
            && json[escape] == '\\'
            && json[escape + 1] == 'u'
            && Rune.TryCreate(first, Unit(json[escape..]), out character);
    }

    private static char Unit(ReadOnlySpan<byte> escape) =>
        Utf8Parser.TryParse(escape.Slice(2, 4), out ushort unit, out _, 'x') ? (char)unit : '\uFFFD';
}
