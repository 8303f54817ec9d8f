namespace Milena.Schemas;

/// <summary>The points in which ksqlDB and Confluent's converters, or their settings, read and write the same schema differently.</summary>
/// <param name="User">Who has the types, as errors name it.</param>
/// <param name="MaxDepth">How deep types may be nested. Their users compare and write them recursively.</param>
internal sealed record TypeRules(string User, int MaxDepth)
{
    /// <summary>
    /// Whether types are Connect's. Then <c>connect.type</c> and <c>connect.name</c> decide about a type, a union with one branch is a choice, and
    /// Protobuf's lists and maps cannot hold null. Otherwise they are SQL's: a repeated message <c>…Entry</c> is a map, and a decimal in Protobuf
    /// states its precision.
    /// </summary>
    public bool IsConnect { get; init; }

    /// <summary>Whether messages, and the alternatives of unions, are named with their namespaces.</summary>
    public bool UsesFullNames { get; init; }

    /// <summary>Whether messages such as google.protobuf.StringValue stand for their values.</summary>
    public bool UnwrapsWrappers { get; init; } = true;

    /// <summary>Whether every field of a message is optional, and not only those that track presence.</summary>
    public bool AllFieldsOptional { get; init; } = true;
}
