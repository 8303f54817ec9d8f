using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Milena.Platform;

namespace Milena.Client.Sql;

/// <summary>Converts column values between the server's JSON and .NET types.</summary>
internal static class SqlValues
{
    private const string TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fff";

    private static readonly JsonSerializerOptions Options = CreateOptions();

    public static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString(TimestampFormat, CultureInfo.InvariantCulture);

    /// <summary>A time of unspecified kind is treated as UTC, like the server's times.</summary>
    public static string FormatDateTime(DateTime time)
    {
        var utcTime = time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
        return utcTime.ToString(TimestampFormat, CultureInfo.InvariantCulture);
    }

    public static string FormatTimeOfDay(TimeOnly time) => time.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    /// <exception cref="InvalidCastException">
    /// The value is not a <typeparamref name="T"/>. The message names the column.
    /// </exception>
    public static T ReadColumn<T>(JsonElement value, SqlColumn column)
    {
        if (value.ValueKind == JsonValueKind.Null && default(T) is not null)
        {
            throw new InvalidCastException(
                $"The column {column.Name} is null here, and {typeof(T).Name} cannot be. Ask for {typeof(T).Name}?.");
        }

        try
        {
            if (typeof(T) == typeof(string) && value.ValueKind is not (JsonValueKind.String or JsonValueKind.Null))
            {
                return (T)(object)value.GetRawText();
            }

            return DeserializeValue<T>(value);
        }
        catch (Exception e) when (e is JsonException or FormatException or NotSupportedException)
        {
            throw new InvalidCastException(
                $"The column {column.Name} of type {column.Type} cannot be read as {typeof(T).Name}.", e);
        }
    }

