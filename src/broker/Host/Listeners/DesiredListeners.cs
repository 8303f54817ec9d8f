using Milena.Metadata.Image;
using Milena.Host.Configuration;
using Milena.Settings;

namespace Milena.Host;

/// <summary>
/// Determines the listeners that a node should have: those of its static configuration, unless the broker's dynamic
/// configuration overrides them.
/// </summary>
internal sealed class DesiredListeners(NodeConfiguration configuration)
{
    /// <summary>
    /// The inter-broker listener, or the first listener if there is none. It cannot be changed at run time, because the
    /// node's own services use it too.
    /// </summary>
    public Listener Fixed { get; } = BrokerSecurity.FindInterBrokerListener(configuration)
        ?? configuration.Listeners[0];

    /// <summary>Returns the configured listeners. Does not check that they include <see cref="Fixed"/>.</summary>
    /// <exception cref="StartupException">The settings are malformed, or do not fit each other.</exception>
    public IReadOnlyList<Listener> ReadFrom(MetadataImage image)
    {
        var dynamicSettings = image.ConfigOf(ConfigResource.Broker(configuration.NodeId));
        if (!ListenerSettings.Defining.Any(dynamicSettings.ContainsKey))
        {
            return configuration.Listeners;
        }

        var settings = configuration.Kafka.SetNames.ToDictionary(name => name, configuration.Kafka.GetString);
        // Rebuild the static value from the parsed listeners, because they may have come from --listen instead.
        settings["listeners"] = string.Join(
            ',', configuration.Listeners.Select(listener => $"{listener.Name}://{listener.Bind}"));
        foreach (var name in ListenerSettings.Defining.Where(dynamicSettings.ContainsKey))
        {
            settings[name] = dynamicSettings[name];
        }

        return Listener.Parse(listen: null, settings);
    }

    /// <summary>
    /// Finds a login that only the dynamic configuration asks for. The node's other ports would stay open beside it,
    /// because they take their logins at the start.
    /// </summary>
    /// <returns>An error message with the lines to add, or null.</returns>
    public string? FindLateLogin(IEnumerable<Listener> listeners, MetadataImage image, ListenerSecurity security)
    {
        var late = listeners.FirstOrDefault(listener => security.RequiresLogin(listener, image));
        if (configuration.IsSecured || late is null)
        {
            return null;
        }

        var lines = image.ConfigOf(ConfigResource.Broker(configuration.NodeId))
            .Where(setting => ListenerSettings.DecidesLogin(setting.Key))
            .Select(setting => $"{setting.Key}={setting.Value}")
            .Order(StringComparer.Ordinal);
        return $"The listener {late.Name} needs a login, and this node's other ports would stay open. A node takes its "
            + $"first login only at its start. Start it with these lines in its configuration:\n{string.Join('\n', lines)}";
    }
}
