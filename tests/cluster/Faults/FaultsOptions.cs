using System.Globalization;
using Milena.Faults.Kinds;
using Milena.Faults.Mirrors;
using Milena.Faults.Nodes;

namespace Milena.Faults;

/// <summary>The command-line options of the faults tool.</summary>
public sealed record FaultsOptions
{
    private const int MaxNodes = 9;
    private const int MaxSeconds = 7 * 86_400;
    private const int MaxPartitions = 1000;
    private const int MaxIdlePartitions = 100_000;
    private const int MaxCopiers = 100;
    private const int MinRecords = 10_000;
    private const int MaxRate = 100_000;
    private const int MaxValueBytes = 1 << 19;

    public int Seconds { get; init; } = 60;

    /// <summary>The campaign continues beyond <see cref="Seconds"/> until it has inflicted this many faults.</summary>
    public int MinFaults { get; init; }

    public int Seed { get; init; } = 1;

    public int Nodes { get; init; } = RealCluster.Replicas;

    /// <summary>Gets the producers' acks setting, where -1 means all.</summary>
    public int Acks { get; init; } = -1;

    public int Partitions { get; init; } = 6;

    /// <summary>Gets the number of additional partitions that receive no writes.</summary>
    public int IdlePartitions { get; init; }

    public int Writers { get; init; } = 3;

    /// <summary>Clients that compete for a few keys with conditional appends.</summary>
    public int KeyWriters { get; init; }

    /// <summary>Writers of records that are delivered later.</summary>
    public int Schedules { get; init; }

    /// <summary>Applications that copy the load in transactions.</summary>
    public int Transactions { get; init; }

    /// <summary>
    /// Whether a group of the consumer protocol and a share group read the load, beside the classic groups.
    /// </summary>
    public bool HasAllGroups { get; init; }

    public int Rate { get; init; } = 1000;

    public int ValueBytes { get; init; } = 100;

    /// <summary>Empty: all that the machine permits.</summary>
    public IReadOnlyList<string> Kinds { get; init; } = [];

    /// <summary>A folder for the nodes' log output; null: it is not kept.</summary>
    public string? Logs { get; init; }

    /// <summary>Gets the executable of another build that all nodes start with, or null to use this build.</summary>
    public string? From { get; init; }

    /// <summary>KEY=VALUE, for all nodes.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>Null: a campaign in one cluster.</summary>
    public MirrorTrial? Mirror { get; init; }

    /// <summary>Whether a mirror's source is one broker of Apache Kafka; else it is three nodes of Milena.</summary>
    public bool SourceIsKafka { get; init; } = true;

    /// <summary>Gets the number of records to mirror in the comparison and speed trials.</summary>
    public int Records { get; init; } = 200_000;

    public bool Help { get; init; }

    public static string HelpText { get; } = $"""
        faults: Milena nodes under load, harmed again and again; then every record is looked for

        usage: faults [options]

          --seconds S        how long faults are inflicted; the last one is ended in peace (default: 60)
          --faults N         continue beyond --seconds until this many are inflicted (default: 0)
          --seed N           chooses kinds, victims and times (default: 1)
          --nodes N          how many nodes, from 3 to 9 (default: 3)
          --kinds NAME,...   only these kinds of faults, of those below (default: all that this machine permits, but
                             for damage and power cuts); {DamageFaults.Name} stands for all kinds from damaged-running to power-cut-all
          --groups classic|all
                             all: a group of the consumer protocol (KIP-848) and a share group read too (default: classic)
          --partitions N     of the topic, with three replicas each, two of which must have a record (default: 6)
          --idle-partitions N
                             of other topics, with three replicas each, that nobody writes to: faults in a big cluster (default: 0)
          --writers N        idempotent producers, each of which writes to all partitions (default: 3)
          --key-writers N    clients that compete for six keys with conditional appends; the history must be linearizable (default: 0)
          --transactions N   applications that copy the load in transactions, a group of them (default: 0)
          --rate N           records a second, of all writers together (default: 1000)
          --schedules N      writers that schedule, replace and cancel delayed records (default: 0)
          --value-bytes N    bytes of a record's value (default: 100)
          --acks 1|all       1: without idempotence, and only paused-ahead is inflicted unless --kinds says otherwise:
                             it loses records, and has to be told so (default: all)
          --logs FOLDER      keeps what the nodes print there, and what each of them said when about leaders and ISRs
          --from PROGRAM     milena of another build, as which all nodes begin: what upgraded starts from
          --set KEY=VALUE    a setting for all nodes, such as milena.log-level=debug
          --help             this text

        two clusters and a mirror, in place of a campaign in one; needs Java, and Kafka's jars in KAFKA_LIBS:

          --mirror equal     mirrors --records with transactions, compaction and five codecs, and compares the files of both clusters
          --mirror moving    moves applications to the mirror and back while nodes are killed: for --seconds, and during each step
          --mirror speed     copies --records by a replica, a mirror and MirrorMaker 2; then measures the mirror's delay for --seconds
          --source kafka|milena
                             for equal and moving: one broker of Kafka, or three nodes of Milena (default: kafka)
          --records N        (default: 200000)

        kinds of faults, in turns and in an order of the seed:

        {string.Join('\n', FaultKind.All.Select(kind => $"  {kind.Name,-19} {kind.Says}"))}

        Each fault ends when all replicas are in sync again. The table has a line for each kind: how many, records acknowledged meanwhile, records
        lost, values duplicated, other violations, and silence in seconds: the longest time between two acknowledgements, in the cluster as a
        whole and in the worst single partition; median, 99th percentile and maximum over the faults of the kind; and how long a group could not
        commit. A * marks what is above the bar.

        Exit codes: 0; 1 when anything was lost, duplicated, reordered or otherwise wrong; 2 for bad arguments.
        """;

