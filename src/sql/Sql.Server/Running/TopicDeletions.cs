using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;

namespace Milena.Sql.Server.Running;

/// <summary>Deletes the topics of the relations that this node's statements drop, once those are applied.</summary>
internal sealed partial class TopicDeletions(
    Engine engine, ClusterHost host, CommandLog commands, ILogger logger, CancellationToken stopping)
{
    /// <summary>
    /// How long the topic of a replaced relation stays, for running queries and for nodes that lag behind.
    /// </summary>
    private static readonly TimeSpan ReaderGracePeriod = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<Task, bool> _deletions = [];

    /// <returns>A completed task if the change deletes no topic.</returns>
    public Task StartAfterDrop(Change change, Catalog catalog, long number)
    {
        if (change is not RemoveSource { DeletesTopic: true } drop
            || !catalog.Sources.TryGetValue(drop.Name, out var source))
        {
            return Task.CompletedTask;
        }

        var deletion = DeleteTopicAfterDropAsync(number, source.Topic, drop.Topic?.Id ?? Guid.Empty);
        TrackDeletion(deletion);
        return deletion;
    }

    /// <returns>The outcome of the edits, when the topics that no query may still read are deleted.</returns>
    public Task<Outcome> StartAfterEdits(EditCatalog change, Catalog before, long number)
    {
        var finishing = FinishEditsAsync(change, before, number);
        TrackDeletion(finishing);
        return finishing;
    }

    /// <summary>Completes when all deletions have ended, with or without success.</summary>
    public async Task WhenEndedAsync() =>
        await Task.WhenAll(_deletions.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Whether another relation has taken the name by which queries have begun to read this one.</summary>
    private static bool MayHaveReaders(RemoveRelation remove, EditCatalog change, Catalog before)
    {
        var source = before.Sources.Values.FirstOrDefault(candidate => candidate.Topic == remove.Identity);
        return source is not null
            && (source.IsRenamed || change.Edits.OfType<RenameRelation>().Any(rename => rename.NewName == source.Name));
    }

    /// <summary>Deletes the topic of a stream or table once it is dropped, however long that takes.</summary>
    private async Task DeleteTopicAfterDropAsync(long number, string topic, Guid id)
    {
        await commands.WhenAppliedAsync(number, stopping);
        var isDropped = commands.GetOutcome(number).Status == Outcome.Success;

        // Another statement may have created a stream on the topic since the DROP was checked.
        if (isDropped && !engine.Sources.Any(source => source.Topic == topic))
        {
            await ServiceThreads.Run(() => host.DeleteTopic(topic, id), stopping);
        }
    }

    /// <summary>Waits for the outcome, and deletes the dropped topics even if the client has stopped waiting.</summary>
    private async Task<Outcome> FinishEditsAsync(EditCatalog change, Catalog before, long number)
    {
        await commands.WhenAppliedAsync(number, stopping);
        var outcome = commands.GetOutcome(number);
        if (outcome.Status == Outcome.Error)
        {
            return outcome;
        }

        foreach (var remove in change.Edits.OfType<RemoveRelation>())
        {
            if (remove.TopicId is not { } id)
            {
                continue;
            }

            if (MayHaveReaders(remove, change, before))
            {
                TrackDeletion(DeleteTopicLaterAsync(remove.Identity, id));
            }
            else
            {
                await DeleteUnusedTopicAsync(remove.Identity, id);
            }
        }

        return outcome;
    }

    /// <remarks>If the node stops meanwhile, the next node that starts deletes the topic.</remarks>
    private async Task DeleteTopicLaterAsync(string topic, Guid id)
    {
        await Task.Delay(ReaderGracePeriod, stopping);
        await DeleteUnusedTopicAsync(topic, id);
    }

    private Task DeleteUnusedTopicAsync(string topic, Guid id) => SupervisedLoop
        .Restarts((error, _) => TopicStays(logger, topic, error.Message))
        .Unless(error => !FailureClassifier.IsTransient(error), error => TopicStays(logger, topic, error.Message))
        .RunAsync(() => ServiceThreads.Run(() => DeleteIfUnused(topic, id), stopping), stopping);

    private void DeleteIfUnused(string topic, Guid id)
    {
        if (!engine.Sources.Any(source => source.Topic == topic))
        {
            host.DeleteTopic(topic, id);
        }
    }

    private void TrackDeletion(Task deletion)
    {
        _deletions[deletion] = true;
        deletion.ContinueWith(ended => _deletions.TryRemove(ended, out _), TaskScheduler.Default);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} of a dropped relation is not deleted: {Reason}")]
    private static partial void TopicStays(ILogger log, string topic, string reason);
}
