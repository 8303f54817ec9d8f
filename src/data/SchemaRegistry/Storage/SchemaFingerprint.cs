namespace Milena.SchemaRegistry.Storage;

/// <summary>Tells schemas of one context apart by all that gives them an id of their own: type, text, references, metadata and rules.</summary>
internal readonly record struct SchemaFingerprint(string Context, string Type, Guid Guid)
{
    public static SchemaFingerprint Of(SchemaVersion version) => new(SubjectName.ContextOf(version.Subject), version.Type, SchemaGuid.Of(version));
}
