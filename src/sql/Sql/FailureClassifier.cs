using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Schemas;

namespace Milena.Sql;

/// <summary>
/// Distinguishes failures of the node from invalid records, values and statements. Input may be skipped only if the
/// input itself is invalid.
/// </summary>
internal static class FailureClassifier
{
    /// <summary>Whether the same work may succeed later, or on another node.</summary>
    public static bool IsTransient(Exception? error) =>
        Causes.IsOutOfMemory(error) || Causes.Any(error, IsTransientCause);

    /// <summary>
    /// Whether an unreadable record may still be valid, and so must not be skipped. This includes a record whose schema
    /// is registered but cannot be fetched.
    /// </summary>
    public static bool MayRecordBeValid(Exception error) =>
        IsTransient(error)
        || Causes.Any(error, static cause => cause is RegistryException registryError && !IsNotFound(registryError));

    private static bool IsTransientCause(Exception cause) => cause switch
    {
        MemoryLimitException or ClientException { IsRetriable: true } => true,
        RegistryException error => !IsNotFound(error) && !IsSchemaRejected(error),
        _ => false,
    };

    /// <summary>The registry's error codes are an HTTP status followed by two digits, such as 40401.</summary>
    private static bool IsNotFound(RegistryException error) => error.ErrorCode / 100 == 404;

    /// <summary>
    /// Whether the schema is incompatible (409) or invalid (422). A retry on another node would fail too.
    /// </summary>
    private static bool IsSchemaRejected(RegistryException error) =>
        error.ErrorCode == 409 || error.ErrorCode / 100 is 409 or 422;
}
