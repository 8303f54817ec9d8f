using System.Globalization;
using System.Text;
using Milena.Schemas.Serdes;
using static Milena.Schemas.Build.Generating.CSharpText;

namespace Milena.Schemas.Build.Generating;

/// <summary>The C# types of Avro types, and the expressions for their defaults.</summary>
internal static class AvroInCSharp
{
    private const string GenericNamespace = "global::System.Collections.Generic";
    private const string Decimal = "decimal";
    private const string Guid = "global::System.Guid";
    private const string Date = "global::System.DateOnly";
    private const string Time = "global::System.TimeOnly";
    private const string Timestamp = "global::System.DateTimeOffset";

    /// <summary>The members that every C# record has.</summary>
    private static readonly string[] BuiltInRecordMembers =
    [
        "Clone", "Equals", "EqualityContract", "Finalize", "GetHashCode", "GetType", "MemberwiseClone", "PrintMembers",
        "ReferenceEquals", "ToString",
    ];

    public static string? GetNamespace(AvroType named) =>
        named.Name!.Space is { } space ? string.Join('.', space.Split('.').Select(ToPascalCase)) : null;

    /// <summary>
    /// A name that begins with a capital stays as it is, so that <c>VAT</c> does not become <c>Vat</c>.
    /// </summary>
    public static string GetTypeName(AvroType named) =>
        char.IsUpper(named.Name!.Name[0]) ? named.Name.Name : ToPascalCase(named.Name.Name);

    /// <summary>The names of a record's properties or of an enum's values, in the schema's order.</summary>
    public static IReadOnlyList<string> GetMemberNames(AvroType named)
    {
        if (named.Kind == AvroKind.Enum)
        {
            return CreateUniqueNames(named.Symbols, reserved: []);
        }

        return CreateUniqueNames(
            named.Fields.Select(field => field.Name), reserved: [GetTypeName(named), .. BuiltInRecordMembers]);
    }

    /// <exception cref="NotSupportedException">The serializers have no .NET type for it.</exception>
    public static string FormatType(AvroField field) => FormatType(field.Type, UsesLogicalTypes(field));

    /// <returns>Null if the field has no default.</returns>
    public static string? FormatDefault(AvroField field) =>
        field.Default is { } value ? FormatValue(field.Type, value, UsesLogicalTypes(field)) : null;

    /// <summary>Returns the single non-null branch of a union. Other types are returned unchanged.</summary>
    /// <exception cref="NotSupportedException">There are several such branches, or none.</exception>
    public static AvroType WithoutNull(AvroType type)
    {
        var branches = type.Kind == AvroKind.Union ? type.Parts : [type];
        var nonNullBranches = branches.Where(branch => branch.Kind != AvroKind.Null).ToList();
        return nonNullBranches switch
        {
            [var only] => only,
            [] => throw new NotSupportedException("it is always null"),
            var several => throw new NotSupportedException(
                $"it is a union of {string.Join(" and ", several.Select(branch => branch.BranchName))}"),
        };
    }

