using System.Globalization;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>
/// Decodes binlog strings, which use their column's character set. Unicode and latin1 are decoded locally. Other
/// character sets are decoded by the server, because its mappings differ from .NET's for a few characters.
/// </summary>
internal sealed class CharacterSets(Session session, IReadOnlyDictionary<int, string> byCollation)
{
    public const string Binary = "binary";

    private static readonly Encoding Latin1 = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;
    private static readonly Encoding Utf32 = new UTF32Encoding(bigEndian: true, byteOrderMark: false);

    public static async Task<CharacterSets> LoadAsync(Session session, CancellationToken cancellation)
    {
        // Since MariaDB 10.10, a collation may have one id for each character set. A separate view lists these ids.
        const string CollationsSql =
            "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATIONS WHERE ID IS NOT NULL";
        var rows = await session.QueryAsync(
            $"{CollationsSql} /*M!101001 UNION SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY */",
            cancellation);
        return new CharacterSets(
            session, rows.ToDictionary(row => int.Parse(row[0]!, CultureInfo.InvariantCulture), row => row[1]!));
    }

    public string GetCharacterSet(int collation) =>
        byCollation.GetValueOrDefault(collation)
        ?? throw new ConnectException($"The log names the collation {collation}, which the server lacks.");

    public async ValueTask<string> DecodeAsync(string set, ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        var encoding = set switch
        {
            "utf8mb4" or "utf8mb3" or "utf8" or Binary => Encoding.UTF8,
            "latin1" => Latin1,
            "ucs2" or "utf16" => Encoding.BigEndianUnicode,
            "utf16le" => Encoding.Unicode,
            "utf32" => Utf32,
            not "swe7" when Ascii.IsValid(bytes.Span) => Encoding.ASCII,
            _ => null,
        };
        if (encoding is not null)
        {
            return encoding.GetString(bytes.Span);
        }

        var hex = Convert.ToHexString(bytes.Span);
        return await EvaluateOnServerAsync(
            $"CONVERT(CONVERT(x'{hex}' USING {Session.Quote(set)}) USING utf8mb4)", cancellation);
    }

    /// <summary>
    /// Formats an IPv6 address on the server, so that it is abbreviated exactly as in MariaDB's query results.
    /// </summary>
    public Task<string> DecodeInet6Async(byte[] bytes, CancellationToken cancellation) =>
        EvaluateOnServerAsync($"CAST(x'{Convert.ToHexString(bytes)}' AS INET6)", cancellation);

    private async Task<string> EvaluateOnServerAsync(string expression, CancellationToken cancellation)
    {
        var rows = await session.QueryAsync($"SELECT {expression}", cancellation);
        return rows[0][0] ?? throw new InvalidDataException("A text is not valid in the character set of its column.");
    }
}
