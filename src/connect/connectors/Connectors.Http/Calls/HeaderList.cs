namespace Milena.Connectors.Http;

/// <summary>Parses a setting that lists HTTP headers: <c>Name: Value, Name2: Value2</c>.</summary>
internal static class HeaderList
{
    /// <summary>
    /// Parses the headers. A part without a colon belongs to the previous value, as in
    /// <c>Accept: text/html, application/json</c>.
    /// </summary>
    /// <exception cref="ConfigException">
    /// There is a value without a name. The message does not show it: it may be a secret.
    /// </exception>
    public static IReadOnlyList<KeyValuePair<string, string>> Parse(string setting, string text, char separator)
    {
        var headers = new List<KeyValuePair<string, string>>();
        foreach (var part in Template.Split(text, separator).Where(item => !string.IsNullOrWhiteSpace(item)))
        {
            var colon = part.IndexOf(':', StringComparison.Ordinal);
            var name = colon < 0 ? "" : part[..colon].Trim();
            if (name.Length > 0 && name.All(IsTokenCharacter))
            {
                headers.Add(new(name, part[(colon + 1)..].Trim()));
            }
            else if (headers.Count > 0)
            {
                headers[^1] = new(headers[^1].Key, $"{headers[^1].Value}{separator}{part}".Trim());
            }
            else
            {
                throw new ConfigException(
                    $"{setting} must have headers such as Accept: application/json, with '{separator}' between them.");
            }
        }

        return headers;
    }

    /// <summary>Replaces control characters with spaces, because a line break would start another header.</summary>
    public static string ReplaceControlCharacters(string value) =>
        new([.. value.Select(character => char.IsControl(character) ? ' ' : character)]);

    private static bool IsTokenCharacter(char character) =>
        char.IsAsciiLetterOrDigit(character) || "!#$%&'*+-.^_`|~".Contains(character, StringComparison.Ordinal);
}
