using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.Http;

internal sealed record ErrorBody(
    [property: JsonPropertyName("error_code")] int ErrorCode, [property: JsonPropertyName("message")] string Message);

[JsonSerializable(typeof(ErrorBody))]
internal sealed partial class HttpJson : JsonSerializerContext
{
    /// <summary>
    /// Does not escape quotes and non-ASCII letters for HTML. That is safe, because no response is embedded in a web
    /// page.
    /// </summary>
    public static HttpJson Relaxed { get; } =
        new(new JsonSerializerOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
}
