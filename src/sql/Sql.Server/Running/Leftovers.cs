using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;

namespace Milena.Sql.Server.Running;

/// <summary>Deletes what is left in the cluster of queries that have ended and of topics that were dropped.</summary>
/// <remarks>
/// Every node does it for every query, so that it is done although one of them is killed. What was left when all were killed is found at the next start: the statements say what should be gone.
/// </remarks>
internal sealed partial class Leftovers(MilenaClient client, ISchemaRegistry schemas, ILogger logger) : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>What registries answer about subjects that are not there, or are deleted already.</summary>
    private static readonly int[] UnknownSubject = [40401, 40404];

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _running = [];

    /// <summary>The topics of groups whose queries ended before this node has read all statements.</summary>
    private readonly Dictionary<string, IReadOnlyList<string>> _earlierGroups = [];

    /// <summary>Topics that were to be deleted before that, by name, with the cluster's ids of them.</summary>
    private readonly Dictionary<string, Guid> _earlierTopics = [];
    private bool _hasCaughtUp;

    /// <summary>Deletes the group of a query that has ended for good, and the topics that were its own.</summary>
    public void OfQuery(string group, IReadOnlyList<string> topics)
    {
        if (_hasCaughtUp)
        {
            Keep(DeleteAsync(group, topics));
        }
        else
        {
            _earlierGroups[group] = topics;
        }
    }

    /// <summary>Remembers a topic that an earlier statement has dropped. Later ones are deleted by the node that has taken the statement.</summary>
    public void OfTopic(string topic, Guid id)
    {
        if (!_hasCaughtUp)
        {
            _earlierTopics[topic] = id;
        }
    }

    /// <summary>A later statement has taken the topic as it was, and with that the wish to delete it has ended.</summary>
    public void InUse(string topic) => _earlierTopics.Remove(topic);

    /// <summary>Looks for what is still there of earlier statements.</summary>
    /// <param name="topics">Those that are in use now.</param>
    public void CaughtUp(IEnumerable<string> topics)
    {
        if (!_hasCaughtUp)
        {
            _hasCaughtUp = true;
            var used = topics.ToHashSet();
            Keep(FinishAsync(_earlierGroups, _earlierTopics.Where(topic => !used.Contains(topic.Key)).ToDictionary()));
        }
    }

    /// <summary>Deletes a topic with its schemas, so that a later one of its name begins anew. One that is there already keeps what it has.</summary>
    /// <param name="id">The cluster's id of the topic; zeros where it had none, or no such topic.</param>
    /// <exception cref="ClientException">The cluster does not delete it.</exception>
    public async Task DeleteTopicAsync(string topic, Guid id, CancellationToken cancellation = default)
    {
        var isThere = (await client.Admin.DescribeTopicsAsync([topic], cancellation: cancellation)).Values.TryGetValue(topic, out var found);
        if (isThere && found!.Id != id)
        {
            return;
        }

        // First the schemas: as long as the topic is there, the next start knows that something is left to do.
        foreach (var subject in new[] { $"{topic}-key", $"{topic}-value" })
        {
            try
            {
                await schemas.DeleteSubjectAsync(subject, cancellation);
            }
            catch (RegistryException e) when (UnknownSubject.Contains(e.ErrorCode))
            {
                // The topic had none.
            }
            catch (Exception e) when (e is RegistryException or NotSupportedException)
            {
                SubjectStays(logger, subject, topic, e.Message);
            }
        }

        await DeleteAloneAsync(() => id != Guid.Empty ? client.Admin.DeleteTopicAsync(id, cancellation) : isThere ? client.Admin.DeleteTopicAsync(topic, cancellation) : Task.CompletedTask);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_running.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private async Task FinishAsync(Dictionary<string, IReadOnlyList<string>> groups, Dictionary<string, Guid> topics)
    {
        if (groups.Count + topics.Count == 0)
        {
            return;
        }

        await KeepTryingAsync("what earlier queries have left", async () =>
        {
            var there = (await client.Admin.ListTopicsAsync(includeInternal: true, _stopping.Token)).ToDictionary(topic => topic.Name, topic => topic.Id);
            var known = (await client.Admin.ListGroupsAsync(cancellation: _stopping.Token)).Select(group => group.Id).ToHashSet();
            foreach (var (topic, id) in topics.Where(one => there.TryGetValue(one.Key, out var id) && id == one.Value))
            {
                await DeleteTopicAsync(topic, id, _stopping.Token);
            }

            foreach (var (group, own) in groups.Where(one => known.Contains(one.Key) || one.Value.Any(there.ContainsKey)))
            {
                Keep(DeleteAsync(group, own));
            }
        });
    }

    private Task DeleteAsync(string group, IReadOnlyList<string> topics) => KeepTryingAsync(group, async () =>
    {
        try
        {
            // It is refused while any node still runs its part of the query.
            await client.Admin.DeleteGroupAsync(group, _stopping.Token);
        }
        catch (ClientException e) when (e.Code == ErrorCode.GroupIdNotFound)
        {
            // Another node was faster, or the query never began.
        }

        foreach (var topic in topics)
        {
            // No other query has a group of that name, and so no other topic has its name.
            await DeleteAloneAsync(() => client.Admin.DeleteTopicAsync(topic, _stopping.Token));
        }
    });

    private static async Task DeleteAloneAsync(Func<Task> delete)
    {
        try
        {
            await delete();
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId)
        {
            // It is gone, as it should be.
        }
    }

    private Task KeepTryingAsync(string what, Func<Task> delete) => SupervisedLoop
        .GoesOn((error, _) => NotYet(logger, what, error.Message))
        .Unless(
            error => error is not ClientException { Code: ErrorCode.NonEmptyGroup } && !Trouble.IsPassing(error),
            error => Stays(logger, what, error.Message))
        .Pausing(RetryPause, RetryPause)
        .RunAsync(delete, _stopping.Token);

    private void Keep(Task task)
    {
        _running[task] = true;
        task.ContinueWith(ended => _running.TryRemove(ended, out _), TaskScheduler.Default);
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "{What} cannot be deleted yet: {Reason}")]
    private static partial void NotYet(ILogger log, string what, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{What} cannot be deleted, and stays in the cluster: {Reason}")]
    private static partial void Stays(ILogger log, string what, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The schemas of {Subject} stay, though the topic {Topic} is deleted: {Reason}")]
    private static partial void SubjectStays(ILogger log, string subject, string topic, string reason);
}
