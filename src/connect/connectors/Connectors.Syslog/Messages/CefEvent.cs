using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Syslog;

/// <summary>
/// An event in the Common Event Format of security devices: <c>CEF:0|vendor|product|version|id|name|severity|key=value
/// key=value</c>.
/// </summary>
internal sealed partial record CefEvent(
    int? Version, string Vendor, string Product, string ProductVersion, string ClassId, string Name, string Severity,
    IReadOnlyDictionary<object, object?> Extension)
{
    public const string Prefix = "CEF:";
    private const int HeaderFields = 7;

    /// <returns>Null if the text is not a CEF event.</returns>
    public static CefEvent? TryParse(string text)
    {
        if (!text.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        var fields = new List<string>(HeaderFields);
        var field = new StringBuilder();
        var position = Prefix.Length;
        for (; position < text.Length && fields.Count < HeaderFields; position++)
        {
            if (text[position] == '\\' && position + 1 < text.Length && text[position + 1] is '\\' or '|')
            {
                position++;
                field.Append(text[position]);
            }
            else if (text[position] == '|')
            {
                fields.Add(field.ToString());
                field.Clear();
            }
            else
            {
                field.Append(text[position]);
            }
        }

        if (fields.Count == HeaderFields - 1 && position == text.Length)
        {
            // The event has no extension, and omits the bar before it.
            fields.Add(field.ToString());
        }

        if (fields.Count < HeaderFields)
        {
            return null;
        }

        var hasVersion = int.TryParse(fields[0], NumberStyles.None, CultureInfo.InvariantCulture, out var version);
        return new CefEvent(
            Version: hasVersion ? version : null,
            Vendor: fields[1],
            Product: fields[2],
            ProductVersion: fields[3],
            ClassId: fields[4],
            Name: fields[5],
            Severity: fields[6],
            Extension: ReadExtension(text[position..]));
    }

    /// <summary>Reads the key-value pairs. A value may contain spaces, and ends where the next key begins.</summary>
    private static Dictionary<object, object?> ReadExtension(string text)
    {
        var values = new Dictionary<object, object?>();
        var keys = Key().Matches(text);
        for (var i = 0; i < keys.Count; i++)
        {
            var start = keys[i].Index + keys[i].Length;
            var end = i + 1 < keys.Count ? keys[i + 1].Index : text.Length;
            var value = text[start..end].TrimEnd(' ');
            values[keys[i].Groups["key"].Value] = Escape().Replace(value, Unescape);
        }

        return values;
    }

    private static string Unescape(Match escape) => escape.Value[1] switch
    {
        'n' => "\n",
        'r' => "\r",
        var other => other.ToString(),
    };

    /// <summary>Matches "key=" at the start of the extension or after a space.</summary>
    [GeneratedRegex(@"(?:^|(?<= ))(?<key>[A-Za-z0-9_.\[\]-]{1,1023})=")]
    private static partial Regex Key();

    [GeneratedRegex(@"\\[\\=|nr]")]
    private static partial Regex Escape();
}
