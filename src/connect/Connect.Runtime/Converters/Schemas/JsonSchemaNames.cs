namespace Milena.Connect.Runtime;

/// <summary>What Confluent's converter writes into JSON Schemas, so that Connect's schemas come back from them.</summary>
internal static class JsonSchemaNames
{
    private const string Space = "io.confluent.connect.json";

    /// <summary>A struct with one field for each alternative, of which one has a value.</summary>
    public const string OneOf = $"{Space}.OneOf";

    /// <summary>A parameter of texts that have only some values. One for each value begins like it.</summary>
    public const string Enum = $"{Space}.Enum";

    public const string Type = "connect.type";
    public const string Version = "connect.version";
    public const string Parameters = "connect.parameters";

    /// <summary>The place of a field: members of JSON objects have no order.</summary>
    public const string Index = "connect.index";

    public const string Map = "map";
    public const string Bytes = "bytes";

    /// <summary>The members of the objects in a list that stands for a map whose keys are no texts.</summary>
    public const string Key = "key";
    public const string Value = "value";
}
