using System.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Milena.Http;

/// <summary>
/// Endpoint metadata: a fast path for requests that are cheaper to serve than to dispatch to a service thread.
/// </summary>
/// <param name="TryRespondAsync">
/// Gets the request of an authenticated client, and its whole body. Returns false, without having responded or changed
/// data, to leave the request to the route's handler. It runs on the broker's threads and has no
/// <see cref="RequestMemory"/>, so it must not block, parse schemas or run rules.
/// </param>
public sealed record InlineHandler(Func<HttpContext, byte[], ValueTask<bool>> TryRespondAsync)
{
    /// <summary>
    /// The largest body that is handled inline. A request also falls back to the route's regular handler if its body
    /// needs a memory reservation, is chunked, or does not arrive in one read.
    /// </summary>
    public int MaxBodyBytes { get; init; } = 4 << 10;

    /// <summary>
    /// Whether the client may pause indefinitely while sending the body. Kestrel's minimum data rate must then be
    /// disabled before the first read.
    /// </summary>
    public bool AllowsPauses { get; init; }

    internal async Task RespondAsync(HttpContext context, RequestDelegate fallbackHandler)
    {
        if (await ReadWholeBodyAsync(context) is { } body)
        {
            if (await TryRespondAsync(context, body))
            {
                return;
            }

            context.Request.Body = new MemoryStream(body, writable: false);
        }

        await fallbackHandler(context);
    }

    /// <returns>Null if the body is left unread.</returns>
    private async ValueTask<byte[]?> ReadWholeBodyAsync(HttpContext context)
    {
        if (context.Request.ContentLength is not { } length)
        {
            return context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false } ? [] : null;
        }

        if (length > Math.Min(MaxBodyBytes, RequestMemory.MaxUnreservedBytes))
        {
            return null;
        }

        if (AllowsPauses)
        {
            context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        }

        var reader = context.Request.BodyReader;
        var buffer = (await reader.ReadAsync()).Buffer;
        if (buffer.Length != length)
        {
            reader.AdvanceTo(buffer.Start);
            return null;
        }

        var body = buffer.ToArray();
        reader.AdvanceTo(buffer.End);
        return body;
    }
}
