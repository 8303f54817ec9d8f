using System.IO.Pipelines;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Milena.Platform;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>Streams a query's rows to the HTTP response as they are produced.</summary>
internal static class RowResponse
{
    /// <summary>
    /// While more rows are immediately available, output is buffered up to this size before it is flushed.
    /// </summary>
    private const int FlushBytes = 16 << 10;

    private const string NoticeHeader = "Milena-Notice";

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    public static async Task SendAsync(HttpContext context, RowStream stream, ResponseFormat format)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        await using var rows = stream.Rows.GetAsyncEnumerator(ending.Token);
        Task<bool>? next = null;
        try
        {
            if (!stream.IsPushQuery)
            {
                // Compute the first row of a pull query before sending the headers, so that an error in it still gets
                // its own HTTP status.
                await MoveNextAsync();
            }

            await WriteResponseAsync(context, stream, format, next, MoveNextAsync, () => rows.Current);
        }
        finally
        {
            // The enumerator can be disposed only when no row is being computed.
            await ending.CancelAsync();
            if (next is Task pendingMove)
            {
                await pendingMove.ConfigureAwait(ServiceThreads.SuppressThrowing);
            }
        }

        Task<bool> MoveNextAsync()
        {
            next = rows.MoveNextAsync().AsTask();
            return next;
        }
    }

    /// <param name="next">The pending move to the first row, if it was already started.</param>
    /// <param name="moveNext">Moves to the next row.</param>
    private static async Task WriteResponseAsync(
        HttpContext context,
        RowStream stream,
        ResponseFormat format,
        Task<bool>? next,
        Func<Task<bool>> moveNext,
        Func<ResultRow> getCurrentRow)
    {
        var cancellation = context.RequestAborted;
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        context.Response.ContentType = format.MediaType;
        if (stream.Notice is { } notice)
        {
            // A header takes only printable ASCII.
            context.Response.Headers[NoticeHeader] =
                string.Concat(notice.Select(character => character is >= ' ' and <= '~' ? character : '?'));
        }

        var warnings = new DropWarnings(context, stream.Dropped, stream.Access);
        warnings.WriteCount();
        var output = context.Response.BodyWriter;
        using var writer = new Utf8JsonWriter(output, Options);
        var isLineDelimited = format.End == format.Between;
        // A client that reads line by line needs each row's line break without waiting for the next row. So separators
        // are written after each part where the format allows it: if it is line-delimited, or if a final message will
        // follow the last row.
        var endsWithFinalMessage = stream.IsPushQuery && format.FinalMessage("") is not null;
        var hasTrailingSeparators = isLineDelimited || endsWithFinalMessage;

        void WritePart(Action<Utf8JsonWriter> part, bool isFirst = false)
        {
            if (isFirst)
            {
                WriteUtf8(output, format.Begin);
            }
            else if (!hasTrailingSeparators)
            {
                WriteUtf8(output, format.Between);
            }

            part(writer);
            writer.Flush();
            writer.Reset();
            if (hasTrailingSeparators)
            {
                WriteUtf8(output, format.Between);
            }
        }

        void WriteWarningIfDue(bool isLast = false)
        {
            if (warnings.IsDue(isLast))
            {
                stream.Access.Check();
                WritePart(warnings.Write);
            }
        }

        WritePart(json => format.WriteHeader(json, stream), isFirst: true);
        var message = "Query Completed";
        try
        {
            var encoding = new RowEncoding(stream.Columns.Select(column => column.Type));
            var count = 0;
            var pushLimit = stream.IsPushQuery ? stream.Limit : null;
            while (pushLimit is null || count < pushLimit)
            {
                next ??= moveNext();
                if (!next.IsCompleted || output.UnflushedBytes > FlushBytes)
                {
                    await output.FlushAsync(cancellation);
                }

                // Send warnings while waiting too: a query that drops all records never produces a row.
                while (warnings.AreEnabled && !next.IsCompleted)
                {
                    await ((Task)next).WaitAsync(DropWarnings.Interval, CancellationToken.None)
                        .ConfigureAwait(ServiceThreads.SuppressThrowing);
                    if (!next.IsCompleted)
                    {
                        WriteWarningIfDue();
                        await output.FlushAsync(cancellation);
                    }
                }

                if (!await next)
                {
                    break;
                }

                next = null;
                WriteWarningIfDue();
                if (getCurrentRow().IsGone && !format.HasTombstones)
                {
                    continue;
                }

                encoding.Reserve(getCurrentRow().Values);
                WritePart(json => format.WriteRow(json, stream, getCurrentRow()));
                count++;
            }

            if (count == pushLimit)
            {
                message = "Limit Reached";
            }

            WriteWarningIfDue(isLast: true);
            if (stream.FinalWarning is { } text && format.FinalMessage(text) is { } warning)
            {
                WritePart(warning);
            }
        }
        catch (Exception e) when (SqlRoutes.ToApiError(e) is { } error)
        {
            WritePart(json => format.WriteError(json, new ApiException(ApiException.ServerError, error.Message)));
        }

        if (stream.IsPushQuery && format.FinalMessage(message) is { } writeFinalMessage)
        {
            writeFinalMessage(writer);
            writer.Flush();
        }

        if (!isLineDelimited)
        {
            WriteUtf8(output, format.End);
        }

        warnings.WriteCount();
        await output.FlushAsync(cancellation);
    }

    private static void WriteUtf8(PipeWriter output, string text)
    {
        if (text.Length > 0)
        {
            output.Advance(Encoding.UTF8.GetBytes(text, output.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length))));
        }
    }
}
