using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Schemas;

namespace Milena.Sql;

/// <summary>
/// Distinguishes a node's own problem from a bad record, value or statement. Only something that is bad itself may be
/// skipped.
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

    /// <summary>A schema is incompatible or invalid. Every node gets this result.</summary>
    private static bool IsSchemaRejected(RegistryException error) =>
        error.ErrorCode == 409 || error.ErrorCode / 100 is 409 or 422;
}
