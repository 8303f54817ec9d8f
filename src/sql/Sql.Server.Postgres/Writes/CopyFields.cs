using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Milena.Sql.Server.Postgres.Writes;

/// <param name="Text">Without quotes and escapes.</param>
/// <param name="IsNull">Whether the field is written exactly as the null string.</param>
/// <param name="IsDefault">Whether the field is written exactly as the default string.</param>
internal readonly record struct CopyField(string Text, bool IsNull, bool IsDefault);

/// <summary>Splits a line of COPY's formats text and CSV into its fields.</summary>
internal sealed class CopyFields(CopyOptions options)
{
    private const int MaxOctalDigits = 3;
    private const int MaxHexDigits = 2;

    /// <summary>More than any stream or table has columns.</summary>
    private const int MaxFields = short.MaxValue;

    private readonly ArrayBufferWriter<byte> _field = new();
    private readonly byte[] _nullBytes = Encode(options.NullText, options);
    private readonly byte[]? _defaultBytes = options.DefaultText is { } text ? Encode(text, options) : null;

    /// <exception cref="SqlException">A quote is not closed, or a text is not in the encoding.</exception>
    public List<CopyField> Split(ReadOnlySpan<byte> line)
    {
        var fields = new List<CopyField>();
        while (fields.Count < MaxFields)
        {
            _field.ResetWrittenCount();
            var length = options.IsCsv ? ReadCsvField(line) : ReadTextField(line);
            var written = line[..length];
            var isDefault = _defaultBytes is not null && written.SequenceEqual(_defaultBytes);
            fields.Add(new CopyField(Decode(_field.WrittenSpan), written.SequenceEqual(_nullBytes), isDefault));
            if (length == line.Length)
            {
                break;
            }

            line = line[(length + 1)..];
        }

        return fields;
    }

    private static byte[] Encode(string text, CopyOptions options) =>
        (options.SingleByteEncoding ?? Encoding.UTF8).GetBytes(text);

    /// <summary>Reads the digits of a number such as the 41 in <c>\x41</c>.</summary>
    private static byte ReadNumber(ReadOnlySpan<byte> line, ref int position, int radix, int maxDigits)
    {
        var number = 0;
        var end = Math.Min(line.Length, position + maxDigits);
        for (; position < end && GetDigit(line[position]) < radix; position++)
        {
            number = (number * radix) + GetDigit(line[position]);
        }

        return unchecked((byte)number);
    }

    /// <returns>The largest integer if the byte is no hexadecimal digit.</returns>
    private static int GetDigit(byte letter)
    {
        var digit = "0123456789abcdef".IndexOf(char.ToLowerInvariant((char)letter), StringComparison.Ordinal);
        return digit < 0 ? int.MaxValue : digit;
    }

    /// <param name="position">The byte after the backslash.</param>
    private static byte ReadEscape(ReadOnlySpan<byte> line, ref int position)
    {
        if (GetDigit(line[position]) < 8)
        {
            return ReadNumber(line, ref position, radix: 8, MaxOctalDigits);
        }

        var letter = line[position];
        position++;
        if (letter == 'x' && position < line.Length && GetDigit(line[position]) < 16)
        {
            return ReadNumber(line, ref position, radix: 16, MaxHexDigits);
        }

        var controlIndex = "bfnrtv"u8.IndexOf(letter);
        return controlIndex >= 0 ? "\b\f\n\r\t\v"u8[controlIndex] : letter;
    }

    private string Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Contains((byte)0))
        {
            throw SqlError.Of(SqlError.CharacterNotInRepertoire, "a text cannot hold a zero byte");
        }

        if (options.SingleByteEncoding is null && !Utf8.IsValid(bytes))
        {
            throw SqlError.Of(
                SqlError.CharacterNotInRepertoire,
                "the data is not UTF-8; name its encoding with the option ENCODING 'WIN1252' or 'LATIN1'");
        }

        return (options.SingleByteEncoding ?? Encoding.UTF8).GetString(bytes);
    }

    /// <returns>The length of the field in the line.</returns>
    private int ReadTextField(ReadOnlySpan<byte> line)
    {
        var position = 0;
        while (position < line.Length && line[position] != options.Delimiter)
        {
            var next = line[position];
            position++;
            var isEscape = next == '\\' && position < line.Length;
            _field.Write([isEscape ? ReadEscape(line, ref position) : next]);
        }

        return position;
    }

    /// <inheritdoc cref="ReadTextField"/>
    private int ReadCsvField(ReadOnlySpan<byte> line)
    {
        var isQuoted = false;
        var position = 0;
        for (; position < line.Length && (isQuoted || line[position] != options.Delimiter); position++)
        {
            if (isQuoted && IsCsvEscape(line[position..]))
            {
                position++;
                _field.Write(line.Slice(position, 1));
            }
            else if (line[position] == options.Quote)
            {
                isQuoted = !isQuoted;
            }
            else
            {
                _field.Write(line.Slice(position, 1));
            }
        }

        if (isQuoted)
        {
            throw SqlError.Of(SqlError.BadCopyFileFormat, "a quote is not closed");
        }

        return position;
    }

    private bool IsCsvEscape(ReadOnlySpan<byte> rest) => rest is [var first, var second, ..]
        && first == options.Escape
        && (second == options.Quote || second == options.Escape);
}
