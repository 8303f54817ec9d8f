using System.Globalization;
using Milena.Platform;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>The properties in the WITH clause of a stream or table.</summary>
internal sealed class SourceProperties
{
    private static readonly HashSet<string> KnownProperties = new(StringComparer.OrdinalIgnoreCase)
    {
        "KAFKA_TOPIC", "FORMAT", "KEY_FORMAT", "VALUE_FORMAT", "KEY_DELIMITER", "VALUE_DELIMITER", "PARTITIONS",
        "REPLICAS", "RETENTION_MS",
        "CLEANUP_POLICY", "TIMESTAMP", "TIMESTAMP_FORMAT", "WINDOW_TYPE", "WINDOW_SIZE", "WRAP_SINGLE_VALUE",
        "KEY_SCHEMA_ID", "VALUE_SCHEMA_ID",
        "KEY_SCHEMA_FULL_NAME", "VALUE_SCHEMA_FULL_NAME", "VALUE_AVRO_SCHEMA_FULL_NAME",
        "KEY_PROTOBUF_NULLABLE_REPRESENTATION",
        "VALUE_PROTOBUF_NULLABLE_REPRESENTATION", "SOURCE_CONNECTOR", "SOURCED_BY_CONNECTOR", "QUERY_ID",
        "KEY_ENCODINGS", "VALUE_ENCODINGS",
    };

    private readonly IReadOnlyDictionary<string, object?> _properties;

    /// <exception cref="SqlException">A property is unknown, or they contradict each other.</exception>
    public SourceProperties(IReadOnlyDictionary<string, object?> properties)
    {
        _properties = properties;
        if (properties.Keys.FirstOrDefault(name => !KnownProperties.Contains(name)) is { } unknown)
        {
            var hint = Spelling.Suggest(unknown, KnownProperties);
            throw new SqlException(
                $"{unknown.ToUpperInvariant()} is not a property that WITH takes in this statement.{hint}");
        }

        if (GetText("FORMAT") is not null && (GetText("KEY_FORMAT") ?? GetText("VALUE_FORMAT")) is not null)
        {
            var redundant = GetText("KEY_FORMAT") is null ? "VALUE_FORMAT" : "KEY_FORMAT";
            throw new SqlException(
                $"FORMAT already stands for {redundant}. Give either FORMAT, or KEY_FORMAT and "
                    + "VALUE_FORMAT.");
        }
    }

    /// <summary>The properties as written in the statement.</summary>
    public IReadOnlyDictionary<string, object?> Given => _properties;

    public string? Topic => GetText("KAFKA_TOPIC");

    /// <summary>The id for the query of an INSERT INTO; null to generate one.</summary>
    public string? QueryId => GetText("QUERY_ID")?.ToUpperInvariant();

    public string? KeyFormat => (GetText("KEY_FORMAT") ?? GetText("FORMAT"))?.ToUpperInvariant();

    public string? ValueFormat => (GetText("VALUE_FORMAT") ?? GetText("FORMAT"))?.ToUpperInvariant();

    public SchemaSettings KeySchema =>
        new(GetSchemaId("KEY"), GetText("KEY_SCHEMA_FULL_NAME"), GetNullableRepresentation("KEY"));

    public SchemaSettings ValueSchema =>
        new(
            GetSchemaId("VALUE"),
            GetText("VALUE_SCHEMA_FULL_NAME") ?? GetText("VALUE_AVRO_SCHEMA_FULL_NAME"),
            GetNullableRepresentation("VALUE"));

    /// <summary>Null if the property is not given.</summary>
    public bool? WrapsSingleValue => GetText("WRAP_SINGLE_VALUE")?.Equals("true", StringComparison.OrdinalIgnoreCase);

    public int? Partitions => GetPositiveInteger("PARTITIONS", "partitions");

    public int? Replicas => GetPositiveInteger("REPLICAS", "replicas");

    /// <summary>
    /// The Kafka settings for a topic that the statement creates. The topics of tables are compacted.
    /// </summary>
    public IReadOnlyDictionary<string, string> TopicSettings(Source source)
    {
        var settings = new Dictionary<string, string>();
        if (source.IsTable)
        {
            settings["cleanup.policy"] = source.Window is null ? "compact" : "compact,delete";
        }

        if (GetText("RETENTION_MS") is { } retention)
        {
            if (source.IsTable && source.Window is null)
            {
                throw new SqlException(
                    "A table without windows keeps each row until it is deleted. Remove RETENTION_MS.");
            }

            if (!long.TryParse(retention, CultureInfo.InvariantCulture, out _))
            {
                throw new SqlException($"RETENTION_MS takes a whole number of milliseconds, and not '{retention}'.");
            }

            settings["retention.ms"] = retention;
        }

        return settings;
    }

