namespace Milena.Schemas;

/// <summary>
/// The differences in how ksqlDB and Confluent's converters, with their settings, read and write the same schema.
/// </summary>
/// <param name="User">The name of the component that uses the types, for error messages.</param>
/// <param name="MaxDepth">
/// How deeply types may be nested. The limit exists because types are compared and written recursively.
/// </param>
internal sealed record TypeRules(string User, int MaxDepth)
{
    /// <summary>
    /// Whether the types are Connect's. If so, <c>connect.type</c> and <c>connect.name</c> determine a type, a union
    /// with one branch is a choice, and Protobuf lists and maps cannot hold null. Otherwise the types are SQL's: a
    /// repeated message <c>…Entry</c> is a map, and a Protobuf decimal states its precision.
    /// </summary>
    public bool IsConnect { get; init; }

    /// <summary>Whether messages, and the alternatives of unions, are named with their namespaces.</summary>
    public bool UsesFullNames { get; init; }

    /// <summary>Whether null in an optional field stays null, and does not stand for the field's default.</summary>
    public bool KeepsNulls { get; init; }

    /// <summary>Whether messages such as google.protobuf.StringValue stand for their values.</summary>
    public bool UnwrapsWrappers { get; init; } = true;

    /// <summary>Whether every field of a message is optional, and not only those that track presence.</summary>
    public bool AllFieldsOptional { get; init; } = true;
}
