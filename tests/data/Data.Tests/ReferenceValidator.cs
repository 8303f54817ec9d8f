namespace Milena.Data.Tests;

/// <summary>
/// Schemas of JsonSchema.Net. Each has a registry of its own: the shared one breaks when tests beside each other fill
/// it.
/// </summary>
internal static class ReferenceValidator
{
    public static Json.Schema.JsonSchema Of(string text) =>
        Json.Schema.JsonSchema.FromText(
            text, new Json.Schema.BuildOptions { SchemaRegistry = new Json.Schema.SchemaRegistry() });
}
