using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>Checks <see cref="LogPins"/> against the histories of partitions. Thread-safe.</summary>
/// <remarks>A history is kept until the topic id or the leader epoch changes, as one does at a fork.</remarks>
internal sealed class LogPinCheck(AdminClient admin)
{
    private readonly ConcurrentDictionary<TopicPartition, Lookup> _lookups = new();

    /// <exception cref="ClientException">The topic is being restored, and gets its fork only at the end.</exception>
    public async Task<LogHistory> ReadHistoryAsync(TopicPartition partition, CancellationToken cancellation)
    {
        var roles = await admin.DescribeStandbyAsync([partition.Topic], brokerId: null, cancellation)
            .ConfigureAwait(false);
        if (roles.GetValueOrDefault(partition.Topic) is { Role: SiteRole.Restoring } standby)
        {
            throw new ClientException(ErrorCode.OffsetNotAvailable, standby.Explain(partition.Topic)!);
        }

        var histories = await admin.DescribeLogHistoriesAtLeadersAsync([partition], cancellation).ConfigureAwait(false);
        return histories[partition];
    }

    /// <returns>The error of a call to the partition; null if the call may be sent.</returns>
    public async ValueTask<ClientException?> FindErrorAsync(
        LogPins pins, TopicView topic, PartitionView leader, CancellationToken cancellation)
    {
        if (!pins.Contains(topic.Name))
        {
            return null;
        }

        var partition = new TopicPartition(topic.Name, leader.Index);
        if (!_lookups.TryGetValue(partition, out var lookup) || !lookup.AppliesTo(topic, leader))
        {
            lookup = StartLookup(topic, leader);
        }

        try
        {
            var history = await lookup.History.WaitAsync(cancellation).ConfigureAwait(false);
            if (history.TopicId != topic.Id || !pins.Matches(partition, history))
            {
                // The kept history may be older than the pin.
                history = await StartLookup(topic, leader).History.WaitAsync(cancellation).ConfigureAwait(false);
            }

            if (!pins.Matches(partition, history))
            {
                pins.MarkOutdated();
                return new LogChangedException(topic.Name);
            }

            return history.TopicId == topic.Id
                ? null
                : new ClientException(ErrorCode.UnknownTopicId, $"The topic '{topic.Name}' has got another id.");
        }
        catch (ClientException e)
        {
            return e;
        }
    }

    private Lookup StartLookup(TopicView topic, PartitionView leader)
    {
        // Other calls share the lookup, so the first caller's token must not end it.
        var partition = new TopicPartition(topic.Name, leader.Index);
        var lookup = new Lookup(topic.Id, leader.LeaderEpoch, ReadHistoryAsync(partition, CancellationToken.None));
        _lookups[partition] = lookup;
        return lookup;
    }

    private sealed record Lookup(Guid TopicId, int LeaderEpoch, Task<LogHistory> History)
    {
        public bool AppliesTo(TopicView topic, PartitionView leader) =>
            TopicId == topic.Id && LeaderEpoch == leader.LeaderEpoch && !History.IsFaulted;
    }
}
