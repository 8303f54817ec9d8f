using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Platform.Text;

namespace Milena.Operations.Connectors;

/// <summary>A connector's configuration as people copy it from a file, a web page or a curl command.</summary>
/// <param name="InitialState">The member <c>initial_state</c>; null if there is none.</param>
public sealed partial record PastedConnector(IReadOnlyDictionary<string, string?> Settings, string? InitialState)
{
    private static readonly JsonReaderOptions Lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    /// <summary>Reads the settings alone, or an object with <c>name</c> and <c>config</c>.</summary>
    /// <exception cref="FormatException">
    /// The text has no configuration. For a syntax error, the message names the line and column.
    /// </exception>
    public static PastedConnector Parse(string text)
    {
        var root = ReadObject(text);
        var isWrapped = root.TryGetProperty("config", out var config) && config.ValueKind == JsonValueKind.Object;
        var settings = new Dictionary<string, string?>();
        try
        {
            var settingsObject = isWrapped ? config : root;
            var topLevelNames = root.EnumerateObject().Where(member => member.NameEquals("name"));
            foreach (var member in settingsObject.EnumerateObject().Concat(topLevelNames))
            {
                var value = ToSettingValue(member.Value);
                if (!settings.TryAdd(member.Name, value) && settings[member.Name] != value)
                {
                    throw new FormatException($"\"{member.Name}\" is given twice, with different values. Remove one.");
                }
            }

            if (string.IsNullOrWhiteSpace(settings.GetValueOrDefault("connector.class")))
            {
                throw new FormatException("The configuration has no \"connector.class\", which names the plug-in.");
            }

            var initialState = isWrapped && root.TryGetProperty("initial_state", out var state)
                ? ToSettingValue(state)
                : null;
            return new PastedConnector(settings, initialState);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException(@"A \u escape is only half of a character.", e);
        }
    }

    private static JsonElement ReadObject(string text)
    {
        // Undo the typographic quotes and spaces of word processors and web pages. Replacing them one for one keeps
        // the column numbers in errors correct.
        if (!text.Contains('"'))
        {
            text = text.Replace('“', '"').Replace('”', '"');
        }

        if (ObjectStart().Match(text) is not { Success: true, Index: var start })
        {
            throw new FormatException("The text has no JSON object. A configuration begins with {.");
        }

        var json = text[start..];
        var isShellQuoted = text.AsSpan(0, start).TrimEnd().EndsWith('\'');
        if (isShellQuoted)
        {
            json = json.Replace(@"'\''", "'", StringComparison.Ordinal);
        }

        json = StringOrOddSpace().Replace(json, match => match.Length == 1 ? " " : match.Value);
        var bytes = Encoding.UTF8.GetBytes(json);
        var reader = new Utf8JsonReader(bytes, Lenient);
        try
        {
            var root = JsonElement.ParseValue(ref reader);
            var end = (int)reader.BytesConsumed;
            if (MoreJson().IsMatch(Encoding.UTF8.GetString(bytes.AsSpan(end))))
            {
                throw CreateSyntaxError(
                    end - 1,
                    "The configuration ends here, but more JSON follows. Check the braces, and paste one connector at a time.");
            }

            return root;
        }
        catch (JsonException e)
        {
            var lineStart = json.Split('\n')
                .Take((int)(e.LineNumber ?? 0))
                .Sum(line => Encoding.UTF8.GetByteCount(line) + 1);
            var position = Math.Min(bytes.Length, lineStart + (int)(e.BytePositionInLine ?? 0));
            throw CreateSyntaxError(position, DescribeJsonError(e, isAtEnd: position == bytes.Length));
        }

        FormatException CreateSyntaxError(int position, string reason)
        {
            var place = TextPlace.Of(text[..start] + json, start + Encoding.UTF8.GetCharCount(bytes, 0, position));
            return new FormatException($"Line {place.Line}, column {place.Column}: {reason}");
        }
    }

    private static string DescribeJsonError(JsonException error, bool isAtEnd)
    {
        // Replace this parser message, because it quotes the rest of the input, which may contain secrets.
        if (error.Message.Contains("invalid JSON literal", StringComparison.Ordinal))
        {
            return "Text needs double quotes.";
        }

        if (isAtEnd)
        {
            return "The text ends too early. A closing quote or brace is missing.";
        }

        if (error.Message.Contains("after a value", StringComparison.Ordinal))
        {
            return "A comma is missing, or a quote within text lacks its backslash.";
        }

        return TextPlace.ReasonOf(error);
    }

    /// <summary>
    /// Converts a JSON value to a setting string. Lists become comma-separated; objects, such as schemas, stay JSON.
    /// </summary>
    private static string? ToSettingValue(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Array
            when value.EnumerateArray().All(item => item.ValueKind is JsonValueKind.String or JsonValueKind.Number) =>
            string.Join(',', value.EnumerateArray().Select(ToSettingValue)),
        _ => value.GetRawText(),
    };

    /// <summary>Matches an opening brace that is not part of a shell variable or a URL placeholder.</summary>
    [GeneratedRegex(@"(?<![$/{])\{(?!\{)")]
    private static partial Regex ObjectStart();

    /// <summary>
    /// Matches a JSON string (to keep it), or a non-breaking space, zero-width space or byte order mark.
    /// </summary>
    [GeneratedRegex("""("([^"\\\n]|\\.)*")|[\u00a0\u200b\ufeff]""", RegexOptions.NonBacktracking)]
    private static partial Regex StringOrOddSpace();

    [GeneratedRegex("""^[\s,]*["{}]""")]
    private static partial Regex MoreJson();
}
