using System.Buffers.Binary;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>Functions that convert between bytes and strings or numbers.</summary>
internal static class BytesFunctions
{
    private const string EncodingsNote = " Encodings are hex, utf8, ascii and base64.";
    private const string ByteOrderNote = " They are in the order BIG_ENDIAN, unless LITTLE_ENDIAN is given.";

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("TO_BYTES", "The bytes of a text in an encoding." + EncodingsNote)
            .AddOverload(
                "text STRING, encoding STRING -> BYTES",
                arguments => ToBytes((string)arguments[0]!, (string)arguments[1]!));
        catalog.Define("FROM_BYTES", "Bytes as a text in an encoding." + EncodingsNote)
            .AddOverload(
                "bytes BYTES, encoding STRING -> STRING",
                arguments => FromBytes((byte[])arguments[0]!, (string)arguments[1]!));
        catalog.Define("ENCODE", "Brings a text from one encoding into another." + EncodingsNote)
            .AddOverload(
                "text STRING, from STRING, to STRING -> STRING",
                arguments => ConvertEncoding((string)arguments[0]!, (string)arguments[1]!, (string)arguments[2]!));
        DefineNumberFromBytes(
            catalog,
            "INT_FROM_BYTES",
            "The INTEGER that 4 bytes hold." + ByteOrderNote,
            "INTEGER",
            4,
            bytes => BinaryPrimitives.ReadInt32BigEndian(bytes));
        DefineNumberFromBytes(
            catalog,
            "BIGINT_FROM_BYTES",
            "The BIGINT that 8 bytes hold." + ByteOrderNote,
            "BIGINT",
            8,
            bytes => BinaryPrimitives.ReadInt64BigEndian(bytes));
        DefineNumberFromBytes(
            catalog,
            "DOUBLE_FROM_BYTES",
            "The DOUBLE that 8 bytes hold." + ByteOrderNote,
            "DOUBLE",
            8,
            bytes => BinaryPrimitives.ReadDoubleBigEndian(bytes));
    }

    public static byte[] Join(byte[] separator, IEnumerable<byte[]> parts) => [.. parts.SelectMany((part, index) =>
    {
        CallGuard.Reserve((long)Growth.Usual * separator.Length);
        return index == 0 ? part : [.. separator, .. part];
    })];

    public static List<object?> Split(byte[] bytes, byte[] delimiter)
    {
        Allocations.ReserveParts(delimiter.Length == 0 ? bytes.Length : bytes.AsSpan().Count(delimiter));
        if (delimiter.Length == 0 && bytes.Length > 0)
        {
            return [.. bytes.Select(value => (object?)new[] { value })];
        }

        var parts = new List<object?>();
        var start = 0;
        while (delimiter.Length > 0)
        {
            var length = bytes.AsSpan(start).IndexOf(delimiter);
            if (length < 0)
            {
                break;
            }

            parts.Add(bytes[start..(start + length)]);
            start += length + delimiter.Length;
        }

        parts.Add(bytes[start..]);
        return parts;
    }

    private static void DefineNumberFromBytes(
        FunctionCatalog catalog,
        string name,
        string description,
        string type,
        int size,
        Func<byte[], object> readBigEndian)
    {
        object ReadNumber(byte[] bytes, string order)
        {
            if (bytes.Length != size)
            {
                throw new ArgumentException($"{name} needs {size} bytes, and there are {bytes.Length}.");
            }

            return order.ToUpperInvariant() switch
            {
                "BIG_ENDIAN" => readBigEndian(bytes),
                "LITTLE_ENDIAN" => readBigEndian([.. bytes.Reverse()]),
                _ => throw new ArgumentException(
                    $"The order of bytes is BIG_ENDIAN or LITTLE_ENDIAN, and not '{order}'."),
            };
        }

        catalog.Define(name, description, category: "CONVERSIONS")
            .AddOverload($"bytes BYTES -> {type}", arguments => ReadNumber((byte[])arguments[0]!, "BIG_ENDIAN"))
            .AddOverload(
                $"bytes BYTES, order STRING -> {type}",
                arguments => ReadNumber((byte[])arguments[0]!, (string)arguments[1]!));
    }

    private static string ConvertEncoding(string text, string from, string to)
    {
        if (from.Equals("hex", StringComparison.OrdinalIgnoreCase))
        {
            text = ExtractHexDigits(text);
        }

        var result = FromBytes(ToBytes(text, from), to);
        return to.Equals("hex", StringComparison.OrdinalIgnoreCase) ? result.ToLowerInvariant() : result;
    }

    /// <summary>Accepts <c>0x1F</c>, <c>x'1F'</c> and bare digits.</summary>
    private static string ExtractHexDigits(string text)
    {
        if (text.StartsWith("0x", StringComparison.Ordinal))
        {
            var digits = text[2..];
            return digits.Length % 2 == 1 ? "0" + digits : digits;
        }

        var isQuoted = text is ['x' or 'X', '\'', .., '\''];
        return isQuoted ? text[2..^1] : text;
    }

    private static byte[] ToBytes(string text, string encoding) => encoding.ToUpperInvariant() switch
    {
        "HEX" => Convert.FromHexString(text),
        "UTF8" => Encoding.UTF8.GetBytes(text),
        "ASCII" => Encoding.ASCII.GetBytes(text),
        "BASE64" => Values.DecodeBase64(text),
        _ => throw CreateUnknownEncodingError(encoding),
    };

    /// <remarks>Bytes that are not ASCII become the replacement character U+FFFD.</remarks>
    private static string FromBytes(byte[] bytes, string encoding) => encoding.ToUpperInvariant() switch
    {
        "HEX" => Convert.ToHexString(bytes),
        "UTF8" => Encoding.UTF8.GetString(bytes),
        "ASCII" => string.Create(bytes.Length, bytes, (characters, from) =>
        {
            for (var i = 0; i < from.Length; i++)
            {
                characters[i] = from[i] < 0x80 ? (char)from[i] : '\uFFFD';
            }
        }),
        "BASE64" => Convert.ToBase64String(bytes),
        _ => throw CreateUnknownEncodingError(encoding),
    };

    private static ArgumentException CreateUnknownEncodingError(string encoding) =>
        new($"The encoding '{encoding}' is unknown. There are hex, utf8, ascii and base64.");
}
