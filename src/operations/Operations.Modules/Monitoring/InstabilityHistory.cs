using Milena.Metadata.Image;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Counts the recent elections and fencings that hit a running process. No I/O; thread-safe.</summary>
/// <remarks>An event stops counting when its broker restarts, so a rolling restart leaves none.</remarks>
internal sealed class InstabilityHistory(TimeProvider time)
{
    private const int MaxEvents = 1000;

    private readonly Lock _lock = new();
    private readonly Queue<Event> _elections = new();
    private readonly Queue<Event> _fencings = new();
    private MetadataImage _image = MetadataImage.Empty;
    private int? _leaderId;

    private sealed record Event(int BrokerId, long BrokerEpoch, long At);

    /// <param name="findLeader">Returns the quorum's leader. Called only when the image has a new epoch.</param>
    public void Observe(MetadataImage image, Func<int?> findLeader)
    {
        using var lockScope = _lock.EnterScope();
        if (image.Epoch != _image.Epoch)
        {
            if (_leaderId is { } former && _image.Brokers.TryGetValue(former, out var controller))
            {
                AddEvent(_elections, controller);
            }

            _leaderId = findLeader();
        }

        if (!ReferenceEquals(image.Brokers, _image.Brokers))
        {
            var unfenced = _image.Brokers.Values.Where(broker => !broker.Fenced);
            foreach (var broker in unfenced.Where(broker => image.Brokers.GetValueOrDefault(broker.Id)?.Fenced == true))
            {
                AddEvent(_fencings, broker);
            }
        }

        _image = image;
    }

    public int CountElections()
    {
        using var lockScope = _lock.EnterScope();
        return _elections.Count(IsCurrent);
    }

    /// <returns>The counts by broker id.</returns>
    public Dictionary<int, int> CountFencings()
    {
        using var lockScope = _lock.EnterScope();
        return _fencings.Where(IsCurrent).CountBy(fencing => fencing.BrokerId).ToDictionary();
    }

    private void AddEvent(Queue<Event> events, BrokerRegistration broker)
    {
        if (broker.InControlledShutdown)
        {
            return;
        }

        if (events.Count == MaxEvents)
        {
            events.Dequeue();
        }

        events.Enqueue(new Event(broker.Id, broker.Epoch, time.GetTimestamp()));
    }

    private bool IsCurrent(Event past) =>
        time.GetElapsedTime(past.At) < MembershipFacts.HistoryPeriod
        && _image.Brokers.GetValueOrDefault(past.BrokerId)?.Epoch == past.BrokerEpoch;
}
