using System.Security.Cryptography;
using System.Text;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's functions of <c>bytea</c>.</summary>
internal static class PgBytesFunctions
{
    /// <summary>PostgreSQL breaks Base64 into lines of 76 characters, which encode 57 bytes each.</summary>
    private const int BytesPerBase64Line = 57;

    public static void AddTo(PgFunctions functions)
    {
        functions.Add("||(bytea, bytea) bytea", (byte[] left, byte[] right) =>
        {
            PgText.CheckLength((long)left.Length + right.Length);
            return (byte[])[.. left, .. right];
        });
        functions.Add("length|octet_length(bytea) int4", (byte[] bytes) => bytes.Length);
        functions.Add(
            "substring|substr(bytea, int4) bytea", (byte[] bytes, int from) => SliceBytes(bytes, from, long.MaxValue));
        functions.Add("substring|substr(bytea, int4, int4) bytea", (byte[] bytes, int from, int count) =>
            SliceBytes(bytes, from, PgTextFunctions.GetSubstringEnd(from, count)));
        functions.Add(
            "position(bytea, bytea) int4", (byte[] bytes, byte[] wanted) => bytes.AsSpan().IndexOf(wanted) + 1);
        functions.Add("get_byte(bytea, int4) int4", (byte[] bytes, int index) => GetByte(bytes, index));
        functions.Add(
            "md5(text) text", (string text) => Convert.ToHexStringLower(MD5.HashData(Encoding.UTF8.GetBytes(text))));
        functions.Add("md5(bytea) text", (byte[] bytes) => Convert.ToHexStringLower(MD5.HashData(bytes)));
        functions.Add("sha256(bytea) bytea", (byte[] bytes) => SHA256.HashData(bytes));
        functions.Add("sha512(bytea) bytea", (byte[] bytes) => SHA512.HashData(bytes));
        functions.Add("convert_from(bytea, name) text", (byte[] bytes, string encoding) =>
            IsUtf8(encoding) ? PgText.DecodeUtf8(bytes) : Encoding.Latin1.GetString(bytes));
        functions.Add<string, string>("convert_to(text, name) bytea", ConvertToEncoding);
        functions.Add<byte[], string>("encode(bytea, text) text", EncodeBytes);
        functions.Define("decode(text, text) bytea", (call, values) => ((string)values[1]!).ToLowerInvariant() switch
        {
            "hex" => PgText.Parse($@"\x{values[0]}", SqlType.Bytes, call.Context),
            "escape" => PgText.Parse((string)values[0]!, SqlType.Bytes, call.Context),
            "base64" => DecodeBase64((string)values[0]!),
            var other => throw CreateUnknownEncodingError(other),
        });
    }

    private static byte[] SliceBytes(byte[] bytes, int from, long end)
    {
        var startIndex = (int)Math.Clamp(from - 1L, 0, bytes.Length);
        var endIndex = (int)Math.Clamp(end, 0, bytes.Length);
        return bytes[startIndex..endIndex];
    }

    private static int GetByte(byte[] bytes, int index)
    {
        if (index < 0 || index >= bytes.Length)
        {
            throw SqlError.Of("2202E", $"index {index} out of valid range, 0..{bytes.Length - 1}");
        }

        return bytes[index];
    }

    private static byte[] ConvertToEncoding(string text, string encoding)
    {
        if (IsUtf8(encoding))
        {
            return Encoding.UTF8.GetBytes(text);
        }

        if (text.Any(letter => letter > '\xFF'))
        {
            throw SqlError.Of("22P05", "a character has no equivalent in encoding \"LATIN1\"");
        }

        return Encoding.Latin1.GetBytes(text);
    }

    private static byte[] DecodeBase64(string text)
    {
        if (!System.Buffers.Text.Base64.IsValid(text))
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, "invalid base64 sequence");
        }

        return Convert.FromBase64String(text);
    }

    private static bool IsUtf8(string encoding) => encoding.ToUpperInvariant() switch
    {
        "UTF8" or "UTF-8" or "UNICODE" => true,
        "LATIN1" or "ISO-8859-1" => false,
        _ => throw CreateUnknownEncodingError(encoding),
    };

    private static string EncodeBytes(byte[] bytes, string format)
    {
        PgText.CheckLength(bytes.Length);
        Allocations.ReserveParts(format.Equals("escape", StringComparison.OrdinalIgnoreCase) ? bytes.Length : 0);
        return format.ToLowerInvariant() switch
        {
            "hex" => Convert.ToHexStringLower(bytes),
            "base64" => string.Concat(bytes.Chunk(BytesPerBase64Line).Select(EncodeBase64Line)),
            "escape" => string.Concat(bytes.Select(EscapeByte)),
            _ => throw CreateUnknownEncodingError(format),
        };
    }

    private static string EncodeBase64Line(byte[] line)
    {
        var text = Convert.ToBase64String(line);
        return line.Length == BytesPerBase64Line ? text + "\n" : text;
    }

    private static string EscapeByte(byte value) => value switch
    {
        (byte)'\\' => @"\\",
        0 or > 127 => $@"\{Convert.ToString(value, 8).PadLeft(3, '0')}",
        _ => $"{(char)value}",
    };

    private static SqlException CreateUnknownEncodingError(string encoding) =>
        SqlError.Of(SqlError.InvalidParameterValue, $"unrecognized encoding: \"{encoding}\"");
}
