namespace Milena.Schemas;

/// <summary>
/// The names that Confluent's converter writes into Avro schemas, so that Connect's schemas can be restored from them.
/// </summary>
internal static class AvroNames
{
    public const string Namespace = "io.confluent.connect.avro";

    /// <summary>The name of an unnamed struct. Further ones in the same schema get a number appended.</summary>
    public const string Default = "ConnectDefault";

    /// <summary>
    /// The name of the entry records of a map that is written as a list, because Avro's own maps have only strings for
    /// keys.
    /// </summary>
    public const string MapEntry = "MapEntry";
    public const string Key = "key";
    public const string Value = "value";

    /// <summary>A struct with one field for each branch of a union, of which only one has a value.</summary>
    public const string Union = $"{Namespace}.Union";

    /// <summary>
    /// The schema parameter with the name of the enum that a string came from. Also the prefix of one parameter per
    /// symbol.
    /// </summary>
    public const string Enum = $"{Namespace}.Enum";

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
    public const string TimestampMillis = "timestamp-millis";
}
