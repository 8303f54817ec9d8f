using System.Text.RegularExpressions;

namespace Milena.Connectors.Http;

/// <summary>The header <c>Link</c> of RFC 8288: <c>&lt;https://host/items?page=2&gt;; rel="next"</c>.</summary>
internal static partial class LinkHeader
{
    /// <returns>The URL of the next page, or null if the response has no such link.</returns>
    public static Uri? FindNext(HttpResponseMessage response, Uri address)
    {
        if (!response.Headers.TryGetValues("Link", out var values))
        {
            return null;
        }

        foreach (Match link in Links().Matches(string.Join(',', values)))
        {
            var relations = link.Groups["rel"].Value.Trim('"').Split(' ');
            if (relations.Contains("next", StringComparer.OrdinalIgnoreCase)
                && Uri.TryCreate(address, link.Groups["target"].Value, out var next))
            {
                return next;
            }
        }

        return null;
    }

    /// <summary>Matches one link: its target in angle brackets, and its quoted or unquoted rel parameter.</summary>
    [GeneratedRegex(
        """<(?<target>[^<>]*)>[^<]*?;\s*rel\s*=\s*(?<rel>"[^"]*"|[^\s;,"]+)""",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000)]
    private static partial Regex Links();
}
