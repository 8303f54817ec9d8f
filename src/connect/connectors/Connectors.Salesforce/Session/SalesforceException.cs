using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Thrown when Salesforce rejects a request.</summary>
/// <param name="code">The error code, such as <c>INVALID_FIELD</c>. Empty if the response has none.</param>
internal sealed class SalesforceException(int status, string code, string message, TimeSpan retryAfter = default)
    : ConnectException(message)
{
    private const int MaxQuotedLength = 200;

    public int Status => status;

    public string Code => code;

    /// <summary>Whether retrying the same request later may succeed.</summary>
    public bool IsTransient => HttpRetry.IsTemporary(status)
        || code is "REQUEST_LIMIT_EXCEEDED" or "SERVER_UNAVAILABLE" or "UNABLE_TO_LOCK_ROW" or "STORAGE_LIMIT_EXCEEDED"
            or "INSERT_UPDATE_DELETE_NOT_ALLOWED_DURING_MAINTENANCE";

    /// <summary>Whether the values of a record are known to be the cause.</summary>
    public bool IsDataError => code
        is "REQUIRED_FIELD_MISSING" or "STRING_TOO_LONG" or "NUMBER_OUTSIDE_VALID_RANGE" or "INVALID_EMAIL_ADDRESS"
            or "INVALID_CURRENCY_ISO"
        or "INVALID_OR_NULL_FOR_RESTRICTED_PICKLIST" or "INVALID_TYPE_ON_FIELD_IN_RECORD" or "JSON_PARSER_ERROR"
        or "MISSING_ARGUMENT"
        or "FIELD_CUSTOM_VALIDATION_EXCEPTION" or "FIELD_FILTER_VALIDATION_EXCEPTION" or "FIELD_INTEGRITY_EXCEPTION"
        or "DUPLICATE_VALUE" or "DUPLICATE_EXTERNAL_ID" or "DUPLICATES_DETECTED" or "DUPLICATE_USERNAME"
        or "CIRCULAR_DEPENDENCY"
        or "MALFORMED_ID" or "INVALID_ID_FIELD" or "INVALID_CROSS_REFERENCE_KEY" or "INACTIVE_OWNER_OR_USER"
        or "ENTITY_IS_DELETED" or "CANNOT_UPDATE_CONVERTED_LEAD" or "DELETE_FAILED";

    public RetriableException ToRetriable(string prefix = "") =>
        new($"{prefix}{Message}", this) { RetryAfter = retryAfter };

    /// <param name="body">A list of errors, an error of OAuth, or anything else.</param>
    public static SalesforceException From(HttpResponseMessage response, string body)
    {
        var status = (int)response.StatusCode;
        var retryAfter = HttpRetry.RetryAfterOf(response);
        try
        {
            using var json = JsonDocument.Parse(body);
            var root = json.RootElement;
            var isErrorList = root.ValueKind == JsonValueKind.Array && root.GetArrayLength() > 0;
            var error = isErrorList ? root[0] : root;
            var code = FindString(error, "errorCode") ?? FindString(error, "error");
            if (code is not null)
            {
                var detail = FindString(error, "message") ?? FindString(error, "error_description");
                return new SalesforceException(
                    status, code, $"Salesforce responded with {status} {code}: {detail}", retryAfter);
            }
        }
        catch (JsonException)
        {
            // A proxy or a page in maintenance responds with HTML.
        }

        var text = string.Join(' ', body.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        if (text.Length > MaxQuotedLength)
        {
            text = $"{text[..MaxQuotedLength]}…";
        }

        return new SalesforceException(
            status, code: "", $"Salesforce responded with {status} {response.ReasonPhrase}: {text}", retryAfter);
    }

    private static string? FindString(JsonElement error, string name)
    {
        if (error.ValueKind != JsonValueKind.Object || !error.TryGetProperty(name, out var value))
        {
            return null;
        }

        return value.ValueKind == JsonValueKind.String ? value.GetString() : null;
    }
}
