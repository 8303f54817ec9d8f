using System.Text.Json;

namespace Milena.RestProxy.V3.Resources;

/// <summary>Converts to and from the names of Kafka's Java enums, which the API uses.</summary>
internal static class Names
{
    public static string Of(ConfigSource source) => source switch
    {
        ConfigSource.Topic => "DYNAMIC_TOPIC_CONFIG",
        ConfigSource.Broker => "DYNAMIC_BROKER_CONFIG",
        ConfigSource.AllBrokers => "DYNAMIC_DEFAULT_BROKER_CONFIG",
        ConfigSource.StartOfBroker => "STATIC_BROKER_CONFIG",
        ConfigSource.Default => "DEFAULT_CONFIG",
        ConfigSource.BrokerLogger => "DYNAMIC_BROKER_LOGGER_CONFIG",
        ConfigSource.ClientMetrics => "DYNAMIC_CLIENT_METRICS_CONFIG",
        ConfigSource.Group => "DYNAMIC_GROUP_CONFIG",
        _ => "UNKNOWN",
    };

    /// <summary>Converts an enum value such as <c>DescribeConfigs</c> to <c>DESCRIBE_CONFIGS</c>.</summary>
    public static string Of<T>(T value)
        where T : struct, Enum => ToUpperSnakeCase($"{value}");

    /// <summary>Like <see cref="Of{T}(T)"/>, for names that brokers send, such as <c>PreparingRebalance</c>.</summary>
    public static string ToUpperSnakeCase(string name) => JsonNamingPolicy.SnakeCaseUpper.ConvertName(name);

    /// <summary>Reads what <see cref="Of{T}(T)"/> writes, ignoring case.</summary>
    public static bool TryParse<T>(string name, out T value)
        where T : struct, Enum
    {
        var memberName = name.Replace("_", "", StringComparison.Ordinal);
        if (!Enum.TryParse(memberName, ignoreCase: true, out value))
        {
            return false;
        }

        // Enum.TryParse also accepts numbers.
        return Enum.IsDefined(value) && !char.IsAsciiDigit(name[0]);
    }
}
