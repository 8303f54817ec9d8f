using System.Collections.Concurrent;
using System.Globalization;
using Akka.Event;
using Akka.Persistence;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Reports what may be a loss or a mistake, but cannot be refused: applications also intend it.</summary>
/// <remarks>
/// Each warning is logged. A risk also degrades the plug-ins' health checks until the actor system ends, so its text
/// names the change with which the next start no longer reports it.
/// </remarks>
internal sealed class StoreWarnings(ILoggingAdapter log)
{
    private const int MaxReportedActors = 20;

    private readonly ConcurrentDictionary<string, long> _counts = new();

    /// <summary>The first risk of each kind, by the format of its text.</summary>
    private readonly ConcurrentDictionary<string, string> _risks = new();

    /// <param name="result">Akka's own result, which is about the circuit breaker.</param>
    public PersistenceHealthCheckResult AddRisksTo(PersistenceHealthCheckResult result)
    {
        if (result.Status != PersistenceHealthStatus.Healthy || _risks.IsEmpty)
        {
            return result;
        }

        var description = string.Join(' ', _risks.Values.Order(StringComparer.Ordinal));
        return result with { Status = PersistenceHealthStatus.Degraded, Description = description };
    }

    public void ReportAdoptedTopic(string topic, int partitions, int replicas) => log.Warning(
        "The empty topic '{0}' existed without settings, as when a consumer starts first. Akka.Persistence has "
            + "configured it. It keeps its partition count of {1} and its replication factor of {2}.",
        topic,
        partitions,
        replicas);

    public void ReportMissingEvents(string topic, string persistenceId) => ReportRisk(
        MaxReportedActors,
        "'{0}' has no events in the topic '{1}', from which retention or DeleteRecords has removed records. "
            + "If it had events there, it recovers without them. If that is intended, set accept-removed-events.",
        persistenceId,
        topic);

    public void WarnAboutActor(string format, params object[] arguments) =>
        WarnAtMost(MaxReportedActors, format, arguments);

    public void ReportRiskOfQuery(string format, params object[] arguments) =>
        ReportRisk(MaxReportedActors, format, arguments);

    public void ReportDeletionAcrossSections(string persistenceId) => ReportRisk(
        MaxReportedActors,
        "'{0}' deletes events, and has its snapshots in another section than its journal. If a restore loses its "
            + "snapshot, it recovers without these events. Do not call DeleteMessages there, which frees no space.",
        persistenceId);

    /// <remarks>The caller reports each type once.</remarks>
    public void ReportUnknownMember(Type type, string? path) => ReportRisk(
        times: int.MaxValue,
        "A stored {0} has the member {1}, which the type lacks, so its value is dropped. Give a renamed member its "
            + "old name with [JsonPropertyName], or keep a removed one with [JsonIgnore].",
        type,
        path ?? "$");

    private void ReportRisk(int times, string format, params object[] arguments)
    {
        _risks.GetOrAdd(
            format, static (text, values) => string.Format(CultureInfo.InvariantCulture, text, values), arguments);
        WarnAtMost(times, format, arguments);
    }

    private void WarnAtMost(int times, string format, params object[] arguments)
    {
        var count = _counts.AddOrUpdate(format, 1, static (_, earlier) => earlier + 1);
        if (count <= times)
        {
            log.Warning(format, arguments);
        }
    }
}
