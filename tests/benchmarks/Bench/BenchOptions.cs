using System.Globalization;
using Confluent.Kafka;

namespace Milena.Bench;

/// <summary>What to measure.</summary>
public enum Command
{
    Help,
    Produce,
    Consume,
    Latency,
    All,
    Idle,
    Compact,
    Clients,
    Groups,
    Share,
    Large,
}

/// <summary>The parsed command line of <c>bench</c>.</summary>
public sealed record BenchOptions(Command Command, string Bootstrap)
{
    private const int MaxRecordBytes = 64 << 20;
    private const int MaxPartitions = 10_000;
    private const int MaxNodes = 100;
    private const int MaxMembers = 1000;
    private const int MaxKeys = 10_000_000;
    private const double MaxSeconds = 86_400;
    private const double MaxRate = 10_000_000;

    public const string Help = """
        bench: how fast a Kafka broker takes and gives records, seen from one client

        usage: bench produce|consume|share|latency|all|clients|groups --bootstrap HOST:PORT [options]
               bench compact --bootstrap HOST:PORT --data DIR [options]
               bench idle|large [options]
               bench compare [options]

          produce   records taken: throughput, and the time until each is acknowledged
          consume   records given: throughput of reading a topic from its beginning to its end
          share     records given to the members of a share group, until it has accepted the whole topic: throughput
          latency   the time from when a record was due to be sent until a consumer has it, at a fixed rate
          all       produce, consume, produce at the fixed rate, latency
          compact   compaction of a topic of one partition: its speed, and how long records of another topic wait meanwhile
          clients   the same records through Confluent.Kafka and Milena.Client, in turns: throughput, processor time and memory of each;
                    without --bootstrap, a node in this process, which Milena.Client also reaches without a socket
          groups    rebalances of a group: the time until each member has its part of the partitions
          idle      starts nodes on this machine, which nobody uses: what each of them costs among so many
          large     starts many nodes in racks, and takes them through a steady load, a rolling restart and the loss of a rack
          compare   starts Milena and Kafka, and measures the README's table; "bench compare --help" has its options

          --sizes N,...        bytes of a record's value                        (default: 1024)
          --partitions N,...   partitions of the topic; idle: 0 for no topic    (default: 1; idle: 0; large: 5000)
          --codecs NAME,...    none, gzip, snappy, lz4, zstd                    (default: none)
          --acks 0|1|all       who must have a record before it counts          (default: all)
          --seconds S          how long each run sends, or looks                (default: 10)
          --records N          how many records each run sends, instead of --seconds
          --warm-up S          seconds before each run that do not count        (default: 2; large: 30)
          --rate N             records a second; produce: default as many as possible; latency and all: default 1000; large: 20
          --linger-ms MS       how long the client collects a batch             (default: 5; at a fixed rate: 0)
          --batch-bytes N      most bytes of a batch                            (default: 1000000)
          --replication N      replicas of each partition                       (default: 1; idle and large: 3)
          --timeout S          seconds to wait for a response                   (default: 10)
          --nodes N,...        idle: how many nodes, in one cluster that grows  (default: 3,6,9)
                               large: how many nodes                            (default: 50)
          --members N          groups: how many members join at once            (default: 50)
                               share: how many consumers the group has          (default: 4)
          --data DIR           compact: the broker's log directory on this machine
          --akka ADDRESS       clients: measure Akka remoting too, such as akka.tcp://milena@127.0.0.1:4053
          --keys N             compact: how many keys the records have          (default: 100000)
          --set KEY=VALUE      any setting of the client (librdkafka's names), such as security.protocol; idle and large: of the nodes
          --json               the results as JSON instead of a table
          --help               this text
        """;

    public IReadOnlyList<int> Sizes { get; init; } = [1024];

    public IReadOnlyList<int> Partitions { get; init; } = [1];

    public IReadOnlyList<CompressionType> Codecs { get; init; } = [CompressionType.None];

    public Acks Acks { get; init; } = Acks.All;

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of records per run, or null to run for <see cref="Duration"/>.</summary>
    public long? Records { get; init; }

    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Records a second; null: the command's default.</summary>
    public double? Rate { get; init; }

