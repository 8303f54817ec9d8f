using System.Buffers;
using System.Globalization;
using System.Text;

namespace Milena.Sql.Formats;

/// <summary>
/// Columns in one line, separated by a delimiter. A string that contains the delimiter, a quote or a line break is
/// quoted.
/// </summary>
internal sealed class DelimitedFormat : RowFormat
{
    private readonly char _delimiter;
    private readonly bool _isKey;
    private readonly List<Func<object, object?>> _fieldParsers;

    /// <exception cref="SqlException">A column has a nested type, or the delimiter is invalid.</exception>
    public DelimitedFormat(IReadOnlyList<Column> columns, string delimiter, bool isKey)
        : base(columns)
    {
        _isKey = isKey;
        _delimiter = delimiter switch
        {
            "SPACE" => ' ',
            "TAB" => '\t',
            { Length: 1 } => delimiter[0],
            _ => throw new SqlException(
                $"'{delimiter}' cannot separate fields. Give one character, or the word TAB or SPACE."),
        };
        var nestedColumn = columns.FirstOrDefault(column => column.Type is ArrayType or MapType or StructType);
        if (nestedColumn is not null)
        {
            throw new SqlException(
                $"DELIMITED has no way to write the {nestedColumn.Type.ToString().Split('<')[0]} in `{nestedColumn.Name}`. Choose a format with nested values, "
                    + "such as JSON.");
        }

        _fieldParsers = [.. columns.Select(column => CreateFieldParser(column.Type))];
    }

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        var line = string.Join(_delimiter, value.Select(FormatField));
        Encoding.UTF8.GetBytes(line, destination);
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var fields = SplitFields(Encoding.UTF8.GetString(bytes));
        if (fields.Count != Columns.Count)
        {
            throw new FormatException($"Unexpected field count, csvFields:{fields.Count} schemaFields:{Columns.Count}");
        }

        return [.. fields.Select(ReadField)];
    }

    private static Func<object, object?> CreateFieldParser(SqlType type) => type switch
    {
        _ when type == SqlType.Date || type == SqlType.Time =>
            text => int.Parse((string)text, CultureInfo.InvariantCulture),
        _ when type == SqlType.Timestamp => text => long.Parse((string)text, CultureInfo.InvariantCulture),
        _ when type == SqlType.Boolean => text => "true".Equals((string)text, StringComparison.OrdinalIgnoreCase),
        // Unlike CAST, this parser accepts NaN and the infinities, because the format also writes them.
        _ when type == SqlType.Double =>
            text => double.Parse((string)text, NumberStyles.Float, CultureInfo.InvariantCulture),
        _ => Casts.Find(SqlType.String, type)!,
    };

    private object? ReadField(string text, int index)
    {
        if (text.Length == 0)
        {
            return null;
        }

        return FieldException.Convert(Columns[index].Name, Columns[index].Type, text, _fieldParsers[index]);
    }

    private string FormatField(object? value, int index)
    {
        if (value is null)
        {
            return "";
        }

        var text = FormatValue(value, Columns[index].Type);
        if (!NeedsQuotes(text, isFirst: index == 0))
        {
            return text;
        }

        return $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }

    /// <summary>
    /// Decimals are padded to the scale of their type, as in ksqlDB. Decimals in keys are not padded, because their
    /// bytes must match those of the keys in existing topics.
    /// </summary>
    private string FormatValue(object value, SqlType type)
    {
        if (type == SqlType.Date || type == SqlType.Time || type == SqlType.Timestamp)
        {
            return Convert.ToString(value, CultureInfo.InvariantCulture)!;
        }

        if (type is DecimalType decimalType && !_isKey)
        {
            return Decimals.Format(value, decimalType.Scale);
        }

        return Values.TextOf(value, type);
    }

    /// <summary>
    /// Follows ksqlDB's CSV library, which also quotes a first field that does not begin with a letter or digit,
    /// so -1 becomes "-1".
    /// </summary>
    private bool NeedsQuotes(string text, bool isFirst)
    {
        if (text.Length == 0)
        {
            return isFirst;
        }

        // Control characters and spaces need quotes at either end; so do '!', '"' and '#' at the start.
        var hasSafeStart = isFirst ? char.IsAsciiLetterOrDigit(text[0]) : text[0] > '#';
        var hasSafeEnd = text[^1] > ' ';
        if (!hasSafeStart || !hasSafeEnd)
        {
            return true;
        }

        return text.AsSpan().ContainsAny(_delimiter, '"') || text.AsSpan().ContainsAny('\n', '\r');
    }

    private List<string> SplitFields(string line)
    {
        var fields = new List<string>();
        var field = new StringBuilder();
        var isQuoted = false;
        for (var i = 0; i < line.Length; i++)
        {
            if (isQuoted)
            {
                if (line[i] != '"')
                {
                    field.Append(line[i]);
                }
                else if (i + 1 < line.Length && line[i + 1] == '"')
                {
                    // A doubled quote stands for one quote.
                    field.Append('"');
                    i++;
                }
                else
                {
                    isQuoted = false;
                }
            }
            else if (line[i] is '\n' or '\r')
            {
                break;
            }
            else if (line[i] == _delimiter)
            {
                fields.Add(field.ToString());
                field.Clear();
            }
            else if (line[i] == '"' && field.Length == 0)
            {
                isQuoted = true;
            }
            else
            {
                field.Append(line[i]);
            }
        }

        fields.Add(field.ToString());
        return fields;
    }
}
