using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Metadata.Configs;

/// <summary>Decides, for one broker, whether this cluster is the active site of a topic. Thread-safe.</summary>
/// <remarks>
/// A mirror may have taken over while this cluster was down. So a broker that has started waits for the mirror to
/// confirm its new epoch. The wait is bounded, because the loss of a second site must not stop the first.
/// </remarks>
public sealed class ActiveSiteRule
{
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromMinutes(1);

    private readonly MetadataStore _metadata;
    private readonly int _brokerId;
    private readonly TimeProvider _time;
    private volatile Registration? _registration;

    public ActiveSiteRule(MetadataStore metadata, int brokerId, TimeProvider time)
    {
        _metadata = metadata;
        _brokerId = brokerId;
        _time = time;
        metadata.ObserveAll(change => TrackRegistration(change.Image));
    }

    /// <param name="ServingSince">The timestamp at which the broker was first unfenced in this epoch.</param>
    private sealed record Registration(long Epoch, long ServingSince);

    /// <summary>Returns the effective value of the topic setting <c>milena.standby</c>.</summary>
    public string ResolveSetting(string topic)
    {
        var image = _metadata.Current;
        if (image.FindTopic(topic) is { } found && image.Mirrors.Find(found.Id) is { IsReadOnly: true })
        {
            return new Standby(SiteRole.Mirrored).ToString();
        }

        var stored = Standby.Parse(image.ConfigOf(ConfigResource.Topic(topic)).GetValueOrDefault(Standby.Setting));
        var epoch = image.Brokers.GetValueOrDefault(_brokerId)?.Epoch ?? 0;
        if (stored.Role == SiteRole.Followed && stored.BrokerEpoch < epoch && !HasTimedOut(epoch))
        {
            return new Standby(SiteRole.Unconfirmed, epoch).ToString();
        }

        return stored.ToString();
    }

    private bool HasTimedOut(long epoch)
    {
        var registration = _registration;
        return registration?.Epoch == epoch && _time.GetElapsedTime(registration.ServingSince) >= ConfirmationTimeout;
    }

    private void TrackRegistration(MetadataImage image)
    {
        var broker = image.Brokers.GetValueOrDefault(_brokerId);
        if (broker is { Fenced: false } && broker.Epoch != _registration?.Epoch)
        {
            _registration = new Registration(broker.Epoch, _time.GetTimestamp());
        }
    }
}
