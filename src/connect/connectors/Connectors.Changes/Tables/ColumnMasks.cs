using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Changes;

/// <summary>
/// Masks or truncates the strings of some columns: <c>column.mask.with.12.chars</c> and
/// <c>column.truncate.to.20.chars</c>, with patterns for SCHEMA.TABLE.COLUMN.
/// </summary>
internal sealed partial class ColumnMasks(IReadOnlyDictionary<string, string?> settings)
{
    private readonly List<(Patterns Columns, Func<string, string> Change)> _masks = ParseMasks(settings);

    /// <summary>Whether a setting is a mask or a truncation.</summary>
    public static bool IsMaskSetting(string setting) => Setting().IsMatch(setting);

    public bool HasMask(string fullName) => _masks.Exists(mask => mask.Columns.Matches(fullName));

    /// <returns>The type with the column's mask applied. Types other than strings are returned unchanged.</returns>
    public ColumnType Apply(ColumnType type, string schema, string table, string column)
    {
        if (type.Schema.Type != SchemaType.String)
        {
            return type;
        }

        var change = _masks.Find(mask => mask.Columns.Matches($"{schema}.{table}.{column}")).Change;
        if (change is null)
        {
            return type;
        }

        return type with { Read = text => change((string)type.Read(text)) };
    }

    private static List<(Patterns, Func<string, string>)> ParseMasks(IReadOnlyDictionary<string, string?> settings)
    {
        var masks = new List<(Patterns, Func<string, string>)>();
        // The first match applies, and a truncation must not reveal the start of a masked value.
        var masksFirst = settings.OrderBy(setting => !setting.Key.StartsWith("column.mask.", StringComparison.Ordinal));
        foreach (var (name, patterns) in masksFirst)
        {
            if (!string.IsNullOrEmpty(patterns) && Setting().Match(name) is { Success: true } match)
            {
                var columns = new Patterns(patterns, exclude: null);
                var length = int.Parse(match.Groups[2].ValueSpan, CultureInfo.InvariantCulture);
                masks.Add((columns, CreateMask(kind: match.Groups[1].Value, length)));
            }
        }

        return masks;
    }

    private static Func<string, string> CreateMask(string kind, int length)
    {
        if (kind == "mask.with")
        {
            return _ => new string('*', length);
        }

        return text => TruncateText(text, length);
    }

    private static string TruncateText(string text, int length)
    {
        if (text.Length <= length)
        {
            return text;
        }

        var splitsCharacter = length > 0 && char.IsLowSurrogate(text[length]);
        return splitsCharacter ? text[..(length - 1)] : text[..length];
    }

    [GeneratedRegex(@"^column\.(mask\.with|truncate\.to)\.(\d{1,4})\.chars$")]
    private static partial Regex Setting();
}
