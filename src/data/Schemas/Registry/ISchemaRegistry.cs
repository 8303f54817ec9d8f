using System.Text.Json.Serialization;

namespace Milena.Schemas;

/// <summary>
/// The operations that serializers, HTTP proxies and brokers need from a schema registry, local or remote. Thread-safe.
/// </summary>
/// <remarks>
/// The schema of an id never changes. So implementations cache it, and a call for a known id completes synchronously.
/// </remarks>
public interface ISchemaRegistry
{
    /// <summary>Gets a schema by its id.</summary>
    /// <param name="subject">
    /// A subject that has the schema. The id is looked up in that subject's context. Null for the default context.
    /// </param>
    /// <exception cref="RegistryException">There is no such schema, or the registry does not respond.</exception>
    ValueTask<RegisteredSchema> GetAsync(int id, string? subject = null, CancellationToken cancellation = default);

    /// <summary>Gets a schema by its GUID.</summary>
    /// <exception cref="RegistryException">There is no such schema, or the registry does not respond.</exception>
    ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default);

    /// <summary>Gets one version of a subject's schema.</summary>
    /// <param name="version">Null for the newest.</param>
    /// <exception cref="RegistryException">There is no such version, or the registry does not respond.</exception>
    ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default);

    /// <summary>Gets the newest version of a subject whose metadata has all these properties.</summary>
    /// <exception cref="RegistryException">There is no such version, or the registry does not respond.</exception>
    /// <exception cref="NotSupportedException">This implementation does not search by metadata.</exception>
    ValueTask<RegisteredSchema> GetLatestWithMetadataAsync(
        string subject, IReadOnlyDictionary<string, string> properties, CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} finds no versions by their metadata.");

    /// <summary>Finds the version under which a subject has this schema.</summary>
    /// <exception cref="RegistryException">
    /// The subject does not have the schema, or the registry does not respond.
    /// </exception>
    ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default);

    /// <summary>Makes a schema the newest version of a subject, unless the subject has it already.</summary>
    /// <exception cref="RegistryException">
    /// The schema is invalid or incompatible, or the registry does not respond.
    /// </exception>
    ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default);

    /// <summary>Deletes the versions of a subject. Data that was written with them stays readable.</summary>
    /// <exception cref="RegistryException">
    /// The subject has no versions, another schema refers to one of them, or the registry does not respond.
    /// </exception>
    /// <exception cref="NotSupportedException">This implementation cannot delete subjects.</exception>
    ValueTask DeleteSubjectAsync(string subject, CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} deletes no schemas.");
}

/// <summary>A schema as it is given to a registry.</summary>
public sealed record SchemaDefinition(
    SchemaFormat Format, string Text, params IReadOnlyList<SchemaReference> References);

/// <summary>A reference from a schema to another registered schema.</summary>
/// <param name="Name">The name that the referring schema uses: a type's full name, a URL, or an imported file.</param>
public sealed record SchemaReference(
    [property: JsonRequired] string Name, [property: JsonRequired] string Subject, int Version);

/// <summary>A schema that a registry knows.</summary>
/// <param name="Subject">
/// Null if the schema was looked up by its id alone. <paramref name="Version"/> is then null too.
/// </param>
/// <param name="Guid">Null if the registry does not report a GUID.</param>
/// <param name="Schema">The parsed schema, with its references resolved.</param>
public sealed record RegisteredSchema(int Id, Guid? Guid, string? Subject, int? Version, ParsedSchema Schema)
{
    /// <summary>The rules that clients must run on data of this schema; null if there are none.</summary>
    public SchemaRules? Rules { get; init; }

    /// <summary>
    /// The tags and properties of the schema's metadata, also if it has no rules; null if it has no metadata.
    /// </summary>
    internal SchemaRules? Metadata { get; init; }
}

/// <summary>A registry refused a request, or did not respond.</summary>
/// <param name="errorCode">
/// Confluent's error code, such as 40403 for an unknown schema; 0 if no registry responded.
/// </param>
public sealed class RegistryException(int errorCode, string message, Exception? inner = null)
    : Exception(message, inner)
{
    /// <summary>Confluent's error code, such as 40403 for an unknown schema; 0 if no registry responded.</summary>
    public int ErrorCode { get; } = errorCode;
}