    /// <exception cref="SqlException">The window size is missing, or is not a duration.</exception>
    public WindowClause? Window
    {
        get
        {
            if (GetText("WINDOW_TYPE")?.ToUpperInvariant() is not { } kind)
            {
                return null;
            }

            if (kind == "SESSION")
            {
                if (GetText("WINDOW_SIZE") is not null)
                {
                    throw new SqlException("A session has no fixed length. Remove WINDOW_SIZE.");
                }

                return new WindowClause(kind, TimeSpan.Zero, TimeSpan.Zero, null, null);
            }

            if (GetText("WINDOW_SIZE") is not { } sizeText)
            {
                throw new SqlException(
                    $"{kind} windows have a length that their keys do not hold. Add it, as in WINDOW_SIZE='1 HOUR'.");
            }

            var size = ParseDuration(sizeText);
            if (size <= TimeSpan.Zero)
            {
                throw new SqlException("WINDOW_SIZE takes a duration such as '10 SECONDS'.");
            }

            return new WindowClause(kind, size, size, null, null);
        }
    }

    /// <summary>Returns the source with these properties overriding its own.</summary>
    /// <exception cref="SqlException">The properties do not fit the source's columns.</exception>
    public Source ApplyTo(Source source)
    {
        if (WrapsSingleValue is { } isWrapped)
        {
            RowFormat.CheckWrapping(ValueFormat ?? source.ValueFormat, source.Values.Count, isWrapped);
        }

        return OverrideProperties(source);
    }

    private Source OverrideProperties(Source source) => source with
    {
        KeyFormat = KeyFormat ?? source.KeyFormat,
        ValueFormat = ValueFormat ?? source.ValueFormat,
        KeyDelimiter = GetText("KEY_DELIMITER") ?? source.KeyDelimiter,
        ValueDelimiter = GetText("VALUE_DELIMITER") ?? source.ValueDelimiter,
        WrapsSingleValue = WrapsSingleValue ?? source.WrapsSingleValue,
        KeySchema = KeySchema with { Name = KeySchema.Name ?? source.KeySchema.Name },
        ValueSchema = ValueSchema with { Name = ValueSchema.Name ?? source.ValueSchema.Name },
        TimeColumn = GetTimeColumn() ?? source.TimeColumn,
        TimeFormat = GetText("TIMESTAMP_FORMAT") ?? source.TimeFormat,
    };

    /// <returns>Zero if the text is not a duration.</returns>
    private static TimeSpan ParseDuration(string text)
    {
        var parts = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (parts is not [var number, var unit] || !int.TryParse(number, CultureInfo.InvariantCulture, out var count))
        {
            return TimeSpan.Zero;
        }

        return unit.ToUpperInvariant().TrimEnd('S') switch
        {
            "DAY" => TimeSpan.FromDays(count),
            "HOUR" => TimeSpan.FromHours(count),
            "MINUTE" => TimeSpan.FromMinutes(count),
            "SECOND" => TimeSpan.FromSeconds(count),
            "MILLISECOND" => TimeSpan.FromMilliseconds(count),
            _ => TimeSpan.Zero,
        };
    }

    private string? GetTimeColumn()
    {
        if (GetText("TIMESTAMP") is not { } text)
        {
            return null;
        }

        var name = text.Trim('`');
        var isQuoted = text.StartsWith('`');
        return isQuoted ? name : name.ToUpperInvariant();
    }

    private int? GetPositiveInteger(string name, string description)
    {
        if (GetText(name) is not { } text)
        {
            return null;
        }

        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var count) || count <= 0)
        {
            throw new SqlException($"Invalid number of {description}: {name} must be a positive integer.");
        }

        return count;
    }

    private int? GetSchemaId(string keyOrValue)
    {
        if (GetText($"{keyOrValue}_SCHEMA_ID") is not { } text)
        {
            return null;
        }

        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var id))
        {
            throw new SqlException($"{keyOrValue}_SCHEMA_ID takes a whole number, and not '{text}'.");
        }

        return id;
    }

    private string? GetNullableRepresentation(string keyOrValue)
    {
        var representation = GetText($"{keyOrValue}_PROTOBUF_NULLABLE_REPRESENTATION")?.ToUpperInvariant();
        if (representation is not (null or "OPTIONAL" or "WRAPPER"))
        {
            throw new SqlException(
                $"{keyOrValue}_PROTOBUF_NULLABLE_REPRESENTATION takes OPTIONAL or WRAPPER, and not '{representation}'.");
        }

        return representation;
    }

    private string? GetText(string name) =>
        _properties.GetValueOrDefault(name) is { } value ? Convert.ToString(value, CultureInfo.InvariantCulture) : null;
}
