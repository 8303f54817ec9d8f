using System.Globalization;
using System.Xml;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Maps the names of the supported Java client settings to functions that parse a value and apply it to the options.
/// </summary>
/// <remarks>
/// Apply the settings in table order, because some depend on earlier ones. An invalid value throws a
/// <see cref="FormatException"/> or an <see cref="OverflowException"/>.
/// </remarks>
internal static class KafkaSettings
{
    private const int MaxIdempotentInFlight = 5;

    /// <summary>The settings that producers and consumers both have.</summary>
    public static readonly Dictionary<string, Func<ClientOptions, string, ClientOptions>> ClientSetters = new()
    {
        ["client.id"] = (options, text) => options with { ClientId = text },
        ["metadata.max.age.ms"] = (options, text) => options with { MetadataMaxAge = ParseDuration(text) },
        ["request.timeout.ms"] = (options, text) => options with { RequestTimeout = ParseDuration(text) },
        ["default.api.timeout.ms"] = (options, text) => options with { CallTimeout = ParseDuration(text) },
        ["retry.backoff.ms"] = (options, text) => options with { RetryBackoff = ParseDuration(text) },
        ["retry.backoff.max.ms"] = (options, text) => options with { RetryBackoffMax = ParseDuration(text) },
        ["allow.auto.create.topics"] = (options, text) => options with { AllowTopicCreation = bool.Parse(text) },
    };

    public static readonly Dictionary<string, Func<ProducerOptions, string, ProducerOptions>> ProducerSetters = new()
    {
        ["acks"] = ApplyAcks,
        ["enable.idempotence"] = (options, text) => options with { Idempotent = bool.Parse(text) },
        ["max.in.flight.requests.per.connection"] = (options, text) =>
            options with
            {
                MaxInFlight = ParseInt(text),
                Idempotent = options.Idempotent && ParseInt(text) <= MaxIdempotentInFlight,
            },
        ["linger.ms"] = (options, text) => options with { Linger = ParseDuration(text) },
        ["batch.size"] = (options, text) => options with { BatchBytes = ParseInt(text) },
        ["buffer.memory"] = (options, text) =>
            options with { BufferBytes = long.Parse(text, CultureInfo.InvariantCulture) },
        ["max.request.size"] = (options, text) => options with { MaxRequestBytes = ParseInt(text) },
        ["delivery.timeout.ms"] = (options, text) => options with { DeliveryTimeout = ParseDuration(text) },
        ["transaction.timeout.ms"] = (options, text) => options with { TransactionTimeout = ParseDuration(text) },
        ["compression.type"] = (options, text) => options with { Compression = ParseEnum<CompressionCodec>(text) },
        ["compression.gzip.level"] = (options, text) => ApplyCompressionLevel(options, CompressionCodec.Gzip, text),
        ["compression.lz4.level"] = (options, text) => ApplyCompressionLevel(options, CompressionCodec.Lz4, text),
        ["compression.zstd.level"] = (options, text) => ApplyCompressionLevel(options, CompressionCodec.Zstd, text),
        ["partitioner.ignore.keys"] = ApplyIgnoreKeys,
    };

