using System.Globalization;
using System.Net;

namespace Milena.Security.Quotas;

/// <summary>Kafka's names for what can be limited.</summary>
public static class QuotaKeys
{
    /// <summary>Bytes per second that a client may produce, on each broker.</summary>
    public const string ProducerByteRate = "producer_byte_rate";

    /// <summary>Bytes per second that a client may fetch, on each broker.</summary>
    public const string ConsumerByteRate = "consumer_byte_rate";

    /// <summary>Percent of one thread's time that a client's requests may take, on each broker.</summary>
    public const string RequestPercentage = "request_percentage";

    /// <summary>Partitions per second that a client may create and delete.</summary>
    public const string ControllerMutationRate = "controller_mutation_rate";

    /// <summary>Connections per second that an address may open, on each broker.</summary>
    public const string ConnectionCreationRate = "connection_creation_rate";

    private const double IntegerTolerance = 1e-6;

    /// <summary>Whether the quota takes whole numbers only.</summary>
    private static bool IsIntegerQuota(string key) =>
        key is ProducerByteRate or ConsumerByteRate or ConnectionCreationRate;

    /// <summary>The quota keys that can be set for an entity.</summary>
    public static IReadOnlyList<string> Of(QuotaEntity entity) =>
        entity.Ip is null
            ? [ProducerByteRate, ConsumerByteRate, RequestPercentage, ControllerMutationRate]
            : [ConnectionCreationRate];

    /// <returns>An error message, or null if the value is valid.</returns>
    public static string? Check(QuotaEntity entity, string key, double value)
    {
        if (!Of(entity).Contains(key))
        {
            return $"There is no quota {key} for {entity}: it can have {string.Join(", ", Of(entity))}.";
        }

        if (entity.Ip is { Name: { } address } && !IPAddress.TryParse(address, out _))
        {
            return $"'{address}' is no IP address.";
        }

        if (!double.IsFinite(value) || value < 0)
        {
            return $"{value.ToString(CultureInfo.InvariantCulture)} is no value for {key}: it takes a number from 0.";
        }

        if (IsIntegerQuota(key) && Math.Abs(value - Math.Round(value)) > IntegerTolerance)
        {
            return $"{key} takes whole numbers only.";
        }

        return null;
    }
}
