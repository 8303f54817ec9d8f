using System.Diagnostics;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Host.Telemetry;

/// <summary>
/// Creates a span for each Kafka request. The protocol carries no trace context, so each request starts a trace, unless
/// a service of this node sends it within its own trace.
/// </summary>
internal sealed class TracedRequests(IRequestDispatcher inner) : IRequestDispatcher
{
    public const string SourceName = "Milena.Node";

    private static readonly ActivitySource Source = new(SourceName);

    public bool Serves(short apiKey, short apiVersion) => inner.Serves(apiKey, apiVersion);

    public bool MayOverlap(short earlierApiKey, short laterApiKey) => inner.MayOverlap(earlierApiKey, laterApiKey);

    public ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request)
    {
        var outerActivity = Activity.Current;
        if (Source.StartActivity($"{(ApiKey)context.ApiKey}", ActivityKind.Server) is not { } span)
        {
            return inner.DispatchAsync(context, request);
        }

        span.SetTag("messaging.system", "kafka")
            .SetTag("messaging.client.id", context.ClientId)
            .SetTag("kafka.api.version", context.ApiVersion);
        try
        {
            // Start the dispatch synchronously, because the order of these calls determines the order of requests.
            return EndSpanAfterResponseAsync(span, inner.DispatchAsync(context, request));
        }
        finally
        {
            // Restore the activity: the connection's next request is not part of this span.
            Activity.Current = outerActivity;
        }
    }

    public IResponseMessage UnsupportedApiVersions() => inner.UnsupportedApiVersions();

    private static async ValueTask<IResponseMessage?> EndSpanAfterResponseAsync(
        Activity span, ValueTask<IResponseMessage?> response)
    {
        try
        {
            return await response;
        }
        catch (Exception e)
        {
            span.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
        finally
        {
            span.Dispose();
        }
    }
}
