using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Syslog;

/// <summary>
/// An event in the Common Event Format of security devices: <c>CEF:0|vendor|product|version|id|name|severity|key=value key=value</c>.
/// </summary>
internal sealed partial record CefEvent(
    int? Version, string Vendor, string Product, string ProductVersion, string ClassId, string Name, string Severity,
    IReadOnlyDictionary<object, object?> Extension)
{
    public const string Begin = "CEF:";
    private const int HeaderFields = 7;

    /// <returns>Null if the text is not a CEF event.</returns>
    public static CefEvent? TryParse(string text)
    {
        if (!text.StartsWith(Begin, StringComparison.Ordinal))
        {
            return null;
        }

        var fields = new List<string>(HeaderFields);
        var field = new StringBuilder();
        var at = Begin.Length;
        for (; at < text.Length && fields.Count < HeaderFields; at++)
        {
            if (text[at] == '\\' && at + 1 < text.Length && text[at + 1] is '\\' or '|')
            {
                field.Append(text[++at]);
            }
            else if (text[at] == '|')
            {
                fields.Add(field.ToString());
                field.Clear();
            }
            else
            {
                field.Append(text[at]);
            }
        }

        if (fields.Count == HeaderFields - 1 && at == text.Length)
        {
            // The event has no extension, and omits the bar before it.
            fields.Add(field.ToString());
        }

        return fields.Count < HeaderFields ? null
            : new CefEvent(
                int.TryParse(fields[0], NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : null, fields[1], fields[2],
                fields[3], fields[4], fields[5], fields[6], ReadExtension(text[at..]));
    }

    /// <summary>Reads the key-value pairs. A value may contain spaces, and ends where the next key begins.</summary>
    private static Dictionary<object, object?> ReadExtension(string text)
    {
        var values = new Dictionary<object, object?>();
        var keys = Key().Matches(text);
        for (var i = 0; i < keys.Count; i++)
        {
            var from = keys[i].Index + keys[i].Length;
            var value = text[from..(i + 1 < keys.Count ? keys[i + 1].Index : text.Length)].TrimEnd(' ');
            values[keys[i].Groups["key"].Value] =
                Escape().Replace(value, match => match.Value[1] switch { 'n' => "\n", 'r' => "\r", var other => other.ToString() });
        }

        return values;
    }

    [GeneratedRegex(@"(?:^|(?<= ))(?<key>[A-Za-z0-9_.\[\]-]{1,1023})=")]
    private static partial Regex Key();

    [GeneratedRegex(@"\\[\\=|nr]")]
    private static partial Regex Escape();
}
