using System.Globalization;
using System.Xml;
using Milena.Model;

namespace Milena.Client;

/// <summary>The Java client's settings that this client also has, each with the function that applies its text to the options.</summary>
/// <remarks>
/// Apply them in the order of their table, because some depend on earlier ones. A wrong text is a <see cref="FormatException"/> or an
/// <see cref="OverflowException"/>.
/// </remarks>
internal static class KafkaSettings
{
    private const int MaxInFlight = 5;

    /// <summary>The settings that producers and consumers both have.</summary>
    public static readonly Dictionary<string, Func<ClientOptions, string, ClientOptions>> OfClient = new()
    {
        ["client.id"] = (options, text) => options with { ClientId = text },
        ["metadata.max.age.ms"] = (options, text) => options with { MetadataMaxAge = Time(text) },
        ["request.timeout.ms"] = (options, text) => options with { RequestTimeout = Time(text) },
        ["default.api.timeout.ms"] = (options, text) => options with { CallTimeout = Time(text) },
        ["retry.backoff.ms"] = (options, text) => options with { RetryBackoff = Time(text) },
        ["retry.backoff.max.ms"] = (options, text) => options with { RetryBackoffMax = Time(text) },
        ["allow.auto.create.topics"] = (options, text) => options with { AllowTopicCreation = bool.Parse(text) },
    };

    public static readonly Dictionary<string, Func<ProducerOptions, string, ProducerOptions>> OfProducer = new()
    {
        ["acks"] = (options, text) =>
        {
            var acks = text == "all" ? (short)-1 : short.Parse(text, CultureInfo.InvariantCulture);
            return options with { Acks = acks, Idempotent = options.Idempotent && acks == -1 };
        },
        ["enable.idempotence"] = (options, text) => options with { Idempotent = bool.Parse(text) },
        ["max.in.flight.requests.per.connection"] = (options, text) =>
            options with { MaxInFlight = Number(text), Idempotent = options.Idempotent && Number(text) <= MaxInFlight },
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

    public static readonly Dictionary<string, Func<ConsumerOptions, string, ConsumerOptions>> OfConsumer = new()
    {
        // The group is no option. Callers read it themselves.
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

    private static int Number(string text) => int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    /// <summary>Configurations write Java's largest <c>long</c> for "never". It is cut to 24 days, which timers can count.</summary>
    private static TimeSpan Time(string text)
    {
        var ms = long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (ms < 0)
        {
            throw new FormatException("It must not be negative.");
        }

        return TimeSpan.FromMilliseconds(Math.Min(ms, int.MaxValue));
    }

    private static T Name<T>(string text)
        where T : struct, Enum
    {
        if (!Enum.GetNames<T>().Contains(text, StringComparer.OrdinalIgnoreCase))
        {
            throw new FormatException($"It must be one of {string.Join(", ", Enum.GetNames<T>()).ToLowerInvariant()}.");
        }

        return Enum.Parse<T>(text, ignoreCase: true);
    }

    private static int Choice(string text, params string[] choices)
    {
        var index = Array.FindIndex(choices, choice => choice.Equals(text, StringComparison.OrdinalIgnoreCase));
        if (index < 0)
        {
            throw new FormatException($"It must be one of {string.Join(", ", choices)}.");
        }

        return index;
    }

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
            assignor => assignor.Name.Replace("-", "", StringComparison.Ordinal)
                .Equals(name.Replace("-", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase))
            ?? throw new FormatException($"It must be one of {string.Join(", ", all.Select(assignor => assignor.Name))}.");
    }
}
