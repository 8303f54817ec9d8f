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
            .AddOverload("text STRING -> STRING", arguments => PercentEncode((string)arguments[0]!));
        catalog.Define("URL_DECODE_PARAM", "The text that a parameter of a URL stands for.")
            .AddOverload(
                "text STRING -> STRING", arguments => PercentDecode(((string)arguments[0]!).Replace('+', ' ')));
        DefineExtractor(catalog, "URL_EXTRACT_PROTOCOL", "The protocol of a URL, such as https.", ExtractScheme);
        DefineExtractor(catalog, "URL_EXTRACT_HOST", "The host of a URL.", ExtractHost);
        DefineExtractor(
            catalog, "URL_EXTRACT_PATH", "The path of a URL, with what is escaped in it decoded.", ExtractPath);
        DefineExtractor(
            catalog, "URL_EXTRACT_QUERY", "The query of a URL, with what is escaped in it decoded.", ExtractQuery);
        DefineExtractor(
            catalog,
            "URL_EXTRACT_FRAGMENT",
            "The fragment of a URL, behind #, with what is escaped in it decoded.",
            ExtractFragment);
        catalog.Define("URL_EXTRACT_PORT", "The port that a URL names; null where it names none.")
            .AddOverload("url STRING -> INTEGER", arguments => ExtractPort(ParseUrl(arguments[0])));
        catalog.Define(
            "URL_EXTRACT_PARAMETER", "The value of a parameter in the query of a URL; an empty text where it has none.")
            .AddOverload(
                "url STRING, parameter STRING -> STRING",
                arguments => FindParameter(ExtractQuery(ParseUrl(arguments[0])), (string)arguments[1]!));
    }

    private static void DefineExtractor(
        FunctionCatalog catalog, string name, string description, Func<Match, string?> extract) =>
        catalog.Define(name, description)
            .AddOverload("url STRING -> STRING", arguments => extract(ParseUrl(arguments[0])));

    /// <exception cref="FormatException">The string is not a valid URL.</exception>
    private static Match ParseUrl(object? text)
    {
        if (Url().Match((string)text!) is not { Success: true } url || !HasValidDelimiters(url))
        {
            throw new FormatException($"'{text}' is not a URL.");
        }

        return url;
    }

    /// <summary>
    /// Checks what the regex does not: the first colon must end the scheme, and brackets may only enclose an IPv6
    /// address.
    /// </summary>
    private static bool HasValidDelimiters(Match url)
    {
        if (!url.Groups["scheme"].Success)
        {
            var firstSegment = url.Groups["path"].Value.Split('/')[0];
            if (firstSegment.Contains(':', StringComparison.Ordinal))
            {
                return false;
            }
        }

        var authority = url.Groups["authority"].Value;
        var hasBrackets = authority.AsSpan().ContainsAny('[', ']');
        return !hasBrackets || Authority().IsMatch(authority);
    }

    /// <summary>Whether the URL is like <c>mailto:ann@example.com</c>, which has neither path nor query.</summary>
    private static bool IsOpaque(Match url) =>
        url.Groups["scheme"].Success && !url.Groups["authority"].Success && !url.Groups["path"].Value.StartsWith('/');

    private static string? ExtractScheme(Match url)
    {
        var scheme = url.Groups["scheme"];
        return scheme.Success ? scheme.Value : null;
    }

    private static string? ExtractHost(Match url)
    {
        var authority = Authority().Match(url.Groups["authority"].Value);
        return authority.Success ? authority.Groups["host"].Value : null;
    }

    private static int? ExtractPort(Match url)
    {
        var port = Authority().Match(url.Groups["authority"].Value).Groups["port"];
        return port.Length > 0 ? int.Parse(port.Value, CultureInfo.InvariantCulture) : null;
    }

    private static string? ExtractPath(Match url) => IsOpaque(url) ? null : PercentDecode(url.Groups["path"].Value);

    private static string? ExtractQuery(Match url)
    {
        var query = url.Groups["query"];
        return !IsOpaque(url) && query.Success ? PercentDecode(query.Value) : null;
    }

    private static string? ExtractFragment(Match url)
    {
        var fragment = url.Groups["fragment"];
        return fragment.Success ? PercentDecode(fragment.Value) : null;
    }

    private static string? FindParameter(string? query, string name)
    {
        if (query is null)
        {
            return null;
        }

        foreach (var parameter in query.Split('&'))
        {
            var parts = parameter.Split('=', 2);
            if (parts[0] == name)
            {
                return parts.Length == 2 ? parts[1] : "";
            }
        }

        return null;
    }

    private static string PercentEncode(string text)
    {
        var result = new StringBuilder();
        foreach (var value in Encoding.UTF8.GetBytes(text))
        {
            var character = (char)value;
            if (char.IsAsciiLetterOrDigit(character) || character is '-' or '_' or '.' or '*')
            {
                result.Append(character);
            }
            else if (character == ' ')
            {
                result.Append('+');
            }
            else
            {
                result.Append(CultureInfo.InvariantCulture, $"%{value:X2}");
            }
        }

        return result.ToString();
    }

    private static string PercentDecode(string text)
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

            if (i + 2 >= text.Length
                || !byte.TryParse(
                    text.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value))
            {
                throw new FormatException("A % in a URL needs two hexadecimal digits behind it.");
            }

            bytes.Add(value);
            i += 2;
        }

        return Encoding.UTF8.GetString([.. bytes]);
    }

    /// <summary>Matches <c>[scheme:][//authority]path[?query][#fragment]</c>.</summary>
    [GeneratedRegex(
        """^(?:(?<scheme>[A-Za-z][A-Za-z0-9+.-]*):)?(?://(?<authority>(?:[^/?#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?(?<path>(?:[^?#%[\]\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*)(?:\?(?<query>(?:[^#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?(?:#(?<fragment>(?:[^#%\s"<>\\^`{|}]|%[0-9A-Fa-f]{2})*))?$""",
        RegexOptions.CultureInvariant | RegexOptions.NonBacktracking)]
    private static partial Regex Url();

    /// <summary>
    /// Matches <c>[user@]host[:port]</c>, where the host is an IPv6 address, an IPv4 address or a name.
    /// </summary>
    [GeneratedRegex(
        """^(?:[^@]*@)?(?<host>\[[0-9A-Fa-f:.]+\]|[0-9]{1,3}(?:\.[0-9]{1,3}){3}|(?:[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?\.)*[A-Za-z](?:[A-Za-z0-9-]*[A-Za-z0-9])?\.?)(?::(?<port>[0-9]{0,9}))?$""",
        RegexOptions.CultureInvariant | RegexOptions.NonBacktracking)]
    private static partial Regex Authority();
}
