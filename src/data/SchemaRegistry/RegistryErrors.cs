using Milena.Client;
using Milena.Http;
using Milena.Model;

namespace Milena.SchemaRegistry;

/// <summary>The errors of the API, with Confluent's numbers, which clients compare.</summary>
internal static class RegistryErrors
{
    public const int InvalidSchemaCode = 42201;

    public static RejectedException SubjectNotFound(string subject) =>
        new(40401, $"No schema is registered under the subject '{subject}'.");

    public static RejectedException VersionNotFound(int version) =>
        new(40402, $"The subject has no version {version}. Its /versions lists them, with deleted=true also the soft deleted ones.");

    public static RejectedException SchemaNotInSubject(string subject) =>
        new(40403, $"No version of the subject '{subject}' has this schema. Register it first.");

    public static RejectedException SchemaNotFound(int id) =>
        new(40403, $"No schema has the id {id} in this registry.");

    /// <param name="guid">As the client wrote it.</param>
    public static RejectedException SchemaNotFound(string guid) =>
        new(40403, $"No schema has the GUID {guid} in this registry.");

    public static RejectedException SchemaNotFound(Guid guid) => SchemaNotFound(guid.ToString());

    public static RejectedException SubjectSoftDeleted(string subject) =>
        new(40404, $"Subject '{subject}' is soft deleted already. To remove it for good, add permanent=true.");

    public static RejectedException SubjectNotSoftDeleted(string subject) =>
        new(40405, $"Subject '{subject}' is still live. Delete it without permanent=true first.");

    public static RejectedException VersionSoftDeleted(string subject, int version) =>
        new(40406, $"Version {version} of '{subject}' is soft deleted already. To remove it for good, add permanent=true.");

    public static RejectedException VersionNotSoftDeleted(string subject, int version) =>
        new(40407, $"Version {version} of '{subject}' is still live. Delete it without permanent=true first.");

    public static RejectedException NoSubjectConfig(string subject) =>
        new(40408, $"Subject '{subject}' has no compatibility level of its own. Add defaultToGlobal=true for the one that applies.");

    public static RejectedException NoSubjectMode(string subject) => new(40409,
        $"Subject '{subject}' has no mode of its own. Add defaultToGlobal=true for the one that applies.");

    /// <param name="problems">One sentence per incompatibility, including its location in the schema.</param>
    public static RejectedException Incompatible(string subject, IEnumerable<string> problems) =>
        new(
            40901,
            $"The subject \"{subject}\" refuses the schema as incompatible with its versions, details: [{string.Join(", ", problems)}]");

    public static RejectedException InvalidSchema(string reason, Exception? cause = null) =>
        new(InvalidSchemaCode, reason, cause);

    public static RejectedException InvalidVersion(string version) =>
        new(42202, $"'{version}' is no version. Give a number from 1 to {int.MaxValue}, or \"latest\".");

    public static RejectedException InvalidCompatibility(string level) => new(
        42203,
        $"'{level}' is no compatibility level. Give NONE, or BACKWARD, FORWARD or FULL, each with or without _TRANSITIVE.");

    public static RejectedException InvalidPolicy(string policy) =>
        new(42203, $"'{policy}' is no compatibility policy. Give STRICT or LENIENT.");

    public static RejectedException InvalidMode(string reason) => new(42204, reason);

    public static RejectedException UnknownMode(string? mode)
    {
        var problem = mode is null ? "The field 'mode' is missing" : $"'{mode}' is no mode";
        return InvalidMode($"{problem}. Give IMPORT, FORWARD, READONLY, READONLY_OVERRIDE or READWRITE.");
    }

    public static RejectedException NotPermitted(string reason) => new(42205, reason);

    public static RejectedException ReferenceExists(string subject, int version) =>
        new(42206, $"Other schemas refer to version {version} of '{subject}'. Delete them first: its /referencedby lists them.");

    public static RejectedException InvalidSubject(string subject) =>
        new(42208, $"'{subject}' cannot be the name of a subject.");

    /// <param name="maxBytes">The size limit of a record, which holds the schema as JSON.</param>
    public static RejectedException SchemaTooLarge(int maxBytes, Exception cause) =>
        new(
            42209,
            $"The schema is too large: with its references, metadata and rules it may have {maxBytes} bytes",
            cause);

    public static RejectedException StoreFailed(Exception cause) =>
        new(50001, $"The registry's topic cannot be used: {cause.Message}", cause);

    public static RejectedException TimedOut(Exception cause) =>
        new(50002, $"The operation timed out: {cause.Message}", cause);

    public static RejectedException SourceUnavailable(string reason) =>
        new(50003, $"The schema is not here, and the registry of a mirror's source, which may have it, cannot be asked. {reason}");

    public static RejectedException KeySourceUnavailable(string reason) =>
        new(50003, $"The key is not here, and a mirror's source, which may have it, cannot be asked. {reason}");

    public static RejectedException InvalidRules(string reason) => new(42210, reason);

    public static RejectedException ContextNotEmpty(string context) =>
        new(42211, $"The context '{context}' still has subjects. Delete them first.");

    public static RejectedException Malformed(string reason, Exception? cause = null) =>
        new(400, $"The request cannot be read: {reason}", cause);

    public static RejectedException Unsupported(string what) => new(501, $"This registry does not serve {what}.");

    /// <summary>
    /// The API error for an exception; null if it comes neither from the request nor from the cluster.
    /// </summary>
    public static RejectedException? FromException(Exception failure) => failure switch
    {
        RejectedException rejected => rejected,
        ClientException { Code: ErrorCode.RequestTimedOut } or TimeoutException => TimedOut(failure),
        ClientException => StoreFailed(failure),
        _ => null,
    };
}
