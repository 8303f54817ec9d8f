namespace Milena.Schemas;

/// <summary>
/// The names that Confluent's converter writes into JSON Schemas, so that Connect's schemas can be restored from them.
/// </summary>
internal static class JsonSchemaNames
{
    private const string Namespace = "io.confluent.connect.json";

    /// <summary>A struct with one field for each alternative, of which one has a value.</summary>
    public const string OneOf = $"{Namespace}.OneOf";

    /// <summary>
    /// The schema parameter that marks a string as an enum. Also the prefix of one parameter per value.
    /// </summary>
    public const string Enum = $"{Namespace}.Enum";

    public const string Type = "connect.type";
    public const string Version = "connect.version";
    public const string Parameters = "connect.parameters";

    /// <summary>The position of a field, because the members of a JSON object have no order.</summary>
    public const string Index = "connect.index";

    public const string Map = "map";
    public const string Bytes = "bytes";

    /// <summary>The members of the entry objects of a map with non-string keys, which is written as a list.</summary>
    public const string Key = "key";
    public const string Value = "value";
}
