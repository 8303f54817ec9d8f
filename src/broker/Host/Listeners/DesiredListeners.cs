using Milena.Metadata.Image;
using Milena.Host.Configuration;
using Milena.Settings;

namespace Milena.Host;

/// <summary>
/// Which listeners a node is to have: those of its configuration, unless the cluster has other settings for this
/// broker.
/// </summary>
internal sealed class DesiredListeners(NodeConfiguration configuration)
{
    /// <summary>
    /// The listener of other brokers, or else the first one. The node's own services use it too, so only the
    /// configuration can change it.
    /// </summary>
    public Listener Fixed { get; } = BrokerSecurity.FindInterBrokerListener(configuration)
        ?? configuration.Listeners[0];

    /// <summary>The listeners as the settings describe them, whether they keep <see cref="Fixed"/> or not.</summary>
    /// <exception cref="StartupException">The settings are malformed, or do not fit each other.</exception>
    public IReadOnlyList<Listener> ReadFrom(MetadataImage image)
    {
        var dynamicSettings = image.ConfigOf(ConfigResource.Broker(configuration.NodeId));
        if (!ListenerSettings.Defining.Any(dynamicSettings.ContainsKey))
        {
            return configuration.Listeners;
        }

        var settings = configuration.Kafka.SetNames.ToDictionary(name => name, configuration.Kafka.GetString);
        // The configuration may have named its listener with --listen.
        settings["listeners"] = string.Join(
            ',', configuration.Listeners.Select(listener => $"{listener.Name}://{listener.Bind}"));
        foreach (var name in ListenerSettings.Defining.Where(dynamicSettings.ContainsKey))
        {
            settings[name] = dynamicSettings[name];
        }

        return Listener.Parse(null, settings);
    }
}
