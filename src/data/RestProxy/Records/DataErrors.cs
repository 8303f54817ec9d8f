using Microsoft.AspNetCore.Http;
using Milena.Schemas;

namespace Milena.RestProxy.Records;

/// <summary>Creates errors about keys, values and their schemas, with the codes of Confluent's REST proxy.</summary>
internal static class DataErrors
{
    private const int Forbidden = 40301;
    private const int RegistryDidNotRespond = 0;
    private const int RegistryInvalidSchema = 42201;

    private const int MaxHttpStatus = 999;

    public static RejectedException SchemaMissing(KeyOrValue part) => part switch
    {
        KeyOrValue.Key => new(42201, "The records have keys, so the request needs key_schema or key_schema_id."),
        _ => new(42202, "The records have values, so the request needs value_schema or value_schema_id."),
    };

    public static RejectedException InvalidSchema(KeyOrValue part, string reason, Exception? cause = null) =>
        new(42205, $"Invalid schema: the one of the {GetPartName(part)}: {reason}", cause);

    /// <summary>The JSON does not fit the format or the schema.</summary>
    public static RejectedException Malformed(KeyOrValue part, string reason, Exception? cause = null) =>
        new(StatusCodes.Status400BadRequest, $"Bad Request: the record's {GetPartName(part)}: {reason}", cause);

    /// <summary>The bytes of a record do not fit its format or schema.</summary>
    public static RejectedException Unreadable(KeyOrValue part, string reason, Exception? cause = null) =>
        new(40801, $"The record's {GetPartName(part)} cannot be read: {reason}", cause);

    /// <summary>The registry failed to look up or register a schema.</summary>
    public static RejectedException FromRegistryError(KeyOrValue part, RegistryException cause) =>
        cause.ErrorCode switch
        {
            // The request itself is not at fault.
            RegistryDidNotRespond => new(
                40801, $"Schema registration or lookup failed for the {GetPartName(part)}: {cause.Message}", cause),
            StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden or Forbidden =>
                new(Forbidden, cause.Message, cause),
            // The registry is busy or short of memory. A client would take status 422 for a bad record, and drop it.
            StatusCodes.Status429TooManyRequests or StatusCodes.Status503ServiceUnavailable =>
                new(cause.ErrorCode, cause.Message, cause),
            RegistryInvalidSchema => InvalidSchema(part, cause.Message, cause),
            _ => new(
                42207,
                $"Error serializing message. The schema registry refuses the schema of the {GetPartName(part)}: {cause.Message}",
                cause),
        };

    /// <summary>Whether the error is temporary: the registry failed, and the same data may be readable later.</summary>
    public static bool IsTransient(RejectedException error) =>
        error.InnerException is RegistryException cause && IsTransient(cause);

    /// <summary>Whether the error is temporary, so that the same request may succeed later.</summary>
    public static bool IsTransient(RegistryException error) => GetHttpStatus(error)
        is RegistryDidNotRespond or StatusCodes.Status408RequestTimeout or StatusCodes.Status429TooManyRequests
            or >= StatusCodes.Status500InternalServerError;

    /// <summary>An error code is an HTTP status, optionally followed by two digits, as in 40301.</summary>
    private static int GetHttpStatus(RegistryException error) =>
        error.ErrorCode > MaxHttpStatus ? error.ErrorCode / 100 : error.ErrorCode;

    private static string GetPartName(KeyOrValue part) => part == KeyOrValue.Key ? "key" : "value";
}
