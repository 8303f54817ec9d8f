namespace Milena.Data.Tests;

/// <summary>
/// Creates JsonSchema.Net validators. Each gets its own schema registry, because the shared one breaks when parallel
/// tests add to it.
/// </summary>
internal static class ReferenceValidator
{
    public static Json.Schema.JsonSchema Of(string text) =>
        Json.Schema.JsonSchema.FromText(
            text, new Json.Schema.BuildOptions { SchemaRegistry = new Json.Schema.SchemaRegistry() });
}
