using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Schemas;

namespace Milena.Sql.Server.Running;

/// <summary>Deletes what terminated queries and dropped topics leave behind in the cluster.</summary>
/// <remarks>
/// Every node cleans up after every query, so that the work is done even if a node is killed. If all nodes were killed,
/// the next start finds the leftovers, because the replayed statements show what should be gone.
/// </remarks>
internal sealed partial class QueryCleanup(MilenaClient client, ISchemaRegistry schemas, ILogger logger)
    : IAsyncDisposable
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);

    /// <summary>The registry's error codes for a subject that does not exist or is already deleted.</summary>
    private static readonly int[] UnknownSubject = [40401, 40404];

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _deletions = [];

    /// <summary>The internal topics of the queries that replayed statements terminated, by consumer group.</summary>
    private readonly Dictionary<string, IReadOnlyList<string>?> _terminatedGroups = [];

    /// <summary>The IDs of the topics that replayed statements dropped, by topic name.</summary>
    private readonly Dictionary<string, Guid> _droppedTopics = [];
    private bool _hasCaughtUp;

    /// <summary>Deletes the consumer group and the internal topics of a terminated query.</summary>
    /// <param name="topics">Null for a view whose topics are unknown. They are then found by their names.</param>
    public void CleanUpQuery(string group, IReadOnlyList<string>? topics)
    {
        if (_hasCaughtUp)
        {
            // Another node may delete them before this one does.
            foreach (var topic in topics ?? [])
            {
                client.Cluster.ExpectDeletion(topic);
            }

            TrackDeletion(DeleteGroupAndTopicsAsync(group, topics));
        }
        else
        {
            _terminatedGroups[group] = topics;
        }
    }

    /// <summary>
    /// Remembers a topic that a replayed statement dropped. For a new statement, the node that accepted it deletes the
    /// topic.
    /// </summary>
    public void RememberDroppedTopic(string topic, Guid id)
    {
        client.Cluster.ExpectDeletion(topic);
        if (!_hasCaughtUp)
        {
            _droppedTopics[topic] = id;
        }
    }

    /// <summary>Cancels the deletion of a topic, because a later statement uses it.</summary>
    public void CancelTopicDeletion(string topic) => _droppedTopics.Remove(topic);

    /// <summary>Starts to delete the leftovers of the replayed statements.</summary>
    /// <param name="topics">The topics that are in use now.</param>
    public void OnCaughtUp(IEnumerable<string> topics)
    {
        if (!_hasCaughtUp)
        {
            _hasCaughtUp = true;
            var used = topics.ToHashSet();
            var unusedTopics = _droppedTopics.Where(topic => !used.Contains(topic.Key)).ToDictionary();
            TrackDeletion(DeleteLeftoversAsync(_terminatedGroups, unusedTopics));
        }
    }

    /// <summary>
    /// Deletes a topic and its schemas, so that a later topic with the same name starts without them. Does nothing if
    /// such a later topic already exists.
    /// </summary>
    /// <param name="id">The id of the topic; all zeros if it had no id or did not exist.</param>
    /// <exception cref="ClientException">The cluster does not delete it.</exception>
    public async Task DeleteTopicAsync(string topic, Guid id, CancellationToken cancellation = default)
    {
        var descriptions = await client.Admin.DescribeTopicsAsync([topic], cancellation: cancellation);
        var exists = descriptions.Values.TryGetValue(topic, out var found);
        if (exists && found!.Id != id)
        {
            return;
        }

        client.Cluster.ExpectDeletion(topic);

        // Delete the schemas first: as long as the topic exists, the next start knows that the deletion is unfinished.
        foreach (var subject in new[] { $"{topic}-key", $"{topic}-value" })
        {
            try
            {
                await schemas.DeleteSubjectAsync(subject, cancellation);
            }
            catch (RegistryException e) when (UnknownSubject.Contains(e.ErrorCode))
            {
                // The topic had no such schema.
            }
            catch (Exception e) when (e is RegistryException or NotSupportedException)
            {
                SubjectStays(logger, subject, topic, e.Message);
            }
        }

        if (id != Guid.Empty)
        {
            await DeleteIgnoringUnknownTopicAsync(() => client.Admin.DeleteTopicAsync(id, cancellation));
        }
        else if (exists)
        {
            await DeleteIgnoringUnknownTopicAsync(() => client.Admin.DeleteTopicAsync(topic, cancellation));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_deletions.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private async Task DeleteLeftoversAsync(
        Dictionary<string, IReadOnlyList<string>?> groups, Dictionary<string, Guid> topics)
    {
        if (groups.Count + topics.Count == 0)
        {
            return;
        }

        await RetryDeletionAsync("what earlier queries have left", async () =>
        {
            var existingTopics = (await client.Admin.ListTopicsAsync(includeInternal: true, _stopping.Token))
                .ToDictionary(topic => topic.Name, topic => topic.Id);
            var existingGroups = (await client.Admin.ListGroupsAsync(cancellation: _stopping.Token))
                .Select(group => group.Id)
                .ToHashSet();
            foreach (var (topic, id) in topics)
            {
                if (existingTopics.TryGetValue(topic, out var currentId) && currentId == id)
                {
                    await DeleteTopicAsync(topic, id, _stopping.Token);
                }
            }

            foreach (var (group, knownTopics) in groups)
            {
                var internalTopics = knownTopics ?? FindViewTopics(group, existingTopics.Keys);
                if (existingGroups.Contains(group) || internalTopics.Any(existingTopics.ContainsKey))
                {
                    TrackDeletion(DeleteGroupAndTopicsAsync(group, internalTopics));
                }
            }
        });
    }

    private Task DeleteGroupAndTopicsAsync(string group, IReadOnlyList<string>? topics) =>
        RetryDeletionAsync(group, async () =>
        {
            try
            {
                // The broker refuses this while any node still runs its part of the query.
                await client.Admin.DeleteGroupAsync(group, _stopping.Token);
            }
            catch (ClientException e) when (e.Code == ErrorCode.GroupIdNotFound)
            {
                // Another node has deleted the group, or the query never started.
            }

            foreach (var topic in topics ?? await ListViewTopicsAsync(group))
            {
                client.Cluster.ExpectDeletion(topic);

                // Deleting by name is safe: the name contains the group's name, which no other query has.
                await DeleteIgnoringUnknownTopicAsync(() => client.Admin.DeleteTopicAsync(topic, _stopping.Token));
            }
        });

    private async Task<List<string>> ListViewTopicsAsync(string group)
    {
        var topics = await client.Admin.ListTopicsAsync(includeInternal: true, _stopping.Token);
        return FindViewTopics(group, topics.Select(topic => topic.Name));
    }

    private static List<string> FindViewTopics(string group, IEnumerable<string> topics)
    {
        var prefixed = topics.Where(topic => topic.StartsWith(group, StringComparison.Ordinal));
        return [.. prefixed.Where(topic => ViewTopicSuffix().IsMatch(topic.AsSpan(group.Length)))];
    }

    /// <summary>It has no underscore, unlike the rest of any longer query id.</summary>
    [GeneratedRegex(@"\A-[A-Z0-9-]+-(changelog|repartition)\z")]
    private static partial Regex ViewTopicSuffix();

    private static async Task DeleteIgnoringUnknownTopicAsync(Func<Task> delete)
    {
        try
        {
            await delete();
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId)
        {
            // The topic is already gone.
        }
    }

    private Task RetryDeletionAsync(string what, Func<Task> delete) => SupervisedLoop
        .Restarts((error, _) => NotYet(logger, what, error.Message))
        .Unless(error => !IsRetriable(error), error => Stays(logger, what, error.Message))
        .WithBackoff(RetryBackoff, RetryBackoff)
        .RunAsync(delete, _stopping.Token);

    private static bool IsRetriable(Exception error) =>
        error is ClientException { Code: ErrorCode.NonEmptyGroup } || FailureClassifier.IsTransient(error);

    private void TrackDeletion(Task task)
    {
        _deletions[task] = true;
        task.ContinueWith(ended => _deletions.TryRemove(ended, out _), TaskScheduler.Default);
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "{What} cannot be deleted yet: {Reason}")]
    private static partial void NotYet(ILogger log, string what, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{What} cannot be deleted, and stays in the cluster: {Reason}")]
    private static partial void Stays(ILogger log, string what, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The schemas of {Subject} stay, though the topic {Topic} is deleted: {Reason}")]
    private static partial void SubjectStays(ILogger log, string subject, string topic, string reason);
}
