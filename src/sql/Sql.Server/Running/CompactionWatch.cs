using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Columns;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Keeps compacted topics out of the column cache, which cannot detect that the log cleaner has removed records.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Compaction may be turned on and off again between two queries. A node that is not told of such changes polls the
/// cached topics, and trusts their columns only while no check was missed.
/// </remarks>
/// <param name="polls">Whether the node is not told, and calls <see cref="PollAsync"/> in a loop.</param>
internal sealed class CompactionWatch(MilenaClient client, ColumnCache cache, bool polls, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(3);

    /// <summary>When the last check began that has found each topic uncompacted.</summary>
    private readonly ConcurrentDictionary<string, long> _checkedAt = [];

    /// <summary>Returns true if the topic is known to be uncompacted, and evicts columns that may be stale.</summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is gone.</exception>
    public async Task<bool> CheckUncompactedAsync(string topic, CancellationToken cancellation)
    {
        var startedAt = time.GetTimestamp();
        if (!await IsUncompactedAsync(topic, cancellation))
        {
            cache.Forget(topic);
            return false;
        }

        if (polls)
        {
            var hasGap = !_checkedAt.TryGetValue(topic, out var previous) || IsExpired(previous);
            if (hasGap)
            {
                cache.Forget(topic);
            }

            _checkedAt[topic] = startedAt;
        }

        return true;
    }

    /// <summary>Waits for a while, and then checks the cached topics.</summary>
    public async Task PollAsync(CancellationToken stopping)
    {
        await Task.Delay(PollInterval, time, stopping);
        await Task.WhenAll(cache.ListTopics().Select(topic => CheckOrEvictAsync(topic, stopping)));
        foreach (var expired in _checkedAt.Where(check => IsExpired(check.Value)))
        {
            _checkedAt.TryRemove(expired);
        }
    }

    private bool IsExpired(long checkedAt) => time.GetElapsedTime(checkedAt) > MaxGap;

    private async Task CheckOrEvictAsync(string topic, CancellationToken stopping)
    {
        try
        {
            await CheckUncompactedAsync(topic, stopping);
        }
        catch (ClientException)
        {
            // The next query of the topic reports the error, if it lasts.
            cache.Forget(topic);
        }
    }

    private async Task<bool> IsUncompactedAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            var configs =
                await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation: cancellation);
            return configs.GetValueOrDefault("cleanup.policy")?.Value is { } policy
                && !policy.Contains("compact", StringComparison.OrdinalIgnoreCase);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // On an external cluster, the node may be allowed to read a topic but not to describe its configuration.
            return false;
        }
    }
}
