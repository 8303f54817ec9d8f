using System.Text.RegularExpressions;
using Milena.Platform.Text;
using Milena.Wire;

namespace Milena.Host.Commands.Secure;

/// <summary>A properties file whose values can be replaced. Its comments and other lines stay as they are.</summary>
internal sealed class PropertiesText
{
    /// <exception cref="FormatException">An escape is not valid.</exception>
    public PropertiesText(string text)
    {
        Text = text;
        var values = new Dictionary<string, string>();
        foreach (var (key, value) in JavaProperties.Parse(text))
        {
            values[key] = value.Trim();
        }

        Values = values;
    }

    public string Text { get; }

    public IReadOnlyDictionary<string, string> Values { get; }

    /// <exception cref="FormatException">The file is not in Unicode, or an escape is not valid.</exception>
    public static PropertiesText Decode(byte[] bytes) => new(TextFile.Decode(bytes));

    /// <summary>Replaces the value of a key, or adds the key at the end.</summary>
    public PropertiesText With(string key, string value)
    {
        var line = $"{key}={value.Replace("\\", "\\\\", StringComparison.Ordinal)}";
        if (!Values.ContainsKey(key))
        {
            return new PropertiesText($"{Text}\n{line}\n");
        }

        // A line that ends in a backslash continues on the next.
        var entry = $@"^[ \t]*{Regex.Escape(key)}[ \t=:](?:[^\r\n]*\\\r?\n)*[^\r\n]*";
        return new PropertiesText(Regex.Replace(Text, entry, _ => line, RegexOptions.Multiline));
    }
}
