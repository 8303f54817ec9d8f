using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace Milena.RestProxy.Records;

/// <summary>Writes JSON in one form: without white space, and with letters instead of their escapes.</summary>
/// <remarks>Equal keys must be equal bytes, whatever library a client writes its requests with: the partition and the compaction of a topic go by them. Numbers stay as they are.</remarks>
internal static class CompactJson
{
    private static readonly SearchValues<byte> White = SearchValues.Create(" \t\r\n\\"u8);
    private static readonly SearchValues<byte> EndOfText = SearchValues.Create("\"\\"u8);

    /// <param name="json">Valid JSON.</param>
    public static void Write(ReadOnlySpan<byte> json, IBufferWriter<byte> destination)
    {
        // Most programs send it that way.
        if (!json.ContainsAny(White))
        {
            destination.Write(json);
            return;
        }

        // No escape is shorter than what it stands for.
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
            // Also half of a surrogate pair, which UTF-8 cannot say.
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
        return json.Length > 2 * escape && json[escape] == '\\' && json[escape + 1] == 'u' && Rune.TryCreate(first, Unit(json[escape..]), out character);
    }

    private static char Unit(ReadOnlySpan<byte> escape) => Utf8Parser.TryParse(escape.Slice(2, 4), out ushort unit, out _, 'x') ? (char)unit : '\uFFFD';
}
