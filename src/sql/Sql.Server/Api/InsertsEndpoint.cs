using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Milena.Http;
using Milena.Platform;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Api;

/// <summary>
/// Handles <c>POST /inserts-stream</c>. The first line of the body names the target, and each further line is a row.
/// Each row is acknowledged once it is written.
/// </summary>
internal static class InsertsEndpoint
{
    private const int MaxLineBytes = 16 << 20;

    /// <summary>The maximum number of rows in flight.</summary>
    private const int MaxRowsInFlight = 1000;

    /// <summary>
    /// The memory multiplier for a row in flight, which exists as raw bytes, as a JSON document and as a record.
    /// </summary>
    private const long CopiesOfRow = 3;

    public static async Task HandleAsync(HttpContext context, SqlNode node)
    {
        // The client may send any amount of data, at any speed.
        var memory = RequestMemory.Of(context);
        memory.AllowStreamedBody();
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        var lines = context.Request.BodyReader;
        var first = await ReadLineAsync(lines, memory, context.RequestAborted)
            ?? throw new ApiException(
                ApiException.BadRequest, "The first line must name the target, as in {\"target\":\"orders\"}.");
        var target = ParseTargetName(first);
        var sink = node.Engine.Catalog.Sources.GetValueOrDefault(target)
            ?? throw new ApiException(
                ApiException.BadStatement, $"There is no stream or table `{target}` to insert into.");
        var rights = context.Rights();
        rights.Require(Operation.Write, sink);
        var isArray = context.Request.Headers.Accept.ToString()
            .Contains("application/json", StringComparison.OrdinalIgnoreCase);
        context.Response.ContentType = isArray ? "application/json" : ResponseFormat.Lines.MediaType;
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        await context.Response.StartAsync(context.RequestAborted);

        using var inFlightMemory = memory.Budget.Open("The request");
        var rowsInFlight = Channel.CreateBounded<Task>(MaxRowsInFlight);
        var acknowledging = AcknowledgeRowsAsync(context, rowsInFlight, lines, isArray);
        try
        {
            while (await ReadLineAsync(lines, memory, context.RequestAborted) is { } line
                && await rowsInFlight.Writer.WaitToWriteAsync(context.RequestAborted))
            {
                var row =
                    await RowWriters.StartAsync(sink, () => InsertWithReservationAsync(line), context.RequestAborted);
                rowsInFlight.Writer.TryWrite(row);
                if (row.IsFaulted)
                {
                    // Stop here. Later rows would be written without being acknowledged, and then duplicated when the
                    // client retries from the failed row.
                    break;
                }

                if (inFlightMemory.IsBufferFull)
                {
                    await row.ConfigureAwait(ServiceThreads.SuppressThrowing);
                }
            }
        }
        catch (RejectedException e)
        {
            // The response has begun, so the error takes the place of the row's acknowledgement.
            if (await rowsInFlight.Writer.WaitToWriteAsync(context.RequestAborted))
            {
                rowsInFlight.Writer.TryWrite(Task.FromException(e));
            }
        }
        finally
        {
            rowsInFlight.Writer.TryComplete();
            await acknowledging;
        }

        async Task InsertWithReservationAsync(byte[] line)
        {
            inFlightMemory.Overdraw(line.Length * CopiesOfRow);
            try
            {
                await InsertRowAsync(node, sink, rights, line, context.RequestAborted);
            }
            finally
            {
                inFlightMemory.Shrink(line.Length * CopiesOfRow);
            }
        }
    }

    private static async Task InsertRowAsync(
        SqlNode node, Source sink, UserPermissions rights, byte[] line, CancellationToken cancellation)
    {
        rights.Reauthorize(Operation.Write, sink.Topic);
        await node.InsertAsync(ParseRecord(sink, line), cancellation);
    }

    private static InsertedRecord ParseRecord(Source sink, byte[] line)
    {
        using var budget = StatementBudget.Begin(CancellationToken.None);
        budget.Add(Allocations.EstimateJsonParsingBytes(line));
        JsonDocument row;
        try
        {
            row = JsonDocument.Parse(line);
        }
        catch (JsonException e)
        {
            throw new ApiException(ApiException.BadRequest, "A line of the request is not valid JSON.", e);
        }

        using (row)
        {
            if (row.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw new ApiException(
                    ApiException.BadRequest,
                    "Invalid JSON in inserts stream: a row is an object with a member for each column.");
            }

            var values = new Dictionary<string, JsonElement>();
            foreach (var member in row.RootElement.EnumerateObject())
            {
                if (!values.TryAdd(NormalizeName(member.Name), member.Value))
                {
                    throw new ApiException(
                        ApiException.BadRequest, $"The row has two values for column `{NormalizeName(member.Name)}`.");
                }
            }

            object? ReadColumnValue(Column column) =>
                values.TryGetValue(column.Name, out var value) ? ApiValues.Read(value, column) : null;
            return RowInsertion.CreateRecordFromColumns(sink, values.Keys, ReadColumnValue);
        }
    }

