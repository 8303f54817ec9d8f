using System.Text.Json;
using System.Text.Json.Serialization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Topics;
using Milena.Operations.Usage;

namespace Milena.Operations.Diagnostics;

/// <param name="Listener">The listener's name, or <c>cluster</c> for the listener between nodes.</param>
public sealed record CertificateFacts(string Listener, DateTimeOffset End);

/// <summary>Records that a broker cannot serve.</summary>
/// <param name="Partition">As <c>topic-0</c>.</param>
/// <param name="To">Exclusive.</param>
/// <param name="IsLost">
/// False while the broker tries to get them from another replica; true once it has gone on without them.
/// </param>
public sealed record DamageFacts(
    string Partition, long From, long To, string Reason, bool IsLost, bool HasOtherReplicas);

/// <summary>How far a consumer group may be behind.</summary>
/// <param name="Records">How many unread records it may have; null for any number.</param>
/// <param name="Age">How old its oldest unread record may be; null for any age.</param>
public sealed record LagLimits(long? Records, TimeSpan? Age)
{
    public static LagLimits Default { get; } = new(null, TimeSpan.FromMinutes(15));
}

/// <summary>What only a node knows of itself. It reaches clients as <see cref="NodeReports"/> describes.</summary>
/// <remarks>Nodes and clients of different versions read each other's reports: add members, and rename none.</remarks>
public sealed record NodeReport
{
    private static readonly JsonSerializerOptions Json = new() { Converters = { new JsonStringEnumConverter() } };

    public IReadOnlyList<CertificateFacts> Certificates { get; init; } = [];

    /// <summary>The log directories whose disks are so full that the broker refuses records.</summary>
    public IReadOnlyList<string> FullDirectories { get; init; } = [];

    public IReadOnlyList<DamageFacts> Damage { get; init; } = [];

    /// <summary>
    /// The schedule partitions that the node leads, and whose deliveries are held up without being paused.
    /// </summary>
    public IReadOnlyList<ScheduleFacts> StalledSchedules { get; init; } = [];

    /// <summary>
    /// The leader of the metadata quorum; -1 if the node hears none, null from a version that does not report it.
    /// </summary>
    public int? QuorumLeader { get; init; }

    /// <summary>Whether the node serves <see cref="NodeReports.Connectors"/>.</summary>
    public bool HasConnectors { get; init; }

    /// <summary>Whether the node serves <see cref="NodeReports.Queries"/>.</summary>
    public bool HasQueries { get; init; }

    public LagLimits Limits { get; init; } = LagLimits.Default;

    /// <summary>Null from a version that does not report it.</summary>
    public ProcessFacts? Process { get; init; }

    /// <summary>The text of a report of any kind.</summary>
    public static string Write<T>(T report) => JsonSerializer.Serialize(report, Json);

    /// <param name="name">One of <see cref="NodeReports"/>.</param>
    /// <returns>Null if the broker's settings do not have that report.</returns>
    internal static T? Read<T>(IReadOnlyDictionary<string, ConfigEntry> settings, string name)
        where T : class
    {
        var text = NodeReports.Join(name, piece => settings.GetValueOrDefault(piece)?.Value);
        return text is null ? null : JsonSerializer.Deserialize<T>(text, Json);
    }
}