    /// <summary>The producer's linger time, or null for the run's default.</summary>
    public double? LingerMs { get; init; }

    public int BatchBytes { get; init; } = 1_000_000;

    public short Replication { get; init; } = 1;

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The cluster sizes to measure, in ascending order.</summary>
    public IReadOnlyList<int> Nodes { get; init; } = [3, 6, 9];

    /// <summary>The number of group members.</summary>
    public int Members { get; init; } = 50;

    /// <summary>The broker's log directory.</summary>
    public string Data { get; init; } = "";

    /// <summary>The broker's address for Akka remoting; empty where that is not measured.</summary>
    public string Akka { get; init; } = "";

    public int Keys { get; init; } = 100_000;

    /// <summary>The <c>--set</c> values. They configure the client or, if the command starts nodes, those.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Settings { get; init; } = [];

    public bool Json { get; init; }

    /// <exception cref="BenchException">
    /// The arguments are not understood; the message says which, in one line.
    /// </exception>
    public static BenchOptions Parse(IReadOnlyList<string> arguments)
    {
        if (arguments.Count == 0 || arguments.Any(argument => argument is "--help" or "-h" or "help"))
        {
            return new BenchOptions(Command.Help, "");
        }

        var command = arguments[0] switch
        {
            "produce" => Command.Produce,
            "consume" => Command.Consume,
            "latency" => Command.Latency,
            "all" => Command.All,
            "idle" => Command.Idle,
            "large" => Command.Large,
            "compact" => Command.Compact,
            "clients" => Command.Clients,
            "groups" => Command.Groups,
            "share" => Command.Share,
            _ => throw CreateUsageError($"Unknown command '{arguments[0]}'."),
        };
        var options = command switch
        {
            Command.Idle => new BenchOptions(command, "") { Partitions = [0], Replication = 3 },
            Command.Large => new BenchOptions(command, "")
            {
                Nodes = [50],
                Partitions = [5000],
                Replication = 3,
                WarmUp = TimeSpan.FromSeconds(30),
            },
            Command.Share => new BenchOptions(command, "") { Members = 4 },
            _ => new BenchOptions(command, ""),
        };
        for (var position = 1; position < arguments.Count; position++)
        {
            if (arguments[position] == "--json")
            {
                options = options with { Json = true };
                continue;
            }
            var (name, value) = Split(arguments, ref position);
            options = options.ApplyOption(name, value);
        }
        return options.Validate();
    }

    private BenchOptions ApplyOption(string name, string value) => name switch
    {
        "--bootstrap" => this with { Bootstrap = ParseAddresses(value) },
        "--sizes" => this with { Sizes = ParseList(value, item => ParseInteger(name, item, 1, MaxRecordBytes)) },
        "--partitions" => this with
        {
            Partitions = ParseList(
                value, item => ParseInteger(name, item, Command == Command.Idle ? 0 : 1, MaxPartitions)),
        },
        "--codecs" => this with { Codecs = ParseList(value, ParseCodec) },
        "--acks" => this with { Acks = ParseAcks(value) },
        "--seconds" => this with { Duration = ParseSeconds(name, value, 0.1) },
        "--records" => this with { Records = ParseInteger(name, value, 1, int.MaxValue) },
        "--warm-up" => this with { WarmUp = ParseSeconds(name, value, 0) },
        "--rate" => this with { Rate = ParseNumber(name, value, 0.1, MaxRate) },
        "--linger-ms" => this with { LingerMs = ParseNumber(name, value, 0, 60_000) },
        "--batch-bytes" => this with { BatchBytes = ParseInteger(name, value, 1, int.MaxValue) },
        "--replication" => this with { Replication = (short)ParseInteger(name, value, 1, short.MaxValue) },
        "--timeout" => this with { Timeout = ParseSeconds(name, value, 0.1) },
        "--nodes" => this with { Nodes = [.. ParseList(value, item => ParseInteger(name, item, 1, MaxNodes)).Order()] },
        "--members" => this with { Members = ParseInteger(name, value, 1, MaxMembers) },
        "--data" => this with { Data = value },
        "--akka" => this with { Akka = value },
        "--keys" => this with { Keys = ParseInteger(name, value, 1, MaxKeys) },
        "--set" => this with { Settings = [.. Settings, ParseSetting(value)] },
        _ => throw CreateUsageError($"Unknown option '{name}'."),
    };

