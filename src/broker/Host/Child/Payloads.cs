using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Host.Child;

/// <summary>What a child needs to start.</summary>
/// <remarks>Not a record, because a generated <see cref="object.ToString"/> would print passwords.</remarks>
internal sealed class ChildLaunch
{
    /// <summary>The settings of the node's command line. The child inherits the environment.</summary>
    public required IReadOnlyList<KeyValuePair<string, string>> Settings { get; init; }

    public required string? ConfigFile { get; init; }

    /// <summary>The file as the node has read it, so that an edit takes effect in both processes together.</summary>
    public required string? ConfigText { get; init; }

    public required int NodeId { get; init; }

    public required string ClusterId { get; init; }

    /// <summary>The address under which the metadata lists the node's broker.</summary>
    public required string BrokerHost { get; init; }

    /// <inheritdoc cref="BrokerHost"/>
    public required int BrokerPort { get; init; }

    /// <summary>The broker's port for its child, on 127.0.0.1.</summary>
    public required int PrivatePort { get; init; }

    /// <inheritdoc cref="ChildSecret.Value"/>
    public required string Secret { get; init; }

    /// <summary>The ports of earlier children by their keys, so that a restart keeps those chosen for port 0.</summary>
    public required IReadOnlyDictionary<string, int> EarlierPorts { get; init; }
}

/// <summary>What the services must know of their broker beside its metadata.</summary>
internal sealed record BrokerStatus(bool HasLeaderContact, bool HasLostQuorum, Dictionary<string, LogLevel> LogLevels);

/// <summary>What a child reports once its services have started.</summary>
/// <param name="Notes">The texts of the <see cref="Modules.ServiceNote"/>s, by name.</param>
/// <param name="LostLogEntries">The counts of the <see cref="Modules.LossyLog"/>s, by name.</param>
/// <param name="Loggers">The names of its loggers, so that operators can set their levels at the broker.</param>
internal sealed record ChildStatus(
    IReadOnlyList<EndpointStatus> Endpoints,
    IReadOnlyDictionary<string, string?> Notes,
    IReadOnlyDictionary<string, long> LostLogEntries,
    IReadOnlyList<ServiceWarning> Warnings,
    IReadOnlyList<string> Loggers,
    ChildUsage Usage);

/// <param name="Key">A <see cref="Modules.ServicePort.Key"/>.</param>
/// <param name="Warning">Why the service has not loaded; null if nothing is wrong.</param>
internal sealed record EndpointStatus(string Key, Uri? Address, string? WorkTopic, string? Warning);

/// <param name="ReservedBytes">The use of the services' memory budget.</param>
/// <param name="BudgetBytes">The size of that budget.</param>
internal sealed record ChildUsage(
    TimeSpan CpuTime, long ResidentBytes, TimeSpan GcPauses, long ReservedBytes, long BudgetBytes);
