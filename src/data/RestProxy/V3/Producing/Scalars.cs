using System.Text.Json;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Reads nullable JSON scalars. If a value has the wrong type, the error names the property.</summary>
internal static class Scalars
{
    /// <exception cref="RejectedException">The value is not a string.</exception>
    public static string? ReadText(ref Utf8JsonReader reader, string name) => reader.TokenType switch
    {
        JsonTokenType.Null => null,
        JsonTokenType.String => reader.GetString(),
        _ => throw V3Errors.BadRequest($"Bad Request: {name} is a string."),
    };

    /// <exception cref="RejectedException">The value is not a 32-bit integer.</exception>
    public static int? ReadNumber(ref Utf8JsonReader reader, string name) => reader.TokenType switch
    {
        JsonTokenType.Null => null,
        JsonTokenType.Number when reader.TryGetInt32(out var number) => number,
        _ => throw V3Errors.BadRequest($"Bad Request: {name} is a whole number."),
    };
}
