using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Formats;

/// <summary>
/// Says how columns are stored where their records have no schema that says it: the unit of a time, or the scale of a
/// decimal in Base64.
/// </summary>
/// <remarks>Encodings are kept by path, such as <c>AFTER->FARE</c>. A path passes through arrays and maps.</remarks>
internal static partial class Encodings
{
    public const string Milliseconds = "milliseconds";
    public const string Microseconds = "microseconds";
    public const string Nanoseconds = "nanoseconds";

    public static string FormatBase64(int scale) => string.Create(CultureInfo.InvariantCulture, $"base64({scale})");

    /// <summary>Formats encodings as <see cref="Parse"/> reads them.</summary>
    public static string Format(IReadOnlyDictionary<string, string> encodings) =>
        string.Join(", ", encodings.Select(entry => $"{entry.Key} {entry.Value}"));

    /// <summary>Reads a list such as <c>began microseconds, after->fare base64(2)</c>.</summary>
    /// <exception cref="SqlException">An entry names no column, or no encoding of that column's type.</exception>
    public static Dictionary<string, string> Parse(string text, IReadOnlyList<Column> columns)
    {
        var leaves = ListLeaves(columns);
        var encodings = new Dictionary<string, string>();
        foreach (var entry in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var space = entry.LastIndexOf(' ');
            var path = entry[..Math.Max(space, 0)].Trim();
            var encoding = entry[(space + 1)..].ToLowerInvariant();
            var leaf = leaves.Find(column => column.Name == path)
                ?? leaves.Find(column => column.Name.Equals(path, StringComparison.OrdinalIgnoreCase));
            if (leaf is null || FindLogicalType(encoding, leaf.Type) is null)
            {
                throw new SqlException(
                    $"'{entry}' is no encoding of a column. Name a TIME or TIMESTAMP followed by {Milliseconds}, "
                        + $"{Microseconds} or {Nanoseconds}, or a number followed by base64 and its scale, as in "
                        + "'fare base64(2)'.");
            }

            encodings[leaf.Name] = encoding;
        }

        return encodings;
    }

    /// <returns>Null if the type has no such encoding.</returns>
    public static SqlType? FindLogicalType(string encoding, SqlType type)
    {
        var isTime = type == SqlType.Timestamp || type == SqlType.Time;
        if (isTime && encoding == Milliseconds)
        {
            return type;
        }

        if (isTime && encoding is Microseconds or Nanoseconds)
        {
            var unit = encoding == Microseconds ? TimeCount.Microsecond : TimeCount.Nanosecond;
            return new TimeCount(SqlType.Bigint, type, unit);
        }

        if (type.IsNumber && Base64().Match(encoding) is { Success: true } match)
        {
            return new UnscaledDecimal(int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
        }

        return null;
    }

    /// <summary>The columns and nested fields that hold single values, each with its path as its name.</summary>
    public static List<Column> ListLeaves(IReadOnlyList<Column> columns)
    {
        var leaves = new List<Column>();
        ReplaceLeafTypes(columns, leaf =>
        {
            leaves.Add(leaf);
            return leaf.Type;
        });
        return leaves;
    }

    /// <param name="replace">Gets each of <see cref="ListLeaves"/>, and returns its new type.</param>
    public static List<Column> ReplaceLeafTypes(IReadOnlyList<Column> columns, Func<Column, SqlType> replace) =>
        [.. columns.Select(column => column with { Type = ReplaceLeafTypes(column.Name, column.Type, replace) })];

    public static string JoinPath(string parent, string field) => $"{parent}->{field}";

    private static SqlType ReplaceLeafTypes(string path, SqlType type, Func<Column, SqlType> replace) => type switch
    {
        ArrayType array => new ArrayType(ReplaceLeafTypes(path, array.Item, replace)),
        MapType map => map with { Value = ReplaceLeafTypes(path, map.Value, replace) },
        StructType parent => new StructType(
        [
            .. parent.Fields.Select(
                field => (field.Name, ReplaceLeafTypes(JoinPath(path, field.Name), field.Type, replace))),
        ]),
        _ => replace(new Column(path, type)),
    };

    [GeneratedRegex(@"^base64\((-?[0-9]{1,3})\)$")]
    private static partial Regex Base64();
}
