using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Files;

/// <summary>
/// Reads the entries below one <c>#Fields</c> directive. Names, types and parameters are those of the Java connector.
/// </summary>
internal sealed partial class ElfFields
{
    private const string SchemaName = "com.github.jcustenborder.kafka.connect.spooldir.LogEntry";
    private const string Date = "date";
    private const string Time = "time";
    private const string Timestamp = "datetime";
    private const int MaxExcerptLength = 40;

    private static readonly string[] TimeFormats = ["HH:mm:ss.FFFFFFF", "HH:mm"];

    private readonly string[] _names;
    private readonly bool _hasTimestamp;

    /// <param name="names">What follows the directive.</param>
    /// <exception cref="DataException">Two fields have the same name.</exception>
    public ElfFields(string names)
    {
        _names = names.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        _hasTimestamp = _names.Contains(Date) && _names.Contains(Time);
        var fields = _names.Select(name => CreateField(ToFieldName(name), GetFieldSchema(name), name));
        if (_hasTimestamp)
        {
            fields = fields.Append(CreateField(Timestamp, LogicalTypes.TimestampSchema, $"{Date},{Time}"));
        }

        Schema = Schema.OfStruct(SchemaName, [.. fields]);
    }

    public Schema Schema { get; }

    /// <exception cref="DataException">
    /// The line has more values than there are fields, or a value does not fit its type.
    /// </exception>
    public Struct Read(string line)
    {
        var entry = new Struct(Schema);
        var index = 0;
        // Treat single quotes as quoting only if the value count is wrong otherwise. Servers do not escape apostrophes,
        // and joining the text between two of them would shift all later values into the wrong fields.
        var usesSingleQuotes = line.Contains('\'', StringComparison.Ordinal)
            && PlainValue().Count(line) != _names.Length;
        var values = usesSingleQuotes ? Value() : PlainValue();
        foreach (var match in values.EnumerateMatches(line))
        {
            if (index == _names.Length)
            {
                throw new DataException($"the entry has more values than the {_names.Length} that #Fields names.");
            }

            var text = Unquote(line.AsSpan(match.Index, match.Length));
            var field = Schema.Fields[index];
            if (text != "-")
            {
                var value = ParseValue(field.Schema, text);
                if (value is null)
                {
                    var excerpt = text[..Math.Min(text.Length, MaxExcerptLength)];
                    throw new DataException(
                        $"the field '{_names[index]}' has '{excerpt}', which is no {field.Schema}.");
                }

                entry[field.Name] = value;
            }

            index++;
        }

        if (_hasTimestamp && entry[Date] is DateOnly date && entry[Time] is TimeOnly time)
        {
            entry[Timestamp] = date.ToDateTime(time, DateTimeKind.Utc);
        }

        return entry;
    }

    private static string Unquote(ReadOnlySpan<char> raw) => raw switch
    {
        ['"', .. var inner, '"'] => inner.ToString().Replace("\"\"", "\"", StringComparison.Ordinal),
        ['"', ..] => throw new DataException("a quote is opened and not closed."),
        _ => raw.ToString(),
    };

    private static Field CreateField(string name, Schema type, string logField) =>
        new(name, type with
        {
            IsOptional = true,
            Parameters = new Dictionary<string, string> { ["logField"] = logField },
        });

    /// <summary><c>cs(User-Agent)</c> becomes <c>cs_user_agent</c>.</summary>
    private static string ToFieldName(string logField) =>
        logField.Replace('(', '_').Replace('-', '_').Replace(")", "", StringComparison.Ordinal).ToLowerInvariant();

    private static Schema GetFieldSchema(string logField) => logField switch
    {
        Date => LogicalTypes.DateSchema,
        Time => LogicalTypes.TimeSchema,
        "time-taken" => Schema.Float64,
        "sc-status" or "sc-bytes" or "cs-bytes" or "bytes1" or "bytes2" => Schema.Int64,
        "cs-uri-port" => Schema.Int32,
        _ => Schema.String,
    };

    /// <returns>Null if the text is no value of the type.</returns>
    private static object? ParseValue(Schema type, string text)
    {
        var culture = CultureInfo.InvariantCulture;
        return (type.Name, type.Type) switch
        {
            (LogicalTypes.Date, _) =>
                DateOnly.TryParseExact(text, "yyyy-MM-dd", culture, DateTimeStyles.None, out var date) ? date : null,
            (LogicalTypes.Time, _) =>
                TimesOfDay.TryParseExact(text, TimeFormats, out var time) ? time : null,
            (_, SchemaType.Float64) =>
                double.TryParse(text, NumberStyles.Float, culture, out var real) && double.IsFinite(real) ? real : null,
            (_, SchemaType.Int64) =>
                long.TryParse(text, NumberStyles.AllowLeadingSign, culture, out var wide) ? wide : null,
            (_, SchemaType.Int32) =>
                int.TryParse(text, NumberStyles.AllowLeadingSign, culture, out var number) ? number : null,
            _ => text,
        };
    }

    /// <summary>
    /// Matches one value: a double-quoted string with inner quotes doubled, a single-quoted string (whose quotes stay
    /// in the value), or any text up to the next space or tab.
    /// </summary>
    [GeneratedRegex("""
        "(?>(?:[^"]+|"")*)"(?![^ \t])|'(?>[^']*)'(?![^ \t])|[^ \t]+
        """)]
    private static partial Regex Value();

    /// <summary>As <see cref="Value"/>, but single quotes are ordinary characters.</summary>
    [GeneratedRegex("""
        "(?>(?:[^"]+|"")*)"(?![^ \t])|[^ \t]+
        """)]
    private static partial Regex PlainValue();
}
