using System.Text.RegularExpressions;
using Milena.Model;

namespace Milena.Client;

/// <summary>What happens when a group gives this consumer partitions or takes them. Each is called between two records, and reading waits for it.</summary>
/// <remarks>A callback that has begun goes on when the call for records is cancelled. What it throws comes out of that call.</remarks>
public sealed record RebalanceCallbacks
{
    /// <summary>Called with the partitions that came, before their first record: the place to seek.</summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Assigned { get; init; }

    /// <summary>Called with the partitions that go, before others get them: the place to commit.</summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Revoked { get; init; }

    /// <summary>Called with partitions that are gone already, after this member was silent or slow for too long. Nothing can be committed. Without it, <see cref="Revoked"/> is called.</summary>
    public Func<IReadOnlyCollection<TopicPartition>, Task>? Lost { get; init; }

    /// <summary>Called when the group has shared out, after the others, also where nothing has changed for this member.</summary>
    public Func<Task>? Shared { get; init; }

    internal static RebalanceCallbacks None { get; } = new();
}

/// <summary>The topics that a consumer subscribes to, by their names or by a pattern, and what there is of them now.</summary>
internal sealed class Subscription(ClusterLink cluster, IReadOnlyCollection<string> names, Regex? pattern, RebalanceCallbacks callbacks)
{
    // As often as the Java client, which asks with every back-off while a topic is missing.
    private static readonly TimeSpan LookForMissing = TimeSpan.FromSeconds(1);

    private volatile IReadOnlyCollection<string> _topics = [.. names.Distinct().Order(StringComparer.Ordinal)];
    private Task _looking = Task.CompletedTask;
    private long _lookedAt;

    public RebalanceCallbacks Callbacks => callbacks;

    /// <summary>By name, in their order; those too that do not exist yet.</summary>
    public IReadOnlyCollection<string> Topics => _topics;

    /// <summary>All partitions of these topics.</summary>
    public IEnumerable<TopicPartition> Partitions =>
        _topics.Select(topic => cluster.View.Topics.GetValueOrDefault(topic)).OfType<TopicView>()
            .SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Index)));

    /// <summary>Looks for the first time.</summary>
    /// <exception cref="ClientException">No broker answers within <see cref="ClientOptions.CallTimeout"/>, or a topic may not be read.</exception>
    public async Task FindAsync(CancellationToken cancellation)
    {
        var start = cluster.Options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await LookAsync(cancellation).ConfigureAwait(false);
                break;
            }
            catch (ClientException e) when (e.IsRetriable && cluster.Options.Time.GetElapsedTime(start) < cluster.Options.CallTimeout)
            {
                await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
            }
        }

        ThrowIfRefused();
    }

    /// <summary>Looks again when it is time, beside the reader.</summary>
    /// <exception cref="ClientException">A topic may not be read.</exception>
    public void Look()
    {
        if (!_looking.IsCompleted)
        {
            return;
        }

        ThrowIfRefused();
        var isMissing = pattern is null && _topics.Any(topic => !cluster.View.Topics.ContainsKey(topic));
        if (cluster.IsStale || cluster.Options.Time.GetElapsedTime(_lookedAt) > (isMissing ? LookForMissing : cluster.Options.MetadataMaxAge))
        {
            _looking = LookQuietlyAsync();
        }
    }

    private void ThrowIfRefused()
    {
        foreach (var topic in _topics)
        {
            if (cluster.View.Problems.TryGetValue(topic, out var problem) && !Errors.IsRetriable(problem))
            {
                throw new ClientException(problem, $"The topic '{topic}' cannot be read: {problem}.");
            }
        }
    }

    private async Task LookQuietlyAsync()
    {
        try
        {
            await LookAsync(cluster.Closing).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException || Errors.IsLostConnection(e))
        {
            // What is known stands until brokers answer.
        }
    }

    private async Task LookAsync(CancellationToken cancellation)
    {
        _lookedAt = cluster.Options.Time.GetTimestamp();
        if (pattern is not null)
        {
            var all = await cluster.ListTopicsAsync(cancellation).ConfigureAwait(false);
            _topics = [.. all.Where(topic => pattern.IsMatch(topic)).Order(StringComparer.Ordinal)];
        }

        cluster.Use(_topics);
        await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
    }
}
