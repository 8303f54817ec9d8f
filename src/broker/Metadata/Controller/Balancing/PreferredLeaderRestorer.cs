using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Moves leadership back to a returning broker as soon as it is in sync for all its preferred partitions. Otherwise one
/// of the other brokers might keep leading everything, and its failure would interrupt all clients at once.
/// </summary>
/// <remarks>
/// Governed by <c>auto.leader.rebalance.enable</c>. A broker that is not in sync within
/// <c>leader.imbalance.check.interval.seconds</c> is left to the periodic rebalance. A broker that leaves again soon
/// waits twice as long the next time, because each failure interrupts the partitions that it leads. Lives as long as
/// one controller. No clock of its own.
/// </remarks>
/// <param name="clock">A monotonic clock with any origin.</param>
public sealed class PreferredLeaderRestorer(Func<TimeSpan> clock)
{
    /// <summary>The maximum number of leader changes in one call of <see cref="Reconcile"/>.</summary>
    private const int MaxChangesPerCall = 500;

    /// <summary>A broker that leaves again within this time counts as flapping.</summary>
    private static readonly TimeSpan FlappingThreshold = TimeSpan.FromMinutes(1);

    private readonly Dictionary<int, Stay> _presenceByBroker = [];
    private bool _hasChecked;

    /// <summary>The leader changes that are due, as the records of one decision.</summary>
    public IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var now = clock();
        var wait = BalancerSettings.LeaderReturn(image);
        var maxWait = TimeSpan.FromSeconds(context.Settings.GetLong("leader.imbalance.check.interval.seconds"));
        TrackPresence(image, now, wait, maxWait);
        if (wait < TimeSpan.Zero || !context.Settings.GetBool("auto.leader.rebalance.enable"))
        {
            return [];
        }

        var due = _presenceByBroker.Values.Where(
            stay => stay is { IsPresent: true, IsSettled: false } && now - stay.Since >= stay.Wait)
            .ToDictionary(stay => stay.BrokerId);
        if (due.Count == 0)
        {
            return [];
        }

        var records = FindLeaderChanges(image, context.CreatePartitionChanges(image, mayLead: _ => true), due);
        var allChangesFit = records.Count <= MaxChangesPerCall;
        foreach (var stay in _presenceByBroker.Values)
        {
            var hasTimedOut = now - stay.Since >= maxWait;
            var isRestored = allChangesFit && due.ContainsKey(stay.BrokerId);
            if (hasTimedOut || isRestored)
            {
                stay.IsSettled = true;
            }
        }

        return [.. records.Take(MaxChangesPerCall)];
    }

    /// <summary>
    /// Finds the leader changes. Removes brokers that are not yet in sync everywhere from <paramref name="due"/>.
    /// </summary>
    private static List<IMessage> FindLeaderChanges(
        MetadataImage image, PartitionChanges changes, Dictionary<int, Stay> due)
    {
        var found = new List<(int BrokerId, IMessage Record)>();
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = topic.Partitions[index];
                var preferred = partition.Replicas[0];
                if (!due.ContainsKey(preferred))
                {
                    continue;
                }

                if (!partition.Isr.Contains(preferred))
                {
                    due.Remove(preferred);
                }
                else if (changes.ElectPreferredLeader(topic, index, partition) is { } record)
                {
                    found.Add((preferred, record));
                }
            }
        }

        return [.. found.Where(entry => due.ContainsKey(entry.BrokerId)).Select(entry => entry.Record)];
    }

    private void TrackPresence(MetadataImage image, TimeSpan now, TimeSpan wait, TimeSpan maxWait)
    {
        foreach (var stay in _presenceByBroker.Values.Where(stay => stay.IsPresent && !IsStillPresent(image, stay)))
        {
            stay.IsPresent = false;
            stay.WasFlapping = stay.WasArrivalObserved && now - stay.Since < FlappingThreshold;
        }

        foreach (var broker in image.Brokers.Values.Where(BrokerUptimes.IsPresent))
        {
            var earlier = _presenceByBroker.GetValueOrDefault(broker.Id);
            if (earlier is not { IsPresent: true })
            {
                var delay = earlier is { WasFlapping: true } ? Min(earlier.Wait * 2, maxWait) : wait;
                _presenceByBroker[broker.Id] = new Stay(broker.Id, broker.Epoch, now, delay)
                {
                    WasArrivalObserved = _hasChecked,
                };
            }
        }

        foreach (var id in _presenceByBroker.Keys.Where(id => !image.Brokers.ContainsKey(id)).ToList())
        {
            _presenceByBroker.Remove(id);
        }

        _hasChecked = true;
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private static bool IsStillPresent(MetadataImage image, Stay stay) =>
        image.Brokers.TryGetValue(stay.BrokerId, out var broker)
        && broker.Epoch == stay.Epoch
        && BrokerUptimes.IsPresent(broker);

    /// <summary>One uninterrupted presence of a broker.</summary>
    private sealed class Stay(int brokerId, long epoch, TimeSpan since, TimeSpan wait)
    {
        public int BrokerId { get; } = brokerId;

        public long Epoch { get; } = epoch;

        public TimeSpan Since { get; } = since;

        /// <summary>How long the broker waits before it takes its leaderships back.</summary>
        public TimeSpan Wait { get; } = wait;

        public bool IsPresent { get; set; } = true;

        /// <summary>
        /// False if the broker was present before this controller started, so that the length of its stay is unknown.
        /// </summary>
        public required bool WasArrivalObserved { get; init; }

        public bool WasFlapping { get; set; }

        /// <summary>
        /// The broker has taken back the leaderships that it could, or is left to the periodic rebalance.
        /// </summary>
        public bool IsSettled { get; set; }
    }
}