    /// <summary>Acknowledges the rows in order. The first row that fails ends the response.</summary>
    private static async Task AcknowledgeRowsAsync(
        HttpContext context, Channel<Task> rowsInFlight, PipeReader lines, bool isArray)
    {
        var output = context.Response.BodyWriter;
        if (isArray)
        {
            output.Write("["u8);
        }

        var number = 0L;
        var hasFailed = false;
        while (!hasFailed && await rowsInFlight.Reader.WaitToReadAsync(context.RequestAborted))
        {
            while (!hasFailed && rowsInFlight.Reader.TryRead(out var row))
            {
                if (!row.IsCompleted)
                {
                    await output.FlushAsync(context.RequestAborted);
                }

                ApiException? error = null;
                try
                {
                    await row;
                }
                catch (Exception e)
                {
                    // Stop accepting rows. Also cancel the pending read, which could otherwise hang if the client waits
                    // for the response to end before it sends more.
                    rowsInFlight.Writer.TryComplete();
                    lines.CancelPendingRead();
                    error = SqlRoutes.ToApiError(e);
                    hasFailed = true;
                    if (error is null)
                    {
                        throw;
                    }
                }

                if (isArray && number > 0)
                {
                    output.Write(","u8);
                }

                output.Write(ApiJson.Serialize(writer => WriteAcknowledgement(writer, number, error)));
                if (!isArray)
                {
                    output.Write("\n"u8);
                }

                number++;
            }
        }

        if (isArray)
        {
            output.Write("]"u8);
        }

        await output.FlushAsync(context.RequestAborted);
    }

    private static void WriteAcknowledgement(Utf8JsonWriter writer, long number, ApiException? error)
    {
        writer.WriteStartObject();
        writer.WriteString("status", error is null ? "ok" : "error");
        writer.WriteNumber("seq", number);
        if (error is not null)
        {
            writer.WriteNumber("error_code", error.Code);
            writer.WriteString("message", error.Message);
        }

        writer.WriteEndObject();
    }

    private static string ParseTargetName(byte[] line)
    {
        using var budget = StatementBudget.Begin(CancellationToken.None);
        budget.Add(Allocations.EstimateJsonParsingBytes(line));
        try
        {
            using var arguments = JsonDocument.Parse(line);
            if (!arguments.RootElement.TryGetProperty("target", out var target)
                || target.ValueKind != JsonValueKind.String)
            {
                throw new ApiException(ApiException.BadRequest, "No target in arguments");
            }

            return NormalizeName(target.GetString()!);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ApiException(ApiException.BadRequest, $"The first line is no JSON object: {e.Message}", e);
        }
    }

    /// <summary>As in statements, names are case-insensitive unless they are in backticks.</summary>
    private static string NormalizeName(string name)
    {
        var isQuoted = name is ['`', .., '`'] && name.Length > 2;
        return isQuoted ? name[1..^1] : name.ToUpperInvariant();
    }

    /// <returns>Null at the end of the body, and after a row has failed. Empty lines are skipped.</returns>
    private static async Task<byte[]?> ReadLineAsync(
        PipeReader input, RequestMemory memory, CancellationToken cancellation)
    {
        while (true)
        {
            var read = await input.ReadAsync(cancellation);
            if (read.IsCanceled)
            {
                input.AdvanceTo(read.Buffer.Start);
                return null;
            }

            var end = read.Buffer.PositionOf((byte)'\n');
            try
            {
                memory.ReserveForItem(read.Buffer.Slice(0, end ?? read.Buffer.End).Length);
            }
            catch (RejectedException)
            {
                input.AdvanceTo(read.Buffer.End);
                throw;
            }

            if (end is null && !read.IsCompleted)
            {
                if (read.Buffer.Length > MaxLineBytes)
                {
                    throw new ApiException(ApiException.BadRequest, $"A line has more than {MaxLineBytes} bytes.");
                }

                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                continue;
            }

            var line = read.Buffer.Slice(0, end ?? read.Buffer.End).ToArray();
            input.AdvanceTo(end is { } found ? read.Buffer.GetPosition(1, found) : read.Buffer.End);
            if (line.AsSpan().Trim(" \r\t"u8).Length > 0)
            {
                return line;
            }

            if (end is null)
            {
                return null;
            }
        }
    }
}
