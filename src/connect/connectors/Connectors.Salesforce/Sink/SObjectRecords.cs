using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>A write operation on one Salesforce record.</summary>
/// <param name="Id">
/// The Salesforce id or the external id that identifies the record. Null for an insert.
/// </param>
/// <param name="Fields">The field values to write, excluding the id.</param>
internal sealed record SObjectChange(
    SinkRecord Record, SObjectOperation Operation, string? Id, IReadOnlyDictionary<string, object?> Fields);

/// <summary>Converts records to changes: chooses the operation, and keeps the fields that may be written.</summary>
internal sealed class SObjectRecords(SObjectSinkSettings settings, ObjectType type)
{
    private const string IdName = "Id";

    private static readonly PlainJson Json =
        new()
        {
            Times = JsonTimes.Text,
            Floats = JsonFloats.Shortest,
            RefusesNonFinite = true,
            ReplacesLoneSurrogates = true,
        };

    /// <summary>The fields that the Salesforce sources add to a record. They are not written.</summary>
    private static readonly HashSet<string> SourceMetadataFields = new(StringComparer.OrdinalIgnoreCase)
    {
        ObjectType.ObjectTypeField,
        ObjectType.EventTypeField,
        "ChangeEventHeader",
        "attributes",
        "ReplayId"
    };

    /// <exception cref="DataException">The record cannot be written.</exception>
    public SObjectChange CreateChange(SinkRecord record)
    {
        if (record.Value is null)
        {
            var key = FormatId(record.Key) ?? throw new DataException("The record has neither a key nor a value.");
            return new SObjectChange(record, SObjectOperation.Delete, key, new Dictionary<string, object?>());
        }

        var fields = ReadFields(record.Value);
        var operation = settings.Operation ?? ChooseOperation(fields);
        var id = operation == SObjectOperation.Insert ? null : GetId(fields);
        var writable = operation == SObjectOperation.Delete ? [] : SelectWritableFields(fields, operation);
        return new SObjectChange(record, operation, id, writable);
    }

    private SObjectOperation ChooseOperation(Dictionary<string, object?> fields)
    {
        var eventType = fields.GetValueOrDefault(ObjectType.EventTypeField) as string;
        return eventType?.ToLowerInvariant() switch
        {
            "created" or "updated" when settings.Otherwise == SObjectOperation.Upsert => SObjectOperation.Upsert,
            "created" => SObjectOperation.Insert,
            "updated" => SObjectOperation.Update,
            "deleted" => SObjectOperation.Delete,
            null => settings.Otherwise,
            var other => throw new DataException(
                $"Nothing is known to do for a record whose {ObjectType.EventTypeField} is '{other}'."),
        };
    }

    private string GetId(Dictionary<string, object?> fields)
    {
        var idField = settings.ExternalId ?? IdName;
        return FormatId(fields.GetValueOrDefault(idField))
            ?? throw new DataException($"The record has no {idField}, by which Salesforce finds it.");
    }

    private static Dictionary<string, object?> ReadFields(object value) => value switch
    {
        Struct structValue => structValue.Schema.Fields.Select(
            (field, index) => (field.Name, Value: structValue[index]))
            .ToDictionary(field => field.Name, field => field.Value, StringComparer.OrdinalIgnoreCase),
        IReadOnlyDictionary<object, object?> map =>
            map.ToDictionary(
                pair => Convert.ToString(pair.Key, CultureInfo.InvariantCulture)!,
                pair => pair.Value,
                StringComparer.OrdinalIgnoreCase),
        _ => throw new DataException(
            $"The value must have fields, and it is {value.GetType().Name}. Its converter should be one for JSON, Avro or Protobuf."),
    };

    private static string? FormatId(object? value) => value switch
    {
        null => null,
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> =>
            throw new DataException("An id must be a text or a number."),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    /// <summary>
    /// Converts each value by itself, so that a bad one rejects its record and not the whole request.
    /// </summary>
    private static JsonElement ToJson(ObjectField field, object? value) =>
        JsonElement.Parse(Json.ToUtf8(null, ConvertValue(field, value)).Span);

    private static object? ConvertValue(ObjectField field, object? value) => (field.Type, value) switch
    {
        // A small number in a date field counts days since 1970; a larger one counts milliseconds.
        ("date", int or (long and < 1_000_000)) => FormatTime(field, ToDateTime(field, value, TimeSpan.TicksPerDay)),
        ("date" or "datetime", long) => FormatTime(field, ToDateTime(field, value, TimeSpan.TicksPerMillisecond)),
        ("date" or "datetime", DateTime time) => FormatTime(field, time),
        ("time", int and >= (int)TimeSpan.MillisecondsPerDay) => throw CreateOutOfRangeError(field, value),
        (_, TimeOnly) => JavaText.Of(value),
        (_, Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?>) =>
            throw new DataException($"The field {field.Name} of {field.Type} cannot take a value with parts."),
        _ => value,
    };

    /// <param name="number">A count of units since 1970.</param>
    private static DateTime ToDateTime(ObjectField field, object number, long ticksPerUnit)
    {
        var ticks = DateTime.UnixEpoch.Ticks
            + ((Int128)Convert.ToInt64(number, CultureInfo.InvariantCulture) * ticksPerUnit);
        if (ticks < 0 || ticks > DateTime.MaxValue.Ticks)
        {
            throw CreateOutOfRangeError(field, number);
        }

        return new DateTime((long)ticks, DateTimeKind.Utc);
    }

    private static DataException CreateOutOfRangeError(ObjectField field, object number) =>
        new($"{number} is no {field.Type} that the field {field.Name} can take. {SObjectSinkSettings.IgnoredKey} leaves fields out.");

    private static string FormatTime(ObjectField field, DateTime time)
    {
        var format = field.Type == "date" ? "yyyy-MM-dd" : "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";
        return time.ToString(format, CultureInfo.InvariantCulture);
    }

    private Dictionary<string, object?> SelectWritableFields(
        Dictionary<string, object?> fields, SObjectOperation operation)
    {
        new CompoundFields(type, settings.Ignored).Flatten(fields);
        var result = new Dictionary<string, object?>();
        foreach (var (name, value) in fields)
        {
            var isId = name.Equals(IdName, StringComparison.OrdinalIgnoreCase)
                || name.Equals(settings.ExternalId, StringComparison.OrdinalIgnoreCase);
            if (isId
                || SourceMetadataFields.Contains(name)
                || settings.Ignored.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                continue;
            }

            var field = type.Find(name)
                ?? throw new DataException(
                    $"{type.Name} has no field '{name}', or the user may not see it. {SObjectSinkSettings.IgnoredKey} leaves fields out.");
            var isWritable = operation switch
            {
                SObjectOperation.Insert => field.IsCreatable,
                SObjectOperation.Update => field.IsUpdatable,
                _ => field.IsCreatable && field.IsUpdatable,
            };
            var isIgnoredReference = settings.IgnoresReferences && field.Type == "reference";
            var isNullInInsert = value is null && operation == SObjectOperation.Insert;

            // Skip read-only fields instead of failing: records from the Salesforce sources contain fields that
            // Salesforce fills itself.
            if (isWritable && !isIgnoredReference && !isNullInInsert)
            {
                result[field.Name] = ToJson(field, value);
            }
        }

        if (settings.ExternalId is { } externalId
            && operation == SObjectOperation.Insert
            && fields.GetValueOrDefault(externalId) is { } externalIdValue)
        {
            result[externalId] = type.Find(externalId) is { } field
                ? ToJson(field, externalIdValue)
                : FormatId(externalIdValue);
        }

        return result;
    }
}
