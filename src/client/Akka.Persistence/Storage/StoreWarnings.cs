using System.Collections.Concurrent;
using Akka.Event;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Logs what may be a loss or a mistake, but cannot be refused, because applications also intend it.</summary>
internal sealed class StoreWarnings(ILoggingAdapter log)
{
    private const int MaxReportedActors = 20;

    private readonly ConcurrentDictionary<string, long> _counts = new();

    public void ReportAdoptedTopic(string topic, int partitions, int replicas) => log.Warning(
        "The empty topic '{0}' existed without settings, as when a consumer starts first. Akka.Persistence has "
            + "configured it. It keeps its partition count of {1} and its replication factor of {2}.",
        topic,
        partitions,
        replicas);

    public void ReportMissingEvents(string topic, string persistenceId) => WarnAtMost(
        MaxReportedActors,
        "'{0}' has no events in the topic '{1}', from which retention or DeleteRecords has removed records. "
            + "If it had events there, it recovers without them.",
        persistenceId,
        topic);

    public void ReportOldDeletion(string persistenceId, long sequenceNr, string replayCommand) => WarnAtMost(
        MaxReportedActors,
        "'{0}' recovers without its events up to {1}, which release 0.4.0 deleted before a restore or forced cutover. "
            + "If a lost snapshot had replaced them, run `{2}`, and restart the actor.",
        persistenceId,
        sequenceNr,
        replayCommand);

    public void ReportUnknownMember(Type type, string? path) => log.Warning(
        "A stored {0} has the member {1}, which the type lacks, so its value is dropped. Give a renamed member its "
            + "old name with [JsonPropertyName].",
        type,
        path);

    public void ReportDefaultSerializer(string topic) => WarnAtMost(
        times: 1,
        "Akka's default serializer reads a record of '{0}', and creates any type that a record names. Add all types "
            + "to the options and turn akka-serialization off, or turn it on if you trust all writers of the topic.",
        topic);

    private void WarnAtMost(int times, string format, params object[] arguments)
    {
        var count = _counts.AddOrUpdate(format, 1, static (_, earlier) => earlier + 1);
        if (count <= times)
        {
            log.Warning(format, arguments);
        }
    }
}
