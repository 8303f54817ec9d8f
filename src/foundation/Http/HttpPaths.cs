using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Milena.Http;

/// <summary>Routes paths as clients sent them, so that names may hold any character, a slash too.</summary>
/// <remarks>
/// Kestrel decodes a path before it is routed, and leaves <c>%2F</c> as it is: afterwards a name with a slash cannot be
/// distinguished from one with the text "%2F". Here nothing is decoded before routing, and <see cref="PathValue"/>
/// decodes each value once.
/// </remarks>
public static class HttpPaths
{
    /// <summary>A value of the route, decoded; null where the route has none of that name.</summary>
    public static string? PathValue(this HttpContext context, string name) =>
        context.GetRouteValue(name) is string value ? Uri.UnescapeDataString(value) : null;

    internal static Task KeepEncodedAsync(HttpContext context, RequestDelegate next)
    {
        // Only for a plain path. The target may also be an absolute URL or an asterisk, which no route expects.
        if (context.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] target)
        {
            var end = target.IndexOf('?');
            context.Request.Path = new PathString(end < 0 ? target : target[..end]);
        }

        return next(context);
    }
}
