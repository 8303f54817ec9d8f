using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Platform;

namespace Milena.Sql.Server.Api;

/// <summary>Tells the client of a query over HTTP that records were dropped.</summary>
/// <remarks>
/// ksqlDB's Java client takes any unknown object among the rows for an error. So only a client that asks for warnings
/// gets them there.
/// </remarks>
internal sealed class DropWarnings(HttpContext context, DropCounter dropped)
{
    /// <summary>The minimum time between two warnings of a running query.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const string RequestHeader = "Milena-Warnings";
    private const string CountHeader = "Milena-Dropped-Records";

    private long _sentTotal;
    private long _sentAt;

    /// <summary>Whether the client takes warnings among the rows.</summary>
    public bool AreWanted { get; } = context.Request.Headers[RequestHeader] == "true";

    /// <summary>Whether there are new drops to tell of.</summary>
    /// <param name="isLast">Whether the query has ended.</param>
    public bool IsDue(bool isLast)
    {
        if (!AreWanted || dropped.Total <= _sentTotal)
        {
            return false;
        }

        var isFirst = _sentTotal == 0;
        return isFirst || isLast || Stopwatch.GetElapsedTime(_sentAt) >= Interval;
    }

    /// <summary>Writes a warning, which replaces the earlier ones.</summary>
    public void Write(Utf8JsonWriter writer)
    {
        var report = dropped.Report();
        _sentTotal = report.Total;
        _sentAt = Stopwatch.GetTimestamp();
        writer.WriteStartObject();
        writer.WriteString("warning", report.ToString());
        writer.WriteNumber(DropJson.Member, report.Total);
        writer.WriteEndObject();
    }

    /// <summary>Puts the count so far into a header, or into a trailer if the response has begun.</summary>
    public void WriteCount()
    {
        var response = context.Response;
        var total = dropped.Total;
        if (total > 0 && !response.HasStarted)
        {
            response.Headers[CountHeader] = total.ToString(CultureInfo.InvariantCulture);
        }
        else if (total > 0 && response.SupportsTrailers())
        {
            response.AppendTrailer(CountHeader, total.ToString(CultureInfo.InvariantCulture));
        }
    }
}
