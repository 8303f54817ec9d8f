namespace Milena.WebConsole.Components.Pages.Schemas;

/// <summary>The registry's schema types and their display names.</summary>
internal static class SchemaKinds
{
    public static IReadOnlyList<string> All { get; } = ["AVRO", "JSON", "PROTOBUF"];

    public static string Describe(string type) =>
        type switch { "AVRO" => "Avro", "JSON" => "JSON Schema", "PROTOBUF" => "Protobuf", _ => type };
}