    public static readonly Dictionary<string, Func<ConsumerOptions, string, ConsumerOptions>> ConsumerSetters = new()
    {
        // The group id is not part of ConsumerOptions. Callers read this setting themselves.
        ["group.id"] = (options, _) => options,
        ["auto.offset.reset"] = (options, text) => options with { OffsetReset = ParseOffsetReset(text) },
        ["isolation.level"] = (options, text) =>
            options with
            {
                ReadCommitted = ParseChoice(text, "read_uncommitted", "read_committed") == "read_committed",
            },
        ["group.protocol"] = (options, text) => options with { GroupProtocol = ParseEnum<GroupProtocol>(text) },
        ["partition.assignment.strategy"] = (options, text) =>
            options with { Assignors = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(ParseAssignor)] },
        ["session.timeout.ms"] = (options, text) => options with { SessionTimeout = ParseDuration(text) },
        ["heartbeat.interval.ms"] = (options, text) => options with { HeartbeatInterval = ParseDuration(text) },
        ["max.poll.interval.ms"] = (options, text) => options with { MaxPollInterval = ParseDuration(text) },
        ["max.poll.records"] = (options, text) => options with { MaxBatchRecords = ParseInt(text) },
        ["group.instance.id"] = (options, text) => options with { InstanceId = text },
        ["client.rack"] = (options, text) => options with { Rack = text },
        ["fetch.min.bytes"] = (options, text) => options with { MinBytes = ParseInt(text) },
        ["fetch.max.bytes"] = (options, text) => options with { MaxBytes = ParseInt(text) },
        ["fetch.max.wait.ms"] = (options, text) => options with { MaxWait = ParseDuration(text) },
        ["max.partition.fetch.bytes"] = (options, text) => options with { MaxPartitionBytes = ParseInt(text) },
        ["check.crcs"] = (options, text) => options with { CheckCrcs = bool.Parse(text) },
    };

    private static ProducerOptions ApplyAcks(ProducerOptions options, string text)
    {
        const short allReplicas = -1;
        var acks = text == "all" ? allReplicas : short.Parse(text, CultureInfo.InvariantCulture);
        return options with { Acks = acks, Idempotent = options.Idempotent && acks == allReplicas };
    }

    private static ProducerOptions ApplyCompressionLevel(ProducerOptions options, CompressionCodec codec, string text)
    {
        if (options.Compression != codec)
        {
            return options;
        }

        return options with { CompressionLevel = ParseInt(text) };
    }

    private static ProducerOptions ApplyIgnoreKeys(ProducerOptions options, string text) =>
        bool.Parse(text) ? options with { Partitioner = Partitioners.Random } : options;

    private static int ParseInt(string text) =>
        int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    /// <summary>
    /// Parses milliseconds. Configurations use Java's largest <c>long</c> to mean "never", so the value is capped at
    /// about 24 days, which timers support.
    /// </summary>
    private static TimeSpan ParseDuration(string text)
    {
        var ms = long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (ms < 0)
        {
            throw new FormatException("It must not be negative.");
        }

        return TimeSpan.FromMilliseconds(Math.Min(ms, int.MaxValue));
    }

    private static T ParseEnum<T>(string text)
        where T : struct, Enum
    {
        if (!Enum.GetNames<T>().Contains(text, StringComparer.OrdinalIgnoreCase))
        {
            throw new FormatException($"It must be one of {string.Join(", ", Enum.GetNames<T>()).ToLowerInvariant()}.");
        }

        return Enum.Parse<T>(text, ignoreCase: true);
    }

    /// <returns>The choice that equals the text, ignoring case.</returns>
    private static string ParseChoice(string text, params string[] choices)
    {
        var index = Array.FindIndex(choices, choice => choice.Equals(text, StringComparison.OrdinalIgnoreCase));
        if (index < 0)
        {
            throw new FormatException($"It must be one of {string.Join(", ", choices)}.");
        }

        return choices[index];
    }

    private static OffsetReset ParseOffsetReset(string text)
    {
        const string ByDuration = "by_duration:";
        if (text.StartsWith(ByDuration, StringComparison.OrdinalIgnoreCase))
        {
            return OffsetReset.ByDuration(XmlConvert.ToTimeSpan(text[ByDuration.Length..]));
        }

        return ParseChoice(text, "earliest", "latest", "none") switch
        {
            "earliest" => OffsetReset.Earliest,
            "latest" => OffsetReset.Latest,
            _ => OffsetReset.None,
        };
    }

    /// <param name="text">A class of the Java client, or the strategy's own name.</param>
    private static Assignor ParseAssignor(string text)
    {
        Assignor[] all = [Assignor.Range, Assignor.RoundRobin, Assignor.Sticky, Assignor.CooperativeSticky];
        var unqualifiedName = text[(text.LastIndexOf('.') + 1)..];
        var name = RemoveHyphens(unqualifiedName.Replace("Assignor", "", StringComparison.Ordinal));
        foreach (var assignor in all)
        {
            if (RemoveHyphens(assignor.Name).Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return assignor;
            }
        }

        throw new FormatException($"It must be one of {string.Join(", ", all.Select(assignor => assignor.Name))}.");
    }

    private static string RemoveHyphens(string text) => text.Replace("-", "", StringComparison.Ordinal);
}
