using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Salesforce;

/// <summary>Salesforce refuses a request.</summary>
/// <param name="code">Such as <c>INVALID_FIELD</c>; empty where there is none.</param>
internal sealed class SalesforceException(int status, string code, string message) : ConnectException(message)
{
    public int Status => status;

    public string Code => code;

    /// <summary>Whether the request may work later as it is.</summary>
    public bool IsPassing => status is 408 or 429 or >= 500 || code is "REQUEST_LIMIT_EXCEEDED" or "SERVER_UNAVAILABLE" or "UNABLE_TO_LOCK_ROW";

    /// <param name="body">A list of errors, an error of OAuth, or anything else.</param>
    public static SalesforceException From(int status, string? reason, string body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            var error = json.RootElement.ValueKind == JsonValueKind.Array && json.RootElement.GetArrayLength() > 0
                ? json.RootElement[0]
                : json.RootElement;
            var code = Find(error, "errorCode") ?? Find(error, "error");
            if (code is not null)
            {
                return new SalesforceException(
                    status, code, $"Salesforce answered {status} {code}: {Find(error, "message") ?? Find(error, "error_description")}");
            }
        }
        catch (JsonException)
        {
            // A proxy or a page in maintenance answers with HTML.
        }

        var text = string.Join(' ', body.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        return new SalesforceException(status, "", $"Salesforce answered {status} {reason}: {(text.Length > 200 ? $"{text[..200]}…" : text)}");
    }

    private static string? Find(JsonElement error, string name) =>
        error.ValueKind == JsonValueKind.Object && error.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;
}
