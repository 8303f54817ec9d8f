using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Platform;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Warns an HTTP client that its query has dropped records, or reads wrong or outdated rows.</summary>
/// <remarks>
/// ksqlDB's Java client treats any unknown object in the row stream as an error. Warnings are therefore written into
/// the stream only if the client opts in with a request header.
/// </remarks>
internal sealed class DropWarnings(HttpContext context, DropCounter dropped, ReadAccess access)
{
    /// <summary>The minimum time between two warnings of a running query.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const string RequestHeader = "Milena-Warnings";
    private const string WarningHeader = "Milena-Warning";
    private const string CountHeader = "Milena-Dropped-Records";

    private string? _sentWarning;
    private long _sentTotal;
    private long _sentAt;

    /// <summary>Whether the client has opted in to warnings in the row stream.</summary>
    /// <remarks>A browser cannot set the headers of a WebSocket, so a parameter does the same.</remarks>
    public bool AreEnabled { get; } =
        context.Request.Headers[RequestHeader] == "true" || context.Request.Query["warnings"] == "true";

    /// <summary>
    /// Whether a warning should be written now, because there is news since the last warning.
    /// </summary>
    /// <param name="isLast">Whether the query has ended.</param>
    public bool IsDue(bool isLast)
    {
        if (!AreEnabled)
        {
            return false;
        }

        if (access.Warning is not { } warning)
        {
            // A problem that returns is news again.
            _sentWarning = null;
        }
        else if (warning != _sentWarning)
        {
            return true;
        }

        if (dropped.Total <= _sentTotal)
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
        _sentWarning = access.Warning;
        _sentTotal = report.Total;
        _sentAt = Stopwatch.GetTimestamp();
        writer.WriteStartObject();
        writer.WriteString("warning", access.FormatWarnings(report) ?? "The earlier warning no longer holds.");
        writer.WriteNumber(DropJson.Member, report.Total);
        writer.WriteEndObject();
    }

    /// <summary>Writes a <see cref="RowStream.Notice"/> as a warning, for a connection that has no headers.</summary>
    public static void WriteNotice(Utf8JsonWriter writer, string notice)
    {
        writer.WriteStartObject();
        writer.WriteString("warning", notice);
        writer.WriteNumber(DropJson.Member, 0);
        writer.WriteEndObject();
    }

    /// <summary>Passes the rows on, and sends the warnings that are due before a row or while it is awaited.</summary>
    public async IAsyncEnumerable<ResultRow> InterleaveAsync(
        IAsyncEnumerable<ResultRow> rows,
        Func<Action<Utf8JsonWriter>, ValueTask> send,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var source = rows.GetAsyncEnumerator(ending.Token);
        var next = source.MoveNextAsync().AsTask();
        try
        {
            while (await AwaitRowAsync(next, send))
            {
                yield return source.Current;
                next = source.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // The enumerator can be disposed only when no row is being computed.
            await ending.CancelAsync();
            await ((Task)next).ConfigureAwait(ServiceThreads.SuppressThrowing);
        }
    }

    /// <summary>Puts the count and the warning into headers, or into trailers if the response has begun.</summary>
    public void WriteCount()
    {
        if (dropped.Total > 0)
        {
            WriteHeader(CountHeader, dropped.Total.ToString(CultureInfo.InvariantCulture));
        }

        if (access.Warning is { } warning)
        {
            // A header takes only printable ASCII, and names may have any character.
            WriteHeader(WarningHeader, string.Concat(warning.Select(ToPrintable)));
        }
    }

    private static char ToPrintable(char letter) => letter is >= ' ' and <= '~' ? letter : '?';

    private async ValueTask<bool> AwaitRowAsync(Task<bool> next, Func<Action<Utf8JsonWriter>, ValueTask> send)
    {
        while (AreEnabled)
        {
            await ((Task)next).WaitAsync(Interval, CancellationToken.None)
                .ConfigureAwait(ServiceThreads.SuppressThrowing);
            if (IsDue(isLast: false))
            {
                access.Check();
                await send(Write);
            }

            if (next.IsCompleted)
            {
                break;
            }
        }

        return await next;
    }

    private void WriteHeader(string name, string value)
    {
        var response = context.Response;
        if (!response.HasStarted)
        {
            response.Headers[name] = value;
        }
        else if (response.SupportsTrailers())
        {
            response.AppendTrailer(name, value);
        }
    }
}
