namespace Milena.Schemas.Serdes;

/// <summary>
/// The Avro schema of a record or enum, in place of the one that follows from its members. Values are written with this
/// schema, and its defaults fill what the data of other versions lacks. <c>Milena.Schemas.Build</c> puts it on the
/// types that it generates.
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
