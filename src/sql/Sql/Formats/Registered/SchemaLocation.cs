using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>The options that a statement sets for the key schema or the value schema.</summary>
/// <param name="Id">The id of the registered schema to write with; null to derive the schema from the columns.</param>
/// <param name="Name">The name of the record or message; null for the default name.</param>
/// <param name="Nulls">
/// How Protobuf distinguishes null from 0 and the empty string: OPTIONAL, WRAPPER, or null for not at all.
/// </param>
internal sealed record SchemaSettings(int? Id = null, string? Name = null, string? Nulls = null)
{
    /// <summary>
    /// For keys: the newest version of the subject when the source was created. Null if that version was the schema
    /// derived from the columns, or is unknown.
    /// </summary>
    public int? Version { get; init; }

    /// <summary>The <see cref="Formats.Encodings"/> of columns, by path; null for none.</summary>
    public IReadOnlyDictionary<string, string>? Encodings { get; init; }

    /// <summary>
    /// The paths of the encodings that were guessed, and whose change no record would show; null for none.
    /// </summary>
    public IReadOnlyList<string>? UncheckedPaths { get; init; }

    /// <summary>
    /// For the keys of a captured table: their schema when it was created, as a <see cref="ConnectJsonSchema"/>.
    /// </summary>
    public string? ConnectSchema { get; init; }

    /// <summary>
    /// The settings that a query's results inherit from its source: only the message name, and only for Protobuf.
    /// </summary>
    public SchemaSettings InheritedBy(string format, string sourceFormat)
    {
        var inheritsName = format == "PROTOBUF" && sourceFormat == "PROTOBUF";
        return inheritsName ? new SchemaSettings(Name: Name) : new SchemaSettings();
    }
}

/// <summary>Where the schema of a topic's keys or values is kept.</summary>
/// <param name="Registry">Null if there is no schema registry.</param>
internal sealed record SchemaLocation(ISchemaRegistry? Registry, string Topic, bool IsKey, SchemaSettings Settings)
{
    public string Subject => $"{Topic}-{Part}";

    public string Part => IsKey ? "key" : "value";

    public SchemaLocation WithoutEncodings() => this with { Settings = Settings with { Encodings = null } };

    /// <exception cref="SqlException">There is no schema registry.</exception>
    public ISchemaRegistry RequireRegistry(string format) =>
        Registry ?? throw new SqlException($"The format {format} needs a schema registry, and there is none.");

    /// <param name="version">Null for the newest.</param>
    /// <returns>Null if the subject has no such version.</returns>
    public RegisteredSchema? FindVersion(int? version = null) =>
        FetchIfExists(() => Registry!.GetVersionAsync(Subject, version));

    /// <summary>Whether a schema is a version of the subject.</summary>
    public bool HasSchema(ParsedSchema schema) =>
        FetchIfExists(() => Registry!.FindAsync(Subject, new SchemaDefinition(schema.Format, schema.CanonicalText)))
            is not null;

    /// <summary>
    /// Blocks until the registry responds, because statements and serializers are synchronous. For known schemas it
    /// responds at once.
    /// </summary>
    public static T Wait<T>(ValueTask<T> result) =>
        result.IsCompleted ? result.Result : result.AsTask().GetAwaiter().GetResult();

    /// <summary>The registry's error codes are an HTTP status followed by two digits.</summary>
    public static bool IsNotFound(RegistryException error) => error.ErrorCode is >= 40400 and < 40500;

    private static RegisteredSchema? FetchIfExists(Func<ValueTask<RegisteredSchema>> find)
    {
        try
        {
            return Wait(find());
        }
        catch (RegistryException e) when (IsNotFound(e))
        {
            return null;
        }
    }
}
