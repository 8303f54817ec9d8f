namespace Milena.Schemas;

/// <summary>
/// The names that Confluent's converters write into schemas of all formats, so that Connect's types can be restored
/// from them.
/// </summary>
internal static class ConnectNames
{
    public const string Decimal = "org.apache.kafka.connect.data.Decimal";
    public const string Date = "org.apache.kafka.connect.data.Date";
    public const string Time = "org.apache.kafka.connect.data.Time";
    public const string Timestamp = "org.apache.kafka.connect.data.Timestamp";

    /// <summary>The parameters of a decimal.</summary>
    public const string Scale = "scale";
    public const string Precision = "connect.decimal.precision";
}
