using System.Globalization;

namespace Milena.Connectors.S3;

/// <summary>
/// Decides whether a record with another schema can go into an object (<c>schema.compatibility</c>), and projects it to
/// the object's schema.
/// </summary>
internal sealed class SchemaChangePolicy(string compatibility)
{
    /// <summary>The number types from narrow to wide. Each can be promoted to any later one.</summary>
    private static readonly SchemaType[] NumberTypes =
        [SchemaType.Int8, SchemaType.Int16, SchemaType.Int32, SchemaType.Int64, SchemaType.Float32, SchemaType.Float64];

    private readonly string _compatibility = compatibility.ToUpperInvariant();

    /// <summary>
    /// Whether an object accepts a record's schema. Without versions it is unknown which schema is newer, so every
    /// change completes the object.
    /// </summary>
    public bool CanAccept(Schema? current, Schema? next)
    {
        if (current is null || next is null)
        {
            return ReferenceEquals(current, next);
        }

        if (current.Equals(next))
        {
            return true;
        }

        if (_compatibility == "NONE"
            || current.Version is not { } currentVersion
            || next.Version is not { } nextVersion)
        {
            return false;
        }

        var isVersionAllowed = _compatibility == "FORWARD"
            ? nextVersion >= currentVersion
            : nextVersion <= currentVersion;
        return isVersionAllowed && CanProject(next, current);
    }

    /// <param name="current">The object's schema, which must accept the record.</param>
    public static SinkRecord ProjectRecord(Schema? current, SinkRecord record)
    {
        if (current is null || current.Equals(record.ValueSchema))
        {
            return record;
        }

        return record with { ValueSchema = current, Value = Project(current, record.Value) };
    }

    private static bool CanProject(Schema from, Schema to)
    {
        if (from.Name != to.Name || !CanPromote(from.Type, to.Type) || !HaveSameParameters(from, to))
        {
            return false;
        }

        if (from.IsOptional && !CanBeAbsent(to))
        {
            return false;
        }

        return to.Type switch
        {
            SchemaType.Struct => to.Fields.All(field => CanFillField(from, field)),
            SchemaType.Array => CanProject(from.ValueSchema!, to.ValueSchema!),
            SchemaType.Map =>
                CanProject(from.KeySchema!, to.KeySchema!) && CanProject(from.ValueSchema!, to.ValueSchema!),
            _ => true,
        };
    }

    private static bool CanPromote(SchemaType from, SchemaType to)
    {
        if (from == to)
        {
            return true;
        }

        var rank = Array.IndexOf(NumberTypes, from);
        return rank >= 0 && rank < Array.IndexOf(NumberTypes, to);
    }

    private static bool HaveSameParameters(Schema from, Schema to)
    {
        if (from.Parameters.Count != to.Parameters.Count)
        {
            return false;
        }

        foreach (var (key, value) in from.Parameters)
        {
            if (to.Parameters.GetValueOrDefault(key) != value)
            {
                return false;
            }
        }

        return true;
    }

    private static bool CanBeAbsent(Schema schema) => schema.IsOptional || schema.Default is not null;

    private static bool CanFillField(Schema from, Field target) =>
        from.FieldOf(target.Name) is { } source ? CanProject(source.Schema, target.Schema) : CanBeAbsent(target.Schema);

    private static object? Project(Schema to, object? value)
    {
        switch (value)
        {
            case null:
                return to.Default;
            case Struct fields:
                var result = new Struct(to);
                foreach (var field in to.Fields)
                {
                    var index = fields.Schema.IndexOf(field.Name);
                    result[field.Name] = index >= 0 ? Project(field.Schema, fields[index]) : field.Schema.Default;
                }

                return result;
            case IReadOnlyDictionary<object, object?> map:
                return map.ToDictionary(
                    pair => Project(to.KeySchema!, pair.Key)!, pair => Project(to.ValueSchema!, pair.Value));
            case string or byte[]:
                return value;
            case IReadOnlyList<object?> list:
                return list.Select(item => Project(to.ValueSchema!, item)).ToList();
        }

        if (to.Name is not null)
        {
            return value;
        }

        return to.Type switch
        {
            SchemaType.Int16 => Convert.ToInt16(value, CultureInfo.InvariantCulture),
            SchemaType.Int32 => Convert.ToInt32(value, CultureInfo.InvariantCulture),
            SchemaType.Int64 => Convert.ToInt64(value, CultureInfo.InvariantCulture),
            SchemaType.Float32 => Convert.ToSingle(value, CultureInfo.InvariantCulture),
            SchemaType.Float64 => Convert.ToDouble(value, CultureInfo.InvariantCulture),
            _ => value,
        };
    }
}