    /// <summary>A whole row as one object, or as its only value.</summary>
    /// <exception cref="InvalidCastException">The columns do not fit the type.</exception>
    public static T ReadRow<T>(IReadOnlyList<SqlColumn> columns, IReadOnlyList<JsonElement> values)
    {
        var type = Options.GetTypeInfo(typeof(T));
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            if (columns.Count != 1)
            {
                throw new InvalidCastException(
                    $"A row of {columns.Count} columns cannot be read as one {typeof(T).Name}.");
            }

            return ReadColumn<T>(values[0], columns[0]);
        }

        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json))
        {
            writer.WriteStartObject();
            var hasMatchingProperty = false;
            for (var i = 0; i < columns.Count; i++)
            {
                hasMatchingProperty |= TryWriteProperty(writer, columns[i].Name, values[i], type);
            }

            writer.WriteEndObject();
            if (!hasMatchingProperty)
            {
                throw new InvalidCastException(
                    $"{typeof(T).Name} has no property for any of the columns {string.Join(", ", columns.Select(column => column.Name))}.");
            }
        }

        try
        {
            return JsonSerializer.Deserialize<T>(json.GetBuffer().AsSpan(0, (int)json.Length), Options)!;
        }
        catch (JsonException e)
        {
            throw new InvalidCastException(
                $"A row does not fit {typeof(T).Name}, at its property {e.Path?.TrimStart('$', '.')}.", e);
        }
    }

    /// <summary>An object as the JSON of a row.</summary>
    /// <param name="fields">The columns, as the server describes them.</param>
    public static void WriteRow<T>(Utf8JsonWriter writer, T row, JsonElement fields)
    {
        var value = JsonSerializer.SerializeToElement<object?>(row, Options);
        if (value.ValueKind != JsonValueKind.Object)
        {
            throw new ArgumentException(
                $"A row is an object with a property for each column, or a dictionary, not {typeof(T).Name}.");
        }

        WriteFields(writer, value, fields, SqlNames.QuoteIfNeeded);
    }

    /// <summary>Whether a .NET property name matches a column name: <c>WeightG</c> matches <c>WEIGHT_G</c>.</summary>
    public static bool IsSameName(string name, string other)
    {
        if (name.Equals(other, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        return name.Replace("_", "", StringComparison.Ordinal)
            .Equals(other.Replace("_", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase);
    }

    private static T DeserializeValue<T>(JsonElement value)
    {
        if (value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            return value.Deserialize<T>(Options)!;
        }

        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json))
        {
            WriteWithPropertyNames(writer, value, Options.GetTypeInfo(typeof(T)));
        }

        return JsonSerializer.Deserialize<T>(json.GetBuffer().AsSpan(0, (int)json.Length), Options)!;
    }

    /// <summary>Copies a JSON value, renaming its fields to match the property names of the .NET type.</summary>
    private static void WriteWithPropertyNames(Utf8JsonWriter writer, JsonElement value, JsonTypeInfo type)
    {
        switch (value.ValueKind, type.Kind)
        {
            case (JsonValueKind.Object, JsonTypeInfoKind.Object):
                writer.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    TryWriteProperty(writer, field.Name, field.Value, type);
                }

                writer.WriteEndObject();
                break;
            case (JsonValueKind.Object, JsonTypeInfoKind.Dictionary):
                writer.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    writer.WritePropertyName(field.Name);
                    WriteWithPropertyNames(writer, field.Value, Options.GetTypeInfo(type.ElementType!));
                }

                writer.WriteEndObject();
                break;
            case (JsonValueKind.Array, JsonTypeInfoKind.Enumerable):
                writer.WriteStartArray();
                foreach (var element in value.EnumerateArray())
                {
                    WriteWithPropertyNames(writer, element, Options.GetTypeInfo(type.ElementType!));
                }

                writer.WriteEndArray();
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }

    /// <returns>False if the type has no such property; then nothing is written.</returns>
    private static bool TryWriteProperty(Utf8JsonWriter writer, string name, JsonElement value, JsonTypeInfo type)
    {
        if (type.Properties.FirstOrDefault(property => IsSameName(property.Name, name)) is not { } found)
        {
            return false;
        }

        writer.WritePropertyName(found.Name);
        WriteWithPropertyNames(
            writer, value, Options.GetTypeInfo(Nullable.GetUnderlyingType(found.PropertyType) ?? found.PropertyType));
        return true;
    }

    /// <summary>
    /// Copies a JSON object, renaming its properties to match the columns of a row or the fields of a STRUCT.
    /// </summary>
    /// <param name="formatName">
    /// Formats a name for the server, which converts column names to upper case, but not field names.
    /// </param>
    private static void WriteFields(
        Utf8JsonWriter writer, JsonElement value, JsonElement fields, Func<string, string> formatName)
    {
        writer.WriteStartObject();
        foreach (var property in value.EnumerateObject())
        {
            var field = fields.EnumerateArray()
                .FirstOrDefault(field => IsSameName(field.GetProperty("name").GetString()!, property.Name));
            if (field.ValueKind == JsonValueKind.Undefined)
            {
                // Send a property that matches no column unchanged. It may be a pseudocolumn such as ROWTIME;
                // otherwise the server reports the error.
                writer.WritePropertyName(property.Name);
                property.Value.WriteTo(writer);
            }
            else
            {
                writer.WritePropertyName(formatName(field.GetProperty("name").GetString()!));
                WriteValue(writer, property.Value, field.GetProperty("schema"));
            }
        }

        writer.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter writer, JsonElement value, JsonElement schema)
    {
        var type = schema.ValueKind == JsonValueKind.Object ? schema.GetProperty("type").GetString() : null;
        switch (value.ValueKind, type)
        {
            case (JsonValueKind.Object, "STRUCT"):
                WriteFields(writer, value, schema.GetProperty("fields"), name => name);
                break;
            case (JsonValueKind.Object, "MAP"):
                writer.WriteStartObject();
                foreach (var entry in value.EnumerateObject())
                {
                    writer.WritePropertyName(entry.Name);
                    WriteValue(writer, entry.Value, schema.GetProperty("memberSchema"));
                }

                writer.WriteEndObject();
                break;
            case (JsonValueKind.Array, "ARRAY"):
                writer.WriteStartArray();
                foreach (var element in value.EnumerateArray())
                {
                    WriteValue(writer, element, schema.GetProperty("memberSchema"));
                }

                writer.WriteEndArray();
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }

    private static JsonSerializerOptions CreateOptions()
    {
        var options = new JsonSerializerOptions
        {
            NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
            Converters =
            {
                new JsonStringEnumConverter(),
                new TimestampConverter(),
                new LocalTimestampConverter(),
                new TimeConverter(),
            },
            TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
        };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>Times without a zone are UTC.</summary>
    private sealed class TimestampConverter : JsonConverter<DateTimeOffset>
    {
        public override DateTimeOffset Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType == JsonTokenType.Number)
            {
                return DateTimeOffset.FromUnixTimeMilliseconds(reader.GetInt64());
            }

            return DateTimeOffset.Parse(
                reader.GetString()!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
        }

        public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
            writer.WriteStringValue(FormatTime(value));
    }

    private sealed class LocalTimestampConverter : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType == JsonTokenType.Number)
            {
                return DateTimeOffset.FromUnixTimeMilliseconds(reader.GetInt64()).UtcDateTime;
            }

            var styles = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;
            return DateTime.Parse(reader.GetString()!, CultureInfo.InvariantCulture, styles);
        }

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            writer.WriteStringValue(FormatDateTime(value));
    }

    /// <summary>Accepts times without seconds, because Java omits seconds that are zero.</summary>
    private sealed class TimeConverter : JsonConverter<TimeOnly>
    {
        public override TimeOnly Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            TimesOfDay.Parse(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, TimeOnly value, JsonSerializerOptions options) =>
            writer.WriteStringValue(FormatTimeOfDay(value));
    }
}
