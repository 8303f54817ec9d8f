using System.Text.Json.Serialization;

namespace Milena.Schemas;

/// <summary>What serializers, HTTP proxies and brokers ask a schema registry, wherever it runs. Safe for several threads.</summary>
/// <remarks>What an id means never changes, so that implementations answer for a known one from memory, and then at once.</remarks>
public interface ISchemaRegistry
{
    /// <param name="subject">One that has the schema; its context decides in which the id counts. Null for the default context.</param>
    /// <exception cref="RegistryException">There is no such schema, or the registry does not answer.</exception>
    ValueTask<RegisteredSchema> GetAsync(int id, string? subject = null, CancellationToken cancellation = default);

    /// <exception cref="RegistryException">There is no such schema, or the registry does not answer.</exception>
    ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default);

    /// <param name="version">Null for the newest.</param>
    /// <exception cref="RegistryException">There is no such version, or the registry does not answer.</exception>
    ValueTask<RegisteredSchema> GetVersionAsync(string subject, int? version = null, CancellationToken cancellation = default);

    /// <summary>Finds the version that a subject has of a schema.</summary>
    /// <exception cref="RegistryException">It has none, or the registry does not answer.</exception>
    ValueTask<RegisteredSchema> FindAsync(string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default);

    /// <summary>Makes a schema the newest version of a subject, unless the subject has it already.</summary>
    /// <exception cref="RegistryException">It is invalid or incompatible, or the registry does not answer.</exception>
    ValueTask<RegisteredSchema> RegisterAsync(string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default);

    /// <summary>Deletes the versions of a subject. Data that names them stays readable.</summary>
    /// <exception cref="RegistryException">There are none, others refer to one, or the registry does not answer.</exception>
    /// <exception cref="NotSupportedException">Nothing can be deleted this way.</exception>
    ValueTask DeleteSubjectAsync(string subject, CancellationToken cancellation = default) => throw new NotSupportedException($"{GetType().Name} deletes no schemas.");
}

/// <summary>A schema as it is given to a registry.</summary>
public sealed record SchemaDefinition(SchemaFormat Format, string Text, params IReadOnlyList<SchemaReference> References);

/// <summary>Names another registered schema that one refers to.</summary>
/// <param name="Name">As the schema's text says it: a type's full name, a URL, or an imported file.</param>
public sealed record SchemaReference([property: JsonRequired] string Name, [property: JsonRequired] string Subject, int Version);

/// <summary>A schema that a registry knows.</summary>
/// <param name="Subject">Null where it was asked for by its id alone, and so is <paramref name="Version"/>.</param>
/// <param name="Guid">Null where the registry does not tell.</param>
/// <param name="Schema">Read, with all that it refers to.</param>
public sealed record RegisteredSchema(int Id, Guid? Guid, string? Subject, int? Version, ParsedSchema Schema)
{
    /// <summary>What clients have to do with its data; null where that is nothing.</summary>
    public SchemaRules? Rules { get; init; }
}

/// <summary>A registry refused a request, or did not answer.</summary>
/// <param name="errorCode">In Confluent's numbers, such as 40403 for an unknown schema; 0 where no registry answered.</param>
public sealed class RegistryException(int errorCode, string message, Exception? inner = null) : Exception(message, inner)
{
    public int ErrorCode { get; } = errorCode;
}
