using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Milena.Platform;

namespace Milena.Http;

/// <summary>
/// A request's reservation in the <see cref="ServiceMemory"/> budget. It covers the raw body, the parsed body and
/// buffers, and is released when the handler returns.
/// </summary>
/// <remarks>
/// Over the budget, its methods throw a <see cref="RejectedException"/> with status 503, or 413 if a retry cannot help.
/// </remarks>
public sealed class RequestMemory : IDisposable
{
    /// <summary>
    /// Bodies and schemas up to this size need no reservation. An operator can therefore still send a request to stop
    /// the work that has exhausted the budget.
    /// </summary>
    internal const int MaxUnreservedBytes = 16 << 10;

    /// <summary>
    /// The memory reserved per body byte. It covers a buffer that grows by doubling, the UTF-16 text and the resulting
    /// record.
    /// </summary>
    internal const int ReservedBytesPerBodyByte = 6;

    internal const string Owner = "The request";

    /// <summary>For each character of a schema: its syntax tree, its model and its canonical texts.</summary>
    private const int BytesPerSchemaChar = 32;

    private readonly HttpContext _context;
    private readonly Stream _body;
    private readonly MemoryReservation _reservation;
    private long _largestItemBytes = MaxUnreservedBytes;

    internal RequestMemory(HttpContext context, ServiceMemory budget)
    {
        _context = context;
        _body = context.Request.Body;
        Budget = budget;
        _reservation = budget.Open(Owner);
        context.Features.Set(this);
        var isSmallBody = context.Request.ContentLength is <= MaxUnreservedBytes;
        if (!isSmallBody && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            context.Request.Body = new ReservingBody(_body, context.Request.ContentLength, this);
        }
    }

    public ServiceMemory Budget { get; }

    public static RequestMemory Of(HttpContext context) => context.Features.GetRequiredFeature<RequestMemory>();

    /// <summary>Reserves the memory for parsing a schema that a client has sent.</summary>
    public static MemoryReservation ReserveForSchema(string text)
    {
        var reservation = ServiceMemory.OfProcess.Open("The schema");
        var bytes = text.Length > MaxUnreservedBytes ? (long)text.Length * BytesPerSchemaChar : 0;
        GrowOrReject(reservation, bytes);
        return reservation;
    }

    public void Reserve(long bytes) => GrowOrReject(_reservation, bytes);

    /// <summary>
    /// Allows a body of any size. Its handler keeps one item at a time, and calls <see cref="ReserveForItem"/>.
    /// </summary>
    public void AllowStreamedBody()
    {
        // The limit is read-only once an inline handler has started reading. Such a body is far below the limit anyway.
        if (_context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = null;
        }

        _context.Request.Body = _body;
    }

    /// <summary>Reserves the memory for an item of a streamed body, unless an earlier item was as large.</summary>
    public void ReserveForItem(long bytes)
    {
        if (bytes > _largestItemBytes)
        {
            Reserve((bytes - _largestItemBytes) * ReservedBytesPerBodyByte);
            _largestItemBytes = bytes;
        }
    }

    public void Dispose() => _reservation.Dispose();

    internal static RejectedException CreateRejection(MemoryLimitException e) =>
        new(e.IsRetriable
            ? StatusCodes.Status503ServiceUnavailable
            : StatusCodes.Status413PayloadTooLarge, e.Message, e);

    private static void GrowOrReject(MemoryReservation reservation, long bytes)
    {
        try
        {
            reservation.Grow(bytes);
        }
        catch (MemoryLimitException e)
        {
            throw CreateRejection(e);
        }
    }
}
