using System.Text.Json;

namespace Milena.RestProxy.V2;

/// <summary>
/// Reads the text of a request's fields. The parser accepts invalid UTF-8 and unpaired surrogates, which fail only
/// here.
/// </summary>
internal static class JsonFields
{
    /// <exception cref="RejectedException">The name is not valid Unicode.</exception>
    public static string ReadName(this JsonProperty field)
    {
        try
        {
            return field.Name;
        }
        catch (InvalidOperationException e)
        {
            throw V2Errors.Malformed("The name of a field is not valid Unicode.", e);
        }
    }

    /// <returns>The content of a string, or the JSON of any other value.</returns>
    /// <exception cref="RejectedException">The value is not valid Unicode.</exception>
    public static string ReadText(this JsonProperty field)
    {
        try
        {
            return field.Value.ValueKind == JsonValueKind.String ? field.Value.GetString()! : field.Value.GetRawText();
        }
        catch (InvalidOperationException e)
        {
            throw V2Errors.Malformed($"{field.ReadName()} is not valid Unicode.", e);
        }
    }
}
