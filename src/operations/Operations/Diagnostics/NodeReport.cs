using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Topics;
using Milena.Operations.Usage;
using Milena.Protocol;

namespace Milena.Operations.Diagnostics;

/// <param name="Listener">
/// The listener's name: <c>cluster</c> between nodes, and <c>inter-broker</c> or <c>ldap</c> for outgoing connections.
/// </param>
/// <param name="End">When the first certificate expires that the handshakes depend on.</param>
public sealed record CertificateFacts(string Listener, DateTimeOffset End)
{
    /// <summary>The subject of that certificate if it is a CA's; null if it is the broker's own.</summary>
    public string? Authority { get; init; }

    /// <summary>Why the next start or handshake would fail; null for no reason but the dates.</summary>
    public string? Problem { get; init; }

    internal string DescribeUser() =>
        Listener is "inter-broker" or "ldap" ? $"the {Listener} client" : $"the listener {Listener}";
}

/// <summary>Records that a broker cannot serve.</summary>
/// <param name="Partition">The partition, in the form <c>topic-0</c>.</param>
/// <param name="To">The exclusive end offset of the damaged range.</param>
/// <param name="IsLost">
/// False while the broker tries to recover the records from another replica. True once it has given up, until the
/// metadata has that loss.
/// </param>
public sealed record DamageFacts(
    string Partition, long From, long To, string Reason, bool IsLost, bool HasOtherReplicas)
{
    /// <summary>Neither the disk nor tiered storage has the range.</summary>
    public bool IsMissingFromTier { get; init; }

    /// <summary>The log and tiered storage differ, and the broker keeps both.</summary>
    public bool ConflictsWithTier { get; init; }
}

/// <summary>A share group's dead letter that its topic does not take.</summary>
/// <param name="Partition">The partition of the failed record, in the form <c>topic-0</c>.</param>
public sealed record DeadLetterFacts(string Group, string Partition, string Topic, string Problem);

/// <summary>How far a consumer group may be behind.</summary>
/// <param name="Records">The maximum number of unread records; null for no limit.</param>
/// <param name="Age">The maximum age of the oldest unread record; null for no limit.</param>
public sealed record LagLimits(long? Records, TimeSpan? Age)
{
    public static LagLimits Default { get; } = new(null, TimeSpan.FromMinutes(15));
}

/// <summary>A node's report of its local state.</summary>
/// <remarks>Reports are exchanged between versions, so members may be added but must never be renamed.</remarks>
public sealed record NodeReport
{
    private static readonly JsonSerializerOptions Json = new() { Converters = { new JsonStringEnumConverter() } };

    public IReadOnlyList<CertificateFacts> Certificates { get; init; } = [];

    /// <summary>Null unless nodes prove themselves by certificate.</summary>
    public NodeTrustFacts? Trust { get; init; }

    /// <summary>The step of <c>milena secure change-password</c> that the node has taken; null for none.</summary>
    public string? PasswordStep { get; init; }

    /// <summary>The log directories whose disks are so full that the broker refuses records.</summary>
    public IReadOnlyList<string> FullDirectories { get; init; } = [];

    public IReadOnlyList<DamageFacts> Damage { get; init; } = [];

    /// <summary>The partitions that <c>milena.repair.accept-loss</c> names without offsets.</summary>
    public IReadOnlyList<string> PartitionsAcceptingAnyLoss { get; init; } = [];

    /// <summary>One example for each affected share group.</summary>
    public IReadOnlyList<DeadLetterFacts> UnwrittenDeadLetters { get; init; } = [];

    /// <summary>Says in a clause which SQL statement the node cannot apply, and why; null if there is none.</summary>
    public string? HeldStatement { get; init; }

    /// <summary>The first problems that the node's running services and queries have.</summary>
    public IReadOnlyList<ServiceWarning> ServiceWarnings { get; init; } = [];

    /// <summary>Null unless the node runs its services in a child process that has failed.</summary>
    public ChildProcessFacts? ChildProcess { get; init; }

    /// <summary>Whether the node could run its services in a child process, and no setting decides on that.</summary>
    public bool LacksChildProcess { get; init; }

    /// <summary>For each log that has lately lost entries, such as the processing log, its total of losses.</summary>
    public IReadOnlyDictionary<string, long> LostLogEntries { get; init; } = new Dictionary<string, long>();

    /// <summary>
    /// The schedule partitions that the node leads, and whose deliveries are held up without being paused.
    /// </summary>
    public IReadOnlyList<ScheduleFacts> StalledSchedules { get; init; } = [];

    /// <summary>The leader of the metadata quorum; -1 if the node has no contact with one.</summary>
    public int? QuorumLeader { get; init; }

    public MembershipFacts? Membership { get; init; }

    /// <summary>Whether the node serves <see cref="ReportKind.Connectors"/>.</summary>
    public bool HasConnectors { get; init; }

    /// <summary>Whether the node serves <see cref="ReportKind.Queries"/>.</summary>
    public bool HasQueries { get; init; }

    public LagLimits Limits { get; init; } = LagLimits.Default;

    /// <summary>The process's version, uptime and resource usage.</summary>
    public ProcessFacts? Process { get; init; }

    public Security.SecurityGaps? SecurityGaps { get; init; }

    /// <summary>The node's wall clock when it wrote the report.</summary>
    public DateTimeOffset? Clock { get; init; }

    /// <summary>Serializes a report of any kind to JSON.</summary>
    public static string Write<T>(T report) => JsonSerializer.Serialize(report, Json);

    /// <summary>Requests a report of any kind from a broker.</summary>
    /// <returns>Null if the broker has no such report, refuses it, or does not respond.</returns>
    internal static async Task<T?> ReadAsync<T>(
        AdminClient admin, int broker, ReportKind kind, CancellationToken cancellation)
        where T : class
    {
        var request = new DescribeReportRequest { Kind = (sbyte)kind };
        var results = await admin.DescribeReportsAsync([broker], request, cancellation).ConfigureAwait(false);
        return results.Values.GetValueOrDefault(broker) is { Report.IsEmpty: false } response
            ? JsonSerializer.Deserialize<T>(response.Report.Span, Json)
            : null;
    }
}