    private BenchOptions Validate()
    {
        if (Bootstrap.Length == 0 && Command is not (Command.Idle or Command.Large or Command.Clients))
        {
            throw CreateUsageError("--bootstrap HOST:PORT is missing.");
        }

        if (Command == Command.Large && Nodes[^1] < Large.LargeClusterRun.MinNodes)
        {
            throw CreateUsageError($"--nodes must be {Large.LargeClusterRun.MinNodes} or more.");
        }

        if (Command == Command.Compact && !Directory.Exists(Data))
        {
            throw CreateUsageError(
                Data.Length == 0 ? "--data DIR is missing." : $"There is no folder '{Data}'.");
        }

        if (Command is Command.Latency or Command.All && Sizes.Min() < Payloads.StampBytes)
        {
            throw CreateUsageError(
                $"A latency run writes the time into the record: --sizes must be {Payloads.StampBytes} or more, not {Sizes.Min()}.");
        }
        return this;
    }

    internal static (string Name, string Value) Split(IReadOnlyList<string> arguments, ref int position)
    {
        var argument = arguments[position];
        if (!argument.StartsWith("--", StringComparison.Ordinal))
        {
            throw CreateUsageError($"'{argument}' is no option.");
        }

        var equals = argument.IndexOf('=');
        if (equals > 0)
        {
            return (argument[..equals], argument[(equals + 1)..]);
        }

        position++;
        if (position >= arguments.Count)
        {
            throw CreateUsageError($"The option {argument} needs a value.");
        }

        return (argument, arguments[position]);
    }

    private static string ParseAddresses(string value)
    {
        foreach (var address in value.Split(','))
        {
            var colon = address.LastIndexOf(':');
            if (colon <= 0
                || !ushort.TryParse(
                    address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
                || port == 0)
            {
                throw CreateUsageError($"--bootstrap takes HOST:PORT, not '{address}'.");
            }
        }
        return value;
    }

    private static IReadOnlyList<T> ParseList<T>(string value, Func<string, T> parse) =>
        [.. value.Split(',').Select(item => parse(item.Trim())).Distinct()];

    private static CompressionType ParseCodec(string value) => value switch
    {
        "none" => CompressionType.None,
        "gzip" => CompressionType.Gzip,
        "snappy" => CompressionType.Snappy,
        "lz4" => CompressionType.Lz4,
        "zstd" => CompressionType.Zstd,
        _ => throw CreateUsageError($"--codecs takes none, gzip, snappy, lz4 and zstd, not '{value}'."),
    };

    private static Acks ParseAcks(string value) => value switch
    {
        "0" => Acks.None,
        "1" => Acks.Leader,
        "all" or "-1" => Acks.All,
        _ => throw CreateUsageError($"--acks takes 0, 1 or all, not '{value}'."),
    };

    internal static TimeSpan ParseSeconds(string name, string value, double min) =>
        TimeSpan.FromSeconds(ParseNumber(name, value, min, MaxSeconds));

    internal static int ParseInteger(string name, string value, int min, int max)
    {
        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || number < min
            || number > max)
        {
            throw CreateUsageError($"{name} takes whole numbers from {min} to {max}, not '{value}'.");
        }

        return number;
    }

    internal static double ParseNumber(string name, string value, double min, double max)
    {
        var isNumber = double.TryParse(
            value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number);
        if (isNumber && number >= min && number <= max)
        {
            return number;
        }

        throw CreateUsageError(
            string.Create(CultureInfo.InvariantCulture, $"{name} takes a number from {min} to {max}, not '{value}'."));
    }

    private static KeyValuePair<string, string> ParseSetting(string text)
    {
        var equals = text.IndexOf('=');
        if (equals <= 0)
        {
            throw CreateUsageError($"--set takes KEY=VALUE, not '{text}'.");
        }

        return new(text[..equals].Trim(), text[(equals + 1)..].Trim());
    }

    internal static BenchException CreateUsageError(string message) =>
        new($"{message} Try: bench --help", BenchException.Unusable);
}
