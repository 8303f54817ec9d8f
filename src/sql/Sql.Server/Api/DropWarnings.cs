using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Platform;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Warns an HTTP client that its query has dropped records, or reads outdated rows.</summary>
/// <remarks>
/// ksqlDB's Java client treats any unknown object in the row stream as an error. Warnings are therefore written into
/// the stream only if the client opts in with a request header.
/// </remarks>
internal sealed class DropWarnings(HttpContext context, DropCounter dropped, ReadAccess access)
{
    /// <summary>The minimum time between two warnings of a running query.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const string RequestHeader = "Milena-Warnings";
    private const string CountHeader = "Milena-Dropped-Records";

    private long _sentTotal;
    private long _sentAt;

    /// <summary>Whether the client has opted in to warnings in the row stream.</summary>
    public bool AreEnabled { get; } = context.Request.Headers[RequestHeader] == "true";

    /// <summary>
    /// Whether a warning should be written now, because more records were dropped since the last warning.
    /// </summary>
    /// <param name="isLast">Whether the query has ended.</param>
    public bool IsDue(bool isLast)
    {
        var hasNews = dropped.Total > _sentTotal || (access.Warning is not null && _sentAt == 0);
        if (!AreEnabled || !hasNews)
        {
            return false;
        }

        var isFirst = _sentTotal == 0;
        return isFirst || isLast || Stopwatch.GetElapsedTime(_sentAt) >= Interval;
    }

    /// <summary>Writes a warning with the cumulative count, which supersedes earlier warnings.</summary>
    public void Write(Utf8JsonWriter writer)
    {
        var report = dropped.Report();
        _sentTotal = report.Total;
        _sentAt = Stopwatch.GetTimestamp();
        writer.WriteStartObject();
        writer.WriteString("warning", access.FormatWarnings(report));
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