    /// <exception cref="FaultsException">
    /// The arguments are not understood; the message says which, in one line.
    /// </exception>
    public static FaultsOptions Parse(IReadOnlyList<string> arguments)
    {
        var options = new FaultsOptions();
        for (var position = 0; position < arguments.Count; position++)
        {
            var name = arguments[position];
            if (name is "--help" or "-h")
            {
                return options with { Help = true };
            }

            if (!name.StartsWith("--", StringComparison.Ordinal))
            {
                throw CreateUsageError($"'{name}' is no option.");
            }

            position++;
            if (position >= arguments.Count)
            {
                throw CreateUsageError($"The option {name} needs a value.");
            }

            options = options.WithOption(name, arguments[position]);
        }

        return options;
    }

    private FaultsOptions WithOption(string name, string value) => name switch
    {
        "--seconds" => this with { Seconds = ParseInteger(name, value, 1, MaxSeconds) },
        "--faults" => this with { MinFaults = ParseInteger(name, value, 0, int.MaxValue) },
        "--seed" => this with { Seed = ParseInteger(name, value, 0, int.MaxValue) },
        "--nodes" => this with { Nodes = ParseInteger(name, value, RealCluster.Replicas, MaxNodes) },
        "--kinds" => this with { Kinds = [.. value.Split(',').SelectMany(ExpandKindName)] },
        "--groups" => this with { HasAllGroups = IsAll(value) },
        "--partitions" => this with { Partitions = ParseInteger(name, value, 1, MaxPartitions) },
        "--idle-partitions" => this with { IdlePartitions = ParseInteger(name, value, 0, MaxIdlePartitions) },
        "--writers" => this with { Writers = ParseInteger(name, value, 1, 100) },
        "--key-writers" => this with { KeyWriters = ParseInteger(name, value, 0, 100) },
        "--transactions" => this with { Transactions = ParseInteger(name, value, 0, MaxCopiers) },
        "--rate" => this with { Rate = ParseInteger(name, value, 1, MaxRate) },
        "--schedules" => this with { Schedules = ParseInteger(name, value, 0, 100) },
        "--value-bytes" => this with { ValueBytes = ParseInteger(name, value, Checking.Value.Size, MaxValueBytes) },
        "--acks" => this with
        {
            Acks = value switch
            {
                "1" => 1,
                "all" => -1,
                _ => throw CreateUsageError($"--acks takes 1 or all, not '{value}'."),
            },
        },
        "--set" => this with { Settings = [.. Settings, value] },
        "--mirror" => this with { Mirror = ParseMirrorTrial(value) },
        "--source" => this with { SourceIsKafka = IsKafka(value) },
        "--records" => this with { Records = ParseInteger(name, value, MinRecords, int.MaxValue) },
        "--from" => this with { From = value },
        "--logs" => this with { Logs = value },
        _ => throw CreateUsageError($"Unknown option '{name}'."),
    };

    private static MirrorTrial ParseMirrorTrial(string name) => name switch
    {
        "equal" => MirrorTrial.Equal,
        "moving" => MirrorTrial.Moving,
        "speed" => MirrorTrial.Speed,
        _ => throw CreateUsageError($"--mirror takes equal, moving or speed, not '{name}'."),
    };

    private static bool IsAll(string name) => name switch
    {
        "classic" => false,
        "all" => true,
        _ => throw CreateUsageError($"--groups takes classic or all, not '{name}'."),
    };

    private static bool IsKafka(string name) => name switch
    {
        "kafka" => true,
        "milena" => false,
        _ => throw CreateUsageError($"--source takes kafka or milena, not '{name}'."),
    };

    private static IEnumerable<string> ExpandKindName(string name) =>
        name == DamageFaults.Name ? DamageFaults.All.Select(kind => kind.Name) : [ValidateKindName(name)];

    private static string ValidateKindName(string name)
    {
        if (!FaultKind.All.Any(kind => kind.Name == name))
        {
            throw CreateUsageError($"'{name}' is no kind of fault.");
        }

        return name;
    }

    private static int ParseInteger(string name, string value, int min, int max)
    {
        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || number < min
            || number > max)
        {
            throw CreateUsageError($"{name} takes whole numbers from {min} to {max}, not '{value}'.");
        }

        return number;
    }

    private static FaultsException CreateUsageError(string message) => new($"{message} Try: faults --help");
}
