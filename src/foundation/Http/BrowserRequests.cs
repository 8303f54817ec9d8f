using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Milena.Http;

/// <summary>
/// Distinguishes the requests of browsers from those of other programs, also if a page tries to hide its browser.
/// </summary>
/// <remarks>
/// A page cannot set or remove Origin, Accept-Encoding or a header that begins with Sec-. It can change the value of
/// Accept-Language, and in some browsers that of User-Agent.
/// </remarks>
internal static class BrowserRequests
{
    private const string FetchSite = "Sec-Fetch-Site";
    private const string FetchMode = "Sec-Fetch-Mode";

    /// <summary>
    /// User-Agent tokens that identify a browser. "Mozilla" is omitted because PowerShell and monitoring tools send it.
    /// </summary>
    private static readonly string[] BrowserProducts = ["Gecko", "AppleWebKit/", "Chrome/", "Firefox/"];

    public static bool IsFromBrowser(IHeaderDictionary headers)
    {
        if (headers.ContainsKey(HeaderNames.Origin) || headers.ContainsKey(FetchSite))
        {
            return true;
        }

        // Over plain HTTP, a GET of the page's own site has neither of those headers.
        return HasBrowserAgent(headers) || NegotiatesLikeBrowser(headers);
    }

    /// <summary>
    /// Whether the browser has reached a proxy over TLS, and so has checked the host name against the proxy's
    /// certificate.
    /// </summary>
    public static bool IsThroughTlsProxy(IHeaderDictionary headers)
    {
        // A page can forge X-Forwarded-Proto, so a header that only the browser controls must confirm TLS. Browsers
        // send Sec-Fetch-Site only over TLS or to localhost.
        var isConfirmed = headers.ContainsKey(FetchSite)
            || headers.Origin.ToString().StartsWith("https://", StringComparison.Ordinal);
        return isConfirmed && headers["X-Forwarded-Proto"].ToString() is "https" or "wss";
    }

    private static bool HasBrowserAgent(IHeaderDictionary headers)
    {
        var agent = headers.UserAgent.ToString();
        return BrowserProducts.Any(product => agent.Contains(product, StringComparison.Ordinal));
    }

    private static bool NegotiatesLikeBrowser(IHeaderDictionary headers)
    {
        // Node.js's fetch() sends browser-like Accept headers. Unlike a browser, it sends Sec-Fetch-Mode without
        // Sec-Fetch-Site.
        if (!headers.ContainsKey(HeaderNames.AcceptLanguage) || headers.ContainsKey(FetchMode))
        {
            return false;
        }

        // Browsers offer identity when they request a range, and otherwise deflate.
        var encodings = headers.AcceptEncoding.ToString();
        return encodings.Contains("deflate", StringComparison.Ordinal)
            || encodings.Contains("identity", StringComparison.Ordinal);
    }
}
