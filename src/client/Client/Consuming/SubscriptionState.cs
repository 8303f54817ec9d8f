using System.Text.RegularExpressions;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Callbacks for partitions that are assigned to this consumer or revoked from it. Each runs between two records, and
/// reading waits for it.
/// </summary>
/// <remarks>
/// A running callback continues if the read call is cancelled. An exception from a callback is thrown by the read call.
/// </remarks>
public sealed record RebalanceCallbacks
{
    /// <summary>Called with newly assigned partitions, before their first record. Seek here.</summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Assigned { get; init; }

    /// <summary>Called with partitions that are being revoked, before other members get them. Commit here.</summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Revoked { get; init; }

    /// <summary>
    /// Called with partitions that this member has already lost, because it missed heartbeats or polled too late. Their
    /// offsets cannot be committed. If this callback is null, <see cref="Revoked"/> is called instead.
    /// </summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Lost { get; init; }

    /// <summary>
    /// Called after each rebalance, after the other callbacks, even if this member's assignment has not changed.
    /// </summary>
    public Func<Task>? Shared { get; init; }

    internal static RebalanceCallbacks None { get; } = new();
}

/// <summary>The topics that a consumer subscribes to, by name or by pattern, and their current partitions.</summary>
internal sealed class SubscriptionState(
    ClusterLink cluster, IReadOnlyCollection<string> names, Regex? pattern, RebalanceCallbacks callbacks)
{
    // Roughly like the Java client, which refreshes after each backoff while a topic is missing.
    private static readonly TimeSpan MissingTopicRefreshInterval = TimeSpan.FromSeconds(1);

    private volatile IReadOnlyCollection<string> _topics = [.. names.Distinct().Order(StringComparer.Ordinal)];
    private Task _refreshTask = Task.CompletedTask;
    private long _refreshedAt;

    public RebalanceCallbacks Callbacks => callbacks;

    /// <summary>The topic names, sorted. Includes topics that do not exist yet.</summary>
    public IReadOnlyCollection<string> Topics => _topics;

    /// <summary>All partitions of these topics.</summary>
    public IEnumerable<TopicPartition> Partitions =>
        _topics.Select(topic => cluster.View.Topics.GetValueOrDefault(topic)).OfType<TopicView>()
            .SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Index)));

    /// <summary>Fetches the topics' metadata for the first time.</summary>
    /// <exception cref="ClientException">
    /// No broker responds within <see cref="ClientOptions.CallTimeout"/>, or a topic may not be read.
    /// </exception>
    public async Task LoadMetadataAsync(CancellationToken cancellation)
    {
        var start = cluster.Options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await RefreshTopicsAsync(cancellation).ConfigureAwait(false);
                break;
            }
            catch (ClientException e)
                when (e.IsRetriable && cluster.Options.Time.GetElapsedTime(start) < cluster.Options.CallTimeout)
            {
                await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
            }
        }

        ThrowIfRejected();
    }

    /// <summary>Starts a background refresh of the topics' metadata, if one is due.</summary>
    /// <exception cref="ClientException">A topic may not be read.</exception>
    public void RefreshIfDue()
    {
        if (!_refreshTask.IsCompleted)
        {
            return;
        }

        ThrowIfRejected();
        var isMissing = pattern is null && _topics.Any(topic => !cluster.View.Topics.ContainsKey(topic));
        var maxAge = isMissing ? MissingTopicRefreshInterval : cluster.Options.MetadataMaxAge;
        if (cluster.IsStale || cluster.Options.Time.GetElapsedTime(_refreshedAt) > maxAge)
        {
            _refreshTask = TryRefreshTopicsAsync();
        }
    }

    private void ThrowIfRejected()
    {
        foreach (var topic in _topics)
        {
            if (cluster.View.Problems.TryGetValue(topic, out var problem) && !Errors.IsRetriable(problem))
            {
                throw new ClientException(problem, $"The topic '{topic}' cannot be read: {problem}.");
            }
        }
    }

    private async Task TryRefreshTopicsAsync()
    {
        try
        {
            await RefreshTopicsAsync(cluster.Closing).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException or ObjectDisposedException
                || Errors.IsLostConnection(e))
        {
            // Keep the known metadata until a broker responds.
        }
    }

    private async Task RefreshTopicsAsync(CancellationToken cancellation)
    {
        _refreshedAt = cluster.Options.Time.GetTimestamp();
        if (pattern is not null)
        {
            var all = await cluster.ListTopicsAsync(cancellation).ConfigureAwait(false);
            _topics = [.. all.Where(topic => pattern.IsMatch(topic)).Order(StringComparer.Ordinal)];
        }

        cluster.TrackTopics(_topics);
        await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
    }
}
