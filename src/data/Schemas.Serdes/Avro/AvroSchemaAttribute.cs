namespace Milena.Schemas.Serdes;

/// <summary>
/// Specifies the Avro schema of a record or enum, instead of deriving it from the type's members. Values are written
/// with this schema, and its defaults are used for fields that are missing in data of other versions.
/// <c>Milena.Schemas.Build</c> adds this attribute to the types that it generates.
/// </summary>
/// <param name="text">
/// The schema's JSON, with all types that it uses. An invalid one is an <see cref="InvalidSchemaException"/> at first
/// use.
/// </param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum, Inherited = false)]
public sealed class AvroSchemaAttribute(string text) : Attribute
{
    /// <summary>The schema's JSON.</summary>
    public string Text { get; } = text;
}
