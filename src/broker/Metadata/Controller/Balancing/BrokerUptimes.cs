using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Tracks how long each broker has been continuously active, as observed by this controller.
/// </summary>
/// <remarks>
/// A new controller treats all brokers as just joined, so that it does not start balancing while brokers still join and
/// leave.
/// </remarks>
internal sealed class BrokerUptimes
{
    private readonly Dictionary<int, (long Epoch, TimeSpan Since)> _present = [];

    /// <param name="now">From a monotonic clock with any origin.</param>
    public void TrackPresence(MetadataImage image, TimeSpan now)
    {
        foreach (var id in _present.Keys
            .Where(
                id => !image.Brokers.TryGetValue(id, out var broker)
                    || !IsPresent(broker)
                    || broker.Epoch != _present[id].Epoch)
            .ToList())
        {
            _present.Remove(id);
        }

        foreach (var broker in image.Brokers.Values.Where(IsPresent))
        {
            _present.TryAdd(broker.Id, (broker.Epoch, now));
        }
    }

    /// <summary>The brokers that have been present since that time or longer, each with its broker epoch.</summary>
    public ImmutableSortedDictionary<int, long> GetBrokersPresentSince(TimeSpan time) =>
        _present.Where(pair => pair.Value.Since <= time)
            .ToImmutableSortedDictionary(pair => pair.Key, pair => pair.Value.Epoch);

    public static bool IsPresent(BrokerRegistration broker) => !broker.Fenced && !broker.InControlledShutdown;
}
