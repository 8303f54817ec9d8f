using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>The names that Confluent's converter writes into Avro schemas, so that Connect's schemas can be restored from them.</summary>
internal static class AvroNames
{
    public const string Space = "io.confluent.connect.avro";

    /// <summary>The name of an unnamed struct. Further ones in the same schema get a number appended.</summary>
    public const string Default = "ConnectDefault";

    /// <summary>The name of the entry records of a map with non-string keys, which is written as a list.</summary>
    public const string MapEntry = "MapEntry";
    public const string Key = "key";
    public const string Value = "value";

    /// <summary>A struct with one field for each branch of a union, of which one has a value.</summary>
    public const string Union = $"{Space}.Union";

    /// <summary>The schema parameter with the name of the enum that a string came from. Also the prefix of one parameter per symbol.</summary>
    public const string Enum = $"{Space}.Enum";

    public const string ConnectType = "connect.type";
    public const string ConnectInternalType = "connect.internal.type";
    public const string ConnectName = "connect.name";
    public const string ConnectVersion = "connect.version";
    public const string ConnectDoc = "connect.doc";
    public const string ConnectParameters = "connect.parameters";
    public const string ConnectDefault = "connect.default";

    public const string LogicalType = "logicalType";
    public const string Scale = "scale";
    public const string Precision = "precision";
    public const string DecimalType = "decimal";
    public const string DateType = "date";
    public const string TimeMillis = "time-millis";
    public const string TimeMicros = "time-micros";
    public const string TimestampMillis = "timestamp-millis";
    public const string TimestampMicros = "timestamp-micros";

    /// <summary>The schema parameter with a decimal's precision, if that is not the default.</summary>
    public const string PrecisionParameter = "connect.decimal.precision";
    public const int DefaultPrecision = 64;

    /// <summary>For a union of null and one other type, returns that type: Connect treats it as an optional value.</summary>
    public static AvroType? FindOptional(AvroType type) => type is { Kind: AvroKind.Union, Parts: [var first, var second] }
        ? first.Kind == AvroKind.Null ? second : second.Kind == AvroKind.Null ? first : null
        : null;

    public static bool IsMapEntry(AvroType type) => type.Kind == AvroKind.Record
        && ((type.Name!.Name == MapEntry && type.Name.Space == Space) || TextOf(type, ConnectInternalType) == MapEntry)
        && type.FindField(Key) >= 0 && type.FindField(Value) >= 0 && type.Fields.Count == 2;

    /// <summary>The field of a union's struct that stands for a branch.</summary>
    public static string FieldOf(AvroType branch, bool isEnhanced) =>
        branch.Kind is AvroKind.Record or AvroKind.Enum && !isEnhanced ? branch.Name!.Name : branch.BranchName;

    public static string? TextOf(AvroType type, string property) =>
        type.Properties.TryGetValue(property, out var value) && value.Kind == JsonKind.Text ? value.Text : null;

    public static int? NumberOf(AvroType type, string property) =>
        type.Properties.TryGetValue(property, out var value) && value.Kind == JsonKind.Number && int.TryParse(value.Text, out var number)
            ? number
            : null;

    /// <summary>The scale of a decimal, including one that Avro cannot represent because its scale exceeds its precision.</summary>
    public static int? ScaleOf(AvroType type) => TextOf(type, LogicalType) == DecimalType ? NumberOf(type, Scale) ?? 0
        : type.Properties.TryGetValue(ConnectParameters, out var parameters) && TextOf(type, ConnectName) == LogicalTypes.Decimal
            && int.TryParse(parameters.TextOf(Scale), out var scale)
            ? scale
        : null;
}