    /// <summary>
    /// False if the default is invalid for the logical type, such as "" for a UUID. The field then has the underlying
    /// type.
    /// </summary>
    private static bool UsesLogicalTypes(AvroField field)
    {
        try
        {
            return field.Default is null || FormatValue(field.Type, field.Default, isLogical: true).Length > 0;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static string FormatType(AvroType type, bool isLogical)
    {
        if (isLogical && FindLogicalType(type) is { } logicalType)
        {
            return logicalType;
        }

        var isNullable = type.Parts.Any(branch => branch.Kind == AvroKind.Null);
        return type.Kind switch
        {
            AvroKind.Union when isNullable => FormatType(WithoutNull(type), isLogical) + "?",
            AvroKind.Union or AvroKind.Null => FormatType(WithoutNull(type), isLogical),
            AvroKind.Boolean => "bool",
            AvroKind.Bytes or AvroKind.Fixed => "byte[]",
            AvroKind.Record or AvroKind.Enum => FormatQualifiedName(type),
            AvroKind.Array => $"{GenericNamespace}.IReadOnlyList<{FormatType(type.Parts[0], isLogical)}>",
            AvroKind.Map => $"{GenericNamespace}.IReadOnlyDictionary<string, {FormatType(type.Parts[0], isLogical)}>",
            _ => type.KindName,
        };
    }

    private static string FormatQualifiedName(AvroType type)
    {
        var prefix = GetNamespace(type) is { } typeNamespace ? $"{typeNamespace}." : "";
        return $"global::{prefix}{GetTypeName(type)}";
    }

    /// <remarks>
    /// Nanosecond and local timestamps stay numbers. A .NET time type would lose nanosecond precision, and would shift
    /// local timestamps to UTC.
    /// </remarks>
    private static string? FindLogicalType(AvroType type) => (type.Kind, type.LogicalType) switch
    {
        _ when AvroLogical.GetPrecisionAndScale(type) is not null => Decimal,
        (_, "uuid") when AvroLogical.IsGuid(type) => Guid,
        (AvroKind.Int, "date") => Date,
        (AvroKind.Int, "time-millis") or (AvroKind.Long, "time-micros") => Time,
        (AvroKind.Long, "timestamp-millis" or "timestamp-micros") => Timestamp,
        _ => null,
    };

    /// <exception cref="FormatException">The value is not valid for the logical type.</exception>
    private static string FormatValue(AvroType type, JsonData value, bool isLogical) => type.Kind switch
    {
        _ when isLogical && FormatLogicalValue(type, value) is { } logical => logical,
        _ when value.Kind == JsonKind.Null => "null",
        AvroKind.Union => FormatValue(WithoutNull(type), value, isLogical),
        AvroKind.Float or AvroKind.Double =>
            $"{type.KindName}.Parse({ToStringLiteral(value.Text)}, global::System.Globalization.CultureInfo.InvariantCulture)",
        AvroKind.String => ToStringLiteral(value.Text),
        AvroKind.Bytes or AvroKind.Fixed => $"[{string.Join(", ", DecodeBytes(value))}]",
        AvroKind.Enum => $"{FormatType(type, isLogical)}.{GetMemberNames(type)[type.FindSymbol(value.Text)]}",
        AvroKind.Array =>
            $"[{string.Join(", ", value.Items.Select(item => FormatValue(type.Parts[0], item, isLogical)))}]",
        AvroKind.Map => FormatMapValue(type.Parts[0], value, isLogical),
        AvroKind.Record => FormatRecordValue(type, value, isLogical),
        _ => value.Text,
    };

    private static string FormatMapValue(AvroType valueType, JsonData map, bool isLogical)
    {
        var entries = map.Members.Select(
            member => $"[{ToStringLiteral(member.Key)}] = {FormatValue(valueType, member.Value, isLogical)}");
        return FormatObjectInitializer(
            $"{GenericNamespace}.Dictionary<string, {FormatType(valueType, isLogical)}>", entries);
    }

    private static string FormatRecordValue(AvroType type, JsonData record, bool isLogical)
    {
        var typeName = FormatType(type, isLogical);
        var assignments = new List<string>();
        foreach (var (field, propertyName) in type.Fields.Zip(GetMemberNames(type)))
        {
            if (record[field.Name] is { } value)
            {
                assignments.Add($"{propertyName} = {FormatValue(field.Type, value, UsesLogicalTypes(field))}");
            }
        }

        return FormatObjectInitializer(typeName, assignments);
    }

    /// <summary>Formats a logical type's value as C#, with the same conversions that the deserializers use.</summary>
    private static string? FormatLogicalValue(AvroType type, JsonData value)
    {
        switch (FindLogicalType(type))
        {
            case Decimal:
                var scale = AvroLogical.GetPrecisionAndScale(type)!.Value.Scale;
                var number = CompiledAvroHelpers.ToDecimal(DecodeBytes(value), scale, true);
                return string.Create(CultureInfo.InvariantCulture, $"{number}m");
            case Guid when type.Kind == AvroKind.Fixed:
                return $"new {Guid}(\"{CompiledAvroHelpers.GuidOf(DecodeBytes(value))}\")";
            case Guid:
                return $"new {Guid}(\"{CompiledAvroHelpers.GuidOf(value.Text)}\")";
            case Date:
                var date = CompiledAvroHelpers.ToDateOnly((int)ParseInt64(value));
                return $"{Date}.FromDayNumber({date.DayNumber})";
            case Time:
                var timeUnit = AvroLogical.GetTicksPerUnit(type, isTimeOfDay: true)!.Value;
                var time = CompiledAvroHelpers.ToTimeOnly(ParseInt64(value), timeUnit);
                return $"new {Time}({time.Ticks}L)";
            case Timestamp:
                var timestampUnit = AvroLogical.GetTicksPerUnit(type, isTimeOfDay: false)!.Value;
                var timestamp = CompiledAvroHelpers.ToDateTime(ParseInt64(value), timestampUnit);
                return $"new {Timestamp}({timestamp.Ticks}L, default)";
            default:
                return null;
        }
    }

    private static string FormatObjectInitializer(string type, IEnumerable<string> members) =>
        $"new {type} {{ {string.Join(", ", members)} }}";

    private static long ParseInt64(JsonData value) => long.Parse(value.Text, CultureInfo.InvariantCulture);

    private static byte[] DecodeBytes(JsonData value) => Encoding.Latin1.GetBytes(value.Text);
}
