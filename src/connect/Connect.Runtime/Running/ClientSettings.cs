using System.Globalization;
using System.Xml;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Reads the Java client's settings that Milena's client also has: <c>producer.*</c> and <c>consumer.*</c> of a worker, and
/// <c>.override.*</c> of a connector. Other settings have no effect, and <see cref="Ignored"/> names them.
/// </summary>
internal static class ClientSettings
{
    public const string ProducerPrefix = "producer.override.";
    public const string ConsumerPrefix = "consumer.override.";
    public const string AdminPrefix = "admin.override.";

    private const string WorkersProducer = "producer.";
    private const string WorkersConsumer = "consumer.";

    private const int MostInFlight = 5;

    /// <summary>Shorter than Kafka's 45 s, because the partitions of a killed task wait this long for another task.</summary>
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A connector cannot override these: it would go to another cluster, or have other rights, than its configuration says.</summary>
    private static readonly HashSet<string> OfIdentity = ["bootstrap.servers", "sasl.jaas.config", "ssl.keystore.location", "ssl.keystore.key"];

    /// <summary>The settings that producers and consumers both have.</summary>
    private static readonly Dictionary<string, Func<ClientOptions, string, ClientOptions>> OfClient = new()
    {
        ["client.id"] = (options, text) => options with { ClientId = text },
        ["metadata.max.age.ms"] = (options, text) => options with { MetadataMaxAge = Time(text) },
        ["request.timeout.ms"] = (options, text) => options with { RequestTimeout = Time(text) },
        ["default.api.timeout.ms"] = (options, text) => options with { CallTimeout = Time(text) },
        ["retry.backoff.ms"] = (options, text) => options with { RetryBackoff = Time(text) },
        ["retry.backoff.max.ms"] = (options, text) => options with { RetryBackoffMax = Time(text) },
        ["allow.auto.create.topics"] = (options, text) => options with { AllowTopicCreation = bool.Parse(text) },
    };

    private static readonly Dictionary<string, Func<ProducerOptions, string, ProducerOptions>> OfProducer = new()
    {
        ["acks"] = (options, text) =>
            (text == "all" ? (short)-1 : short.Parse(text, CultureInfo.InvariantCulture)) is var acks
                ? options with { Acks = acks, Idempotent = options.Idempotent && acks == -1 }
                : options,
        ["enable.idempotence"] = (options, text) => options with { Idempotent = bool.Parse(text) },
        ["max.in.flight.requests.per.connection"] = (options, text) =>
            Number(text) is var most ? options with { MaxInFlight = most, Idempotent = options.Idempotent && most <= MostInFlight } : options,
        ["linger.ms"] = (options, text) => options with { Linger = Time(text) },
        ["batch.size"] = (options, text) => options with { BatchBytes = Number(text) },
        ["buffer.memory"] = (options, text) => options with { BufferBytes = long.Parse(text, CultureInfo.InvariantCulture) },
        ["max.request.size"] = (options, text) => options with { MaxRequestBytes = Number(text) },
        ["delivery.timeout.ms"] = (options, text) => options with { DeliveryTimeout = Time(text) },
        ["transaction.timeout.ms"] = (options, text) => options with { TransactionTimeout = Time(text) },
        ["compression.type"] = (options, text) => options with { Compression = Name<CompressionCodec>(text) },
        ["compression.gzip.level"] = (options, text) =>
            options.Compression == CompressionCodec.Gzip ? options with { CompressionLevel = Number(text) } : options,
        ["compression.lz4.level"] = (options, text) =>
            options.Compression == CompressionCodec.Lz4 ? options with { CompressionLevel = Number(text) } : options,
        ["compression.zstd.level"] = (options, text) =>
            options.Compression == CompressionCodec.Zstd ? options with { CompressionLevel = Number(text) } : options,
        ["partitioner.ignore.keys"] = (options, text) => bool.Parse(text) ? options with { Partitioner = Partitioners.Random } : options,
    };

