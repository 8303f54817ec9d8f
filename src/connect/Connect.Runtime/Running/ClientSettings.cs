using Milena.Client;
using Milena.Connect.Api;
using static Milena.Client.KafkaSettings;

namespace Milena.Connect.Runtime;

/// <summary>
/// Reads the Java client's settings that Milena's client also has: <c>producer.*</c> and <c>consumer.*</c> of a worker,
/// and <c>.override.*</c> of a connector. Other settings have no effect, and get a warning.
/// </summary>
internal static class ClientSettings
{
    public const string ProducerPrefix = "producer.override.";
    public const string ConsumerPrefix = "consumer.override.";
    public const string AdminPrefix = "admin.override.";
    public const string WorkerProducerPrefix = "producer.";
    public const string WorkerConsumerPrefix = "consumer.";

    /// <summary>
    /// Shorter than Kafka's 45 s, because the partitions of a killed task wait this long for another task.
    /// </summary>
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The settings that select a cluster or an identity. Connectors always use their worker's, so an override is
    /// rejected: ignoring it would run the connector with a different cluster or permissions than it specifies.
    /// </summary>
    private static readonly HashSet<string> IdentityKeys =
        ["bootstrap.servers", "sasl.jaas.config", "ssl.keystore.location", "ssl.keystore.key"];

    /// <summary>The keys that have an effect on a producer, without a prefix.</summary>
    public static IEnumerable<string> ProducerKeys => ProducerSetters.Keys.Concat(ClientSetters.Keys);

    /// <summary>The keys that have an effect on a consumer, without a prefix.</summary>
    public static IEnumerable<string> ConsumerKeys => ConsumerSetters.Keys.Concat(ClientSetters.Keys);

    /// <param name="worker">Applies where the connector has no override.</param>
    /// <exception cref="ConfigException">A value is wrong.</exception>
    public static ProducerOptions ReadProducerOptions(
        IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker)
    {
        var workerOptions = ApplySettings(worker, WorkerProducerPrefix, ProducerSetters, new ProducerOptions());
        return ApplySettings(connector, ProducerPrefix, ProducerSetters, workerOptions);
    }

    /// <inheritdoc cref="ReadProducerOptions"/>
    public static ConsumerOptions ReadConsumerOptions(
        IReadOnlyDictionary<string, string?> connector,
        IReadOnlyDictionary<string, string?> worker,
        bool isExactlyOnce = false)
    {
        var defaults = new ConsumerOptions
        {
            AutoCommitInterval = TimeSpan.Zero,
            SessionTimeout = SessionTimeout,
            ReadCommitted = isExactlyOnce,
        };
        var workerOptions = ApplySettings(worker, WorkerConsumerPrefix, ConsumerSetters, defaults);
        return ApplySettings(connector, ConsumerPrefix, ConsumerSetters, workerOptions);
    }

    /// <summary>The options of the client under a task's producer or consumer.</summary>
    /// <param name="prefix"><see cref="ProducerPrefix"/> or <see cref="ConsumerPrefix"/>.</param>
    /// <param name="defaults">The options of the worker's own client.</param>
    /// <exception cref="ConfigException">A value is wrong, or the connector names another cluster or login.</exception>
    public static ClientOptions ReadClientOptions(
        string prefix,
        IReadOnlyDictionary<string, string?> connector,
        IReadOnlyDictionary<string, string?> worker,
        ClientOptions defaults)
    {
        foreach (var (name, value) in connector.Under(prefix))
        {
            if (IdentityKeys.Contains(name) && !string.IsNullOrEmpty(value))
            {
                throw new ConfigException(
                    $"{prefix}{name} cannot be set: connectors use the cluster and the credentials of their worker. Remove it.");
            }
        }

        var workerPrefix = prefix == ProducerPrefix ? WorkerProducerPrefix : WorkerConsumerPrefix;
        var workerOptions = ApplySettings(worker, workerPrefix, ClientSetters, defaults);
        return ApplySettings(connector, prefix, ClientSetters, workerOptions);
    }

    private static T ApplySettings<T>(
        IReadOnlyDictionary<string, string?> settings,
        string prefix,
        Dictionary<string, Func<T, string, T>> setters,
        T options)
    {
        var values = settings.Under(prefix);
        // Apply the settings in the order of their table, because some depend on earlier ones.
        foreach (var (name, setOption) in setters)
        {
            if (values.GetValueOrDefault(name) is { } text)
            {
                try
                {
                    options = setOption(options, text.Trim());
                }
                catch (Exception e) when (e is FormatException or OverflowException)
                {
                    throw new ConfigException(prefix + name, text, e.Message);
                }
            }
        }

        return options;
    }
}
