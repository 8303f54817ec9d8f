using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Milena.Http;

/// <summary>
/// Creates a span for a request only if the client sent a trace context or tracing is enabled. Records that the request
/// produces carry the span's context.
/// </summary>
internal static class RequestTraces
{
    /// <summary>
    /// Turns off ASP.NET Core's request log. While any of its levels is on, each request pays for a span and a scope.
    /// </summary>
    public static ILoggerFactory WithoutRequestLog(ILoggerFactory logs) => new FilteredLogs(logs);

    /// <returns>
    /// A span that the caller must stop; null if none is needed or ASP.NET Core has already started one.
    /// </returns>
    public static Activity? Start(HttpRequest request)
    {
        if (Activity.Current is { HasRemoteParent: false, Recorded: false })
        {
            Activity.Current = null;
        }

        if (request.Headers.TraceParent is not [{ } parent]
            || Activity.Current is not null
            || !ActivityContext.TryParse(parent, null, out _))
        {
            return null;
        }

        var propagator = DistributedContextPropagator.Current;
        propagator.ExtractTraceIdAndState(request.Headers, ReadHeader, out _, out var state);
        var span = new Activity("Milena.Http.Request") { TraceStateString = state }.SetParentId(parent);
        foreach (var (key, value) in propagator.ExtractBaggage(request.Headers, ReadHeader) ?? [])
        {
            span.AddBaggage(key, value);
        }

        return span.Start();
    }

    /// <summary>Adds the OpenTelemetry status and route tags that ASP.NET Core does not set.</summary>
    public static void Describe(Activity span, HttpContext context)
    {
        var status = context.Response.StatusCode;
        span.SetTag("http.response.status_code", status);
        if ((context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText is { } route)
        {
            span.DisplayName = $"{context.Request.Method} {route}";
            span.SetTag("http.route", route);
        }

        if (status >= StatusCodes.Status500InternalServerError)
        {
            span.SetStatus(ActivityStatusCode.Error);
        }
    }

    private static void ReadHeader(object? headers, string name, out string? value, out IEnumerable<string>? values)
    {
        value = ((IHeaderDictionary)headers!)[name];
        values = null;
    }

    private sealed class FilteredLogs(ILoggerFactory logs) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName == "Microsoft.AspNetCore.Hosting.Diagnostics"
                ? NullLogger.Instance
                : logs.CreateLogger(categoryName);

        public void AddProvider(ILoggerProvider provider) => logs.AddProvider(provider);

        /// <summary>Nothing to dispose: the logs belong to the host's caller.</summary>
        public void Dispose()
        {
        }
    }
}
