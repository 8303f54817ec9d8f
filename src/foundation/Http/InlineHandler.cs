using System.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Milena.Http;

/// <summary>
/// Endpoint metadata: serves a route's requests that cost less than the move to a service thread and back.
/// </summary>
/// <param name="TryRespondAsync">
/// Gets the request of an authenticated client, and its whole body. Returns false, without having responded or changed
/// data, to leave the request to the route's handler. It runs on the broker's threads and has no
/// <see cref="RequestMemory"/>, so it must not block, parse schemas or run rules.
/// </param>
public sealed record InlineHandler(Func<HttpContext, byte[], ValueTask<bool>> TryRespondAsync)
{
    /// <summary>
    /// A larger body goes to the route's handler. So does one that needs a reservation, is chunked, or arrives in
    /// pieces.
    /// </summary>
    public int MaxBodyBytes { get; init; } = 4 << 10;

    /// <summary>
    /// Whether the client may be silent within the body for any time. Kestrel must know that before the first read.
    /// </summary>
    public bool AllowsPauses { get; init; }

    internal async Task RespondAsync(HttpContext context, RequestDelegate otherwise)
    {
        if (await ReadWholeBodyAsync(context) is { } body)
        {
            if (await TryRespondAsync(context, body))
            {
                return;
            }

            context.Request.Body = new MemoryStream(body, writable: false);
        }

        await otherwise(context);
    }

    /// <returns>Null if the body is left unread.</returns>
    private async ValueTask<byte[]?> ReadWholeBodyAsync(HttpContext context)
    {
        if (context.Request.ContentLength is not { } length)
        {
            return context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false } ? [] : null;
        }

        if (length > Math.Min(MaxBodyBytes, RequestMemory.FreeBytes))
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
