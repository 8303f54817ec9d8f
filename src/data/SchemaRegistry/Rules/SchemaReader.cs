using System.Runtime.CompilerServices;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Parses schemas together with their references, and caches the result for registered schemas.</summary>
internal sealed class SchemaReader
{
    public const string Resolved = "resolved";

    private const int MaxReferenceDepth = 100;

    private readonly ConditionalWeakTable<SchemaVersion, ParsedSchema> _parsed = [];

    /// <exception cref="Http.RejectedException">
    /// The text is not a valid schema of its type, or a reference cannot be resolved.
    /// </exception>
    public static ParsedSchema Parse(
        RegistryState state,
        string subject,
        string? type,
        string text,
        IReadOnlyList<SchemaReference>? references,
        bool isRegistered = false)
    {
        var format = SchemaTypes.Find(type)
            ?? throw RegistryErrors.InvalidSchema(
                $"'{type}' is no schemaType. Give one of {string.Join(", ", SchemaTypes.All)}.");
        try
        {
            // Registered schemas skip the memory reservation, which can fail: brokers need them to validate records.
            using var reservation = isRegistered ? null : Http.RequestMemory.ReserveForSchema(text);
            return ParsedSchema.Parse(
                format, text, ResolveReferences(state, subject, references, [], depth: 0), isRegistered);
        }
        catch (InvalidSchemaException e)
        {
            throw RegistryErrors.InvalidSchema(
                $"The text is no valid {type ?? SchemaTypes.Avro} schema: {e.Message}", e);
        }
        catch (NotSupportedException e)
        {
            throw RegistryErrors.InvalidSchema(
                $"This {type ?? SchemaTypes.Avro} schema is not supported: {e.Message}", e);
        }
    }

    /// <exception cref="Http.RejectedException">
    /// A reference points to a deleted version. Only schemas that are already registered may do that.
    /// </exception>
    public static void RequireLiveReferences(
        RegistryState state, string subject, IReadOnlyList<SchemaReference>? references)
    {
        if (references?.FirstOrDefault(reference => GetReferencedVersion(state, subject, reference).Deleted)
            is { } deleted)
        {
            throw CreateMissingReferenceError(deleted);
        }
    }

    public ParsedSchema Read(RegistryState state, SchemaVersion version) =>
        _parsed.GetValue(version, schemaVersion =>
            Parse(
                state,
                schemaVersion.Subject,
                schemaVersion.SchemaType,
                schemaVersion.Schema,
                schemaVersion.References,
                isRegistered: true));

    /// <returns>Null where a version cannot be read, such as one whose references are gone.</returns>
    public ParsedSchema? TryRead(RegistryState state, SchemaVersion version)
    {
        try
        {
            return Read(state, version);
        }
        catch (Http.RejectedException)
        {
            return null;
        }
    }

    /// <summary>
    /// The version with its text in another form: <c>resolved</c> inlines the references of an Avro schema,
    /// <c>serialized</c> gives a Protobuf descriptor.
    /// </summary>
    /// <param name="format">Null or any other value for the text as it is.</param>
    public SchemaVersion ReadAs(RegistryState state, SchemaVersion version, string? format)
    {
        if (format is not (Resolved or "serialized"))
        {
            return version;
        }

        return version with { Schema = Read(state, version).TextAs(format), RegisteredText = version.Schema };
    }

    private static List<ReferencedSchema> ResolveReferences(
        RegistryState state,
        string subject,
        IReadOnlyList<SchemaReference>? references,
        Dictionary<SubjectVersion, List<ReferencedSchema>> cache,
        int depth)
    {
        if (depth > MaxReferenceDepth)
        {
            throw RegistryErrors.InvalidSchema($"References go deeper than {MaxReferenceDepth} schemas.");
        }

        var resolved = new List<ReferencedSchema>();
        foreach (var reference in references ?? [])
        {
            if (reference is null)
            {
                throw RegistryErrors.Malformed("a reference is null");
            }

            var target = GetReferencedVersion(state, subject, reference);
            if (!cache.TryGetValue(target.Key, out var targetReferences))
            {
                // Resolve each schema once, because the number of paths to it may double with each level.
                targetReferences = ResolveReferences(state, target.Subject, target.References, cache, depth + 1);
                cache[target.Key] = targetReferences;
            }

            resolved.Add(new ReferencedSchema(reference.Name, target.Schema, targetReferences));
        }

        return resolved;
    }

    /// <summary>Also finds soft-deleted versions, because schemas that reference them must stay readable.</summary>
    private static SchemaVersion GetReferencedVersion(RegistryState state, string subject, SchemaReference reference)
    {
        var name = SubjectName.ResolveRelativeTo(subject, reference.Subject);
        var found = reference.Version switch
        {
            VersionNumber.Latest => state.LiveVersionsOf(name).LastOrDefault(),
            _ => state.VersionsOf(name).GetValueOrDefault(reference.Version),
        };
        return found ?? throw CreateMissingReferenceError(reference);
    }

    private static Http.RejectedException CreateMissingReferenceError(SchemaReference reference) =>
        RegistryErrors.InvalidSchema(
            $"It refers to version {reference.Version} of \"{reference.Subject}\", which is not registered. Register that first");
}
