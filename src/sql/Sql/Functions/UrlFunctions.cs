using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Functions;

/// <summary>Functions of URLs. Parts that a URL does not have are null.</summary>
internal static partial class UrlFunctions
{
    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("URL_ENCODE_PARAM", "A text as it can stand in the parameters of a URL.")
            .Form("text STRING -> STRING", arguments => Encode((string)arguments[0]!));
        catalog.Define("URL_DECODE_PARAM", "The text that a parameter of a URL stands for.")
            .Form("text STRING -> STRING", arguments => Decode(((string)arguments[0]!).Replace('+', ' ')));
        Add(
            catalog,
            "URL_EXTRACT_PROTOCOL",
            "The protocol of a URL, such as https.",
            url => url.Groups["scheme"] is { Success: true } scheme ? scheme.Value : null);
        Add(
            catalog,
            "URL_EXTRACT_HOST",
            "The host of a URL.",
            url => Authority().Match(url.Groups["authority"].Value) is { Success: true } authority ? authority.Groups["host"].Value : null);
        Add(
            catalog,
            "URL_EXTRACT_PATH",
            "The path of a URL, with what is escaped in it decoded.",
            url => IsOpaque(url) ? null : Decode(url.Groups["path"].Value));
        Add(catalog, "URL_EXTRACT_QUERY", "The query of a URL, with what is escaped in it decoded.", Query);
        Add(
            catalog,
            "URL_EXTRACT_FRAGMENT",
            "The fragment of a URL, behind #, with what is escaped in it decoded.",
            url => url.Groups["fragment"] is { Success: true } fragment ? Decode(fragment.Value) : null);
        catalog.Define("URL_EXTRACT_PORT", "The port that a URL names; null where it names none.")
            .Form(
                "url STRING -> INTEGER",
                arguments => Authority().Match(Parse(arguments[0]).Groups["authority"].Value).Groups["port"] is { Length: > 0 } port
                    ? int.Parse(port.Value, CultureInfo.InvariantCulture)
                    : null);
        catalog.Define("URL_EXTRACT_PARAMETER", "The value of a parameter in the query of a URL; an empty text where it has none.")
            .Form("url STRING, parameter STRING -> STRING", arguments => Parameter(Query(Parse(arguments[0])), (string)arguments[1]!));
    }

    private static void Add(FunctionCatalog catalog, string name, string description, Func<Match, string?> extract) =>
        catalog.Define(name, description).Form("url STRING -> STRING", arguments => extract(Parse(arguments[0])));

    /// <exception cref="FormatException">The string is not a valid URL.</exception>
    private static Match Parse(object? text)
    {
        if (Url().Match((string)text!) is not { Success: true } url || !HasOrder(url))
        {
            throw new FormatException($"'{text}' is not a URL.");
        }

        return url;
    }

    /// <summary>Checks what the regex does not: the first colon must end the scheme, and brackets may only enclose an IPv6 address.</summary>
    private static bool HasOrder(Match url) =>
        (url.Groups["scheme"].Success || !url.Groups["path"].Value.Split('/')[0].Contains(':', StringComparison.Ordinal))
        && (url.Groups["authority"].Value is var authority && (!authority.AsSpan().ContainsAny('[', ']') || Authority().IsMatch(authority)));

    /// <summary>Such as <c>mailto:ann@example.com</c>, which has neither path nor query.</summary>
    private static bool IsOpaque(Match url) =>
        url.Groups["scheme"].Success && !url.Groups["authority"].Success && !url.Groups["path"].Value.StartsWith('/');

    private static string? Query(Match url) => !IsOpaque(url) && url.Groups["query"] is { Success: true } query ? Decode(query.Value) : null;

    private static string? Parameter(string? query, string wanted)
    {
        foreach (var parts in query?.Split('&').Select(text => text.Split('=', 2)) ?? [])
        {
            if (parts[0] == wanted)
            {
                return parts.Length == 2 ? parts[1] : "";
            }
        }

        return null;
    }

    private static string Encode(string text)
    {
        var result = new StringBuilder();
        foreach (var value in Encoding.UTF8.GetBytes(text))
        {
            _ = char.IsAsciiLetterOrDigit((char)value) || (char)value is '-' or '_' or '.' or '*' ? result.Append((char)value)
                : value == ' ' ? result.Append('+')
                : result.Append(CultureInfo.InvariantCulture, $"%{value:X2}");
        }

        return result.ToString();
    }

    private static string Decode(string text)
    {
        if (!text.Contains('%', StringComparison.Ordinal))
        {
            return text;
        }

        var bytes = new List<byte>();
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '%')
            {
                var length = char.IsHighSurrogate(text[i]) && i + 1 < text.Length ? 2 : 1;
                bytes.AddRange(Encoding.UTF8.GetBytes(text.Substring(i, length)));
                i += length - 1;
                continue;
            }

            bytes.Add(i + 2 < text.Length
                && byte.TryParse(text.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
                ? value : throw new FormatException("A % in a URL needs two hexadecimal digits behind it."));
            i += 2;
        }

        return Encoding.UTF8.GetString([.. bytes]);
    }

    [GeneratedRegex(
        """^(?:(?<scheme>[A-Za-z][A-Za-z0-9+.-]*):)?(?://(?<authority>(?:[^/?#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?(?<path>(?:[^?#%[\]\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*)(?:\?(?<query>(?:[^#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?(?:#(?<fragment>(?:[^#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?$""",
        RegexOptions.CultureInvariant | RegexOptions.NonBacktracking)]
    private static partial Regex Url();

    [GeneratedRegex("""^(?:[^@]*@)?(?<host>\[[0-9A-Fa-f:.]+\]|[0-9]{1,3}(?:\.[0-9]{1,3}){3}|(?:[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?\.)*[A-Za-z](?:[A-Za-z0-9-]*[A-Za-z0-9])?\.?)(?::(?<port>[0-9]{0,9}))?$""", RegexOptions.CultureInvariant | RegexOptions.NonBacktracking)]
    private static partial Regex Authority();
}
