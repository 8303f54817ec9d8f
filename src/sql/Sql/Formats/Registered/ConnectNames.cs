namespace Milena.Sql.Formats;

/// <summary>Kafka Connect's names for logical types that the schema formats lack.</summary>
internal static class ConnectNames
{
    public const string Decimal = "org.apache.kafka.connect.data.Decimal";
    public const string Date = "org.apache.kafka.connect.data.Date";
    public const string Time = "org.apache.kafka.connect.data.Time";
    public const string Timestamp = "org.apache.kafka.connect.data.Timestamp";

    /// <summary>Parameters of a decimal.</summary>
    public const string Scale = "scale";
    public const string Precision = "connect.decimal.precision";
}
