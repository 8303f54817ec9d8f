using System.Net;
using Microsoft.AspNetCore.Http;

namespace Milena.Http;

/// <summary>Keeps the pages of other web sites from using a port through a browser that can reach it.</summary>
/// <remarks>
/// A page that uses the port's own address has a foreign Origin header. A page that makes its site's name resolve to
/// that address (DNS rebinding) has a foreign Host header.
/// </remarks>
internal sealed class SiteGuard
{
    private readonly List<string> _allowedHosts;
    private readonly bool _checksHostOfBrowsers;
    private readonly bool _checksHostOfAllClients;

    public SiteGuard(IPAddress listen, HttpApi api, HttpSecurity security)
    {
        _allowedHosts = ["localhost", "*.localhost", Dns.GetHostName(), .. security.AllowedHosts];
        if (api.Pages?.PublicUrl is { } url)
        {
            _allowedHosts.Add(url.IdnHost);
        }

        // Under a foreign name, a browser has no credentials for this port, and rejects its certificate.
        var isUnprotected = security is { Logins: null, Tls: null };
        _checksHostOfBrowsers = security.AllowedHosts.Count > 0 || isUnprotected;
        // Pages are for browsers, so there is no need to recognize one.
        _checksHostOfAllClients = IPAddress.IsLoopback(listen) && api.Pages is not null;
    }

    /// <exception cref="RejectedException">The request may come from another site's page.</exception>
    public Task CheckRequestAsync(HttpContext context, RequestDelegate next)
    {
        var request = context.Request;
        if (NeedsHostCheck(request.Headers))
        {
            // The header keeps an international name in ASCII, as the setting does. HttpRequest.Host decodes it.
            RequireAllowedHost(new HostString(request.Headers.Host.ToString()).Host);
        }

        if (HasForeignOrigin(request))
        {
            throw new RejectedException(
                StatusCodes.Status403Forbidden,
                "Pages of other web sites are not served: the Origin header differs from the Host header, which a proxy must forward unchanged.");
        }

        return next(context);
    }

    private bool NeedsHostCheck(IHeaderDictionary headers)
    {
        if (_checksHostOfAllClients)
        {
            return true;
        }

        return _checksHostOfBrowsers
            && BrowserRequests.IsFromBrowser(headers)
            && !BrowserRequests.IsThroughTlsProxy(headers);
    }

    private void RequireAllowedHost(string host)
    {
        var isAddress = IPAddress.TryParse(host, out _);
        if (!isAddress && !_allowedHosts.Exists(pattern => MatchesHost(pattern.TrimEnd('.'), host.TrimEnd('.'))))
        {
            throw new RejectedException(
                StatusCodes.Status403Forbidden,
                $"Browsers are not served under the host name '{host}'. If the name is yours, add it to {HttpSecurity.AllowedHostsSetting}.");
        }
    }

    private static bool MatchesHost(string pattern, string host)
    {
        if (pattern.StartsWith('*'))
        {
            return host.EndsWith(pattern[1..], StringComparison.OrdinalIgnoreCase);
        }

        return host.Equals(pattern, StringComparison.OrdinalIgnoreCase);
    }

    /// <remarks>
    /// Browsers send the Origin header when they post or open a WebSocket. A proxy must forward the original Host
    /// header.
    /// </remarks>
    private static bool HasForeignOrigin(HttpRequest request)
    {
        if (request.Headers.Origin is not [{ } origin])
        {
            return false;
        }

        if (!Uri.TryCreate(origin, UriKind.Absolute, out var site))
        {
            return true;
        }

        // A proxy may add the default port, which an origin omits.
        return request.Host.Value != site.Authority && request.Host.Value != $"{site.Host}:{site.Port}";
    }
}
