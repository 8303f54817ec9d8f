namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Identifies a schema within a context by everything that gives it its own id: type, text, references, metadata and
/// rules.
/// </summary>
internal readonly record struct SchemaFingerprint(string Context, string Type, Guid Guid)
{
    public static SchemaFingerprint Of(SchemaVersion version) =>
        new(SubjectName.ContextOf(version.Subject), version.Type, SchemaGuid.Of(version));
}
