using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Milena.Sql.Server.Api;

/// <summary>Writes responses in ksqlDB's JSON.</summary>
internal static class ApiJson
{
    public const string MediaType = "application/vnd.ksql.v1+json";

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Serialize(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Options))
        {
            write(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }

    public static Task RespondAsync(HttpContext context, byte[] json, int status = StatusCodes.Status200OK)
    {
        var accept = context.Request.Headers.Accept.ToString();
        var response = context.Response;
        response.StatusCode = status;
        response.ContentLength = json.Length;
        var wantsPlainJson = accept.Contains("application/json", StringComparison.OrdinalIgnoreCase)
            && !accept.Contains(MediaType, StringComparison.OrdinalIgnoreCase);
        response.ContentType = wantsPlainJson ? "application/json" : MediaType;
        return response.Body.WriteAsync(json, context.RequestAborted).AsTask();
    }

    public static void WriteError(Utf8JsonWriter writer, ApiException error)
    {
        writer.WriteStartObject();
        writer.WriteString("@type", error.Statement is null ? "generic_error" : "statement_error");
        writer.WriteNumber("error_code", error.Code);
        writer.WriteString("message", error.Message);
        if (error.Statement is not null)
        {
            writer.WriteString("statementText", error.Statement);
            writer.WriteStartArray("entities");
            foreach (var entity in error.Entities)
            {
                writer.WriteRawValue(entity, skipInputValidation: true);
            }

            writer.WriteEndArray();
        }

        writer.WriteEndObject();
    }
}