    private static readonly Dictionary<string, Func<ConsumerOptions, string, ConsumerOptions>> OfConsumer = new()
    {
        // Read by SinkGroup.
        ["group.id"] = (options, _) => options,
        ["auto.offset.reset"] = (options, text) => options with { OffsetReset = Reset(text) },
        ["isolation.level"] = (options, text) => options with { ReadCommitted = Choice(text, "read_uncommitted", "read_committed") == 1 },
        ["group.protocol"] = (options, text) => options with { GroupProtocol = Name<GroupProtocol>(text) },
        ["partition.assignment.strategy"] = (options, text) =>
            options with { Assignors = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(AssignorOf)] },
        ["session.timeout.ms"] = (options, text) => options with { SessionTimeout = Time(text) },
        ["heartbeat.interval.ms"] = (options, text) => options with { HeartbeatInterval = Time(text) },
        ["max.poll.interval.ms"] = (options, text) => options with { MaxPollInterval = Time(text) },
        ["max.poll.records"] = (options, text) => options with { MaxBatchRecords = Number(text) },
        ["group.instance.id"] = (options, text) => options with { InstanceId = text },
        ["client.rack"] = (options, text) => options with { Rack = text },
        ["fetch.min.bytes"] = (options, text) => options with { MinBytes = Number(text) },
        ["fetch.max.bytes"] = (options, text) => options with { MaxBytes = Number(text) },
        ["fetch.max.wait.ms"] = (options, text) => options with { MaxWait = Time(text) },
        ["max.partition.fetch.bytes"] = (options, text) => options with { MaxPartitionBytes = Number(text) },
        ["check.crcs"] = (options, text) => options with { CheckCrcs = bool.Parse(text) },
    };

    /// <param name="worker">Applies where the connector has no override.</param>
    /// <exception cref="ConfigException">A value is wrong.</exception>
    public static ProducerOptions ProducerOf(IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker) =>
        Read(connector, ProducerPrefix, OfProducer, Read(worker, WorkersProducer, OfProducer, new ProducerOptions()));

    /// <inheritdoc cref="ProducerOf"/>
    public static ConsumerOptions ConsumerOf(IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker) =>
        Read(
            connector, ConsumerPrefix, OfConsumer,
            Read(worker, WorkersConsumer, OfConsumer, new ConsumerOptions { AutoCommitInterval = TimeSpan.Zero, SessionTimeout = SessionTimeout }));

    /// <summary>The options of the client under a task's producer or consumer.</summary>
    /// <param name="prefix"><see cref="ProducerPrefix"/> or <see cref="ConsumerPrefix"/>.</param>
    /// <param name="usual">The options of the worker's own client.</param>
    /// <exception cref="ConfigException">A value is wrong, or the connector names another cluster or login.</exception>
    public static ClientOptions ClientOf(
        string prefix, IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker, ClientOptions usual) =>
        connector.Under(prefix).FirstOrDefault(one => OfIdentity.Contains(one.Key) && !string.IsNullOrEmpty(one.Value)).Key is { } name
            ? throw new ConfigException($"{prefix}{name} cannot be set: connectors use the cluster and the login of their worker. Remove it.")
            : Read(connector, prefix, OfClient, Read(worker, prefix == ProducerPrefix ? WorkersProducer : WorkersConsumer, OfClient, usual));

    /// <summary>The names of the client settings that Milena's client does not have, of a connector and of its worker.</summary>
    public static IEnumerable<string> Ignored(IReadOnlyDictionary<string, string?> connector, IReadOnlyDictionary<string, string?> worker)
    {
        var (producer, consumer) = (OfProducer.Keys.Concat(OfClient.Keys), OfConsumer.Keys.Concat(OfClient.Keys));
        return Others(connector, ProducerPrefix, producer).Concat(Others(connector, ConsumerPrefix, consumer))
            .Concat(Others(connector, AdminPrefix, []))
            .Concat(Others(worker, WorkersProducer, producer)).Concat(Others(worker, WorkersConsumer, consumer));

        static IEnumerable<string> Others(IReadOnlyDictionary<string, string?> settings, string prefix, IEnumerable<string> known) =>
            settings.Under(prefix).Keys.Except(known).Order(StringComparer.Ordinal).Select(name => prefix + name);
    }

    private static T Read<T>(IReadOnlyDictionary<string, string?> settings, string prefix, Dictionary<string, Func<T, string, T>> known, T options)
    {
        var given = settings.Under(prefix);
        // Apply the settings in the order of their table, because some depend on earlier ones.
        foreach (var (name, read) in known)
        {
            if (given.GetValueOrDefault(name) is { } text)
            {
                try
                {
                    options = read(options, text.Trim());
                }
                catch (Exception e) when (e is FormatException or OverflowException)
                {
                    throw new ConfigException(prefix + name, text, e.Message);
                }
            }
        }

        return options;
    }

    private static int Number(string text) => int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    /// <summary>Configurations write Java's largest <c>long</c> for "never". It is cut to 24 days, which timers can count.</summary>
    private static TimeSpan Time(string text) =>
        long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) is var ms and >= 0
            ? TimeSpan.FromMilliseconds(Math.Min(ms, int.MaxValue))
            : throw new FormatException("It must not be negative.");

    private static T Name<T>(string text)
        where T : struct, Enum =>
        Enum.GetNames<T>().Contains(text, StringComparer.OrdinalIgnoreCase)
            ? Enum.Parse<T>(text, ignoreCase: true)
            : throw new FormatException($"It must be one of {string.Join(", ", Enum.GetNames<T>()).ToLowerInvariant()}.");

    private static int Choice(string text, params string[] choices) =>
        Array.FindIndex(choices, choice => choice.Equals(text, StringComparison.OrdinalIgnoreCase)) is var index and >= 0
            ? index
            : throw new FormatException($"It must be one of {string.Join(", ", choices)}.");

    private static OffsetReset Reset(string text)
    {
        const string ByDuration = "by_duration:";
        return text.StartsWith(ByDuration, StringComparison.OrdinalIgnoreCase)
            ? OffsetReset.ByDuration(XmlConvert.ToTimeSpan(text[ByDuration.Length..]))
            : Choice(text, "earliest", "latest", "none") switch { 0 => OffsetReset.Earliest, 1 => OffsetReset.Latest, _ => OffsetReset.None };
    }

    /// <param name="text">A class of the Java client, or the strategy's own name.</param>
    private static Assignor AssignorOf(string text)
    {
        Assignor[] all = [Assignor.Range, Assignor.RoundRobin, Assignor.Sticky, Assignor.CooperativeSticky];
        var name = text[(text.LastIndexOf('.') + 1)..].Replace("Assignor", "", StringComparison.Ordinal);
        return Array.Find(
            all,
            one => one.Name.Replace("-", "", StringComparison.Ordinal)
                .Equals(name.Replace("-", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase))
            ?? throw new FormatException($"It must be one of {string.Join(", ", all.Select(one => one.Name))}.");
    }
}
