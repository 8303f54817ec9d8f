namespace Milena.Host.Configuration;

/// <summary>Reads the settings that say who may connect to the Akka and quorum ports.</summary>
internal static class ClusterPortSettings
{
    /// <exception cref="StartupException">The value is unknown.</exception>
    public static bool ReadIsLoginOptional(IReadOnlyDictionary<string, string> settings) =>
        settings.GetValueOrDefault(NodeKeys.ClusterLogin) switch
        {
            null or "" or "required" => false,
            "optional" => true,
            var other => throw new StartupException(
                $"'{other}' is no value for {NodeKeys.ClusterLogin}: it takes required or optional."),
        };

    /// <returns>Null if a node's certificate needs no such name.</returns>
    /// <exception cref="StartupException">The value is no DNS name.</exception>
    public static string? ReadNodeName(IReadOnlyDictionary<string, string> settings)
    {
        if (settings.GetValueOrDefault(NodeKeys.ClusterTlsName) is not { Length: > 0 } name)
        {
            return null;
        }

        if (Uri.CheckHostName(name) != UriHostNameType.Dns)
        {
            throw new StartupException(
                $"'{name}' is no value for {NodeKeys.ClusterTlsName}: it takes one DNS name, without wildcards.");
        }

        return name;
    }

    /// <returns>Null if the node takes no clients over Akka remoting with TLS.</returns>
    /// <exception cref="StartupException">The Akka port needs no login, or the listener has no TLS.</exception>
    public static string? ReadRemotingListener(
        IReadOnlyDictionary<string, string> settings, bool hasClusterLogin, IReadOnlyList<Listener> listeners)
    {
        if (settings.GetValueOrDefault(NodeKeys.RemotingListener) is not { Length: > 0 } value)
        {
            return null;
        }

        if (!hasClusterLogin)
        {
            throw new StartupException(
                $"{NodeKeys.RemotingListener} needs a listener with a login, or {NodeKeys.ClusterTls}=true.");
        }

        var name = value.ToUpperInvariant();
        if (!listeners.Any(listener => listener.Name == name && listener.HasTls))
        {
            throw new StartupException(
                $"'{value}' is no value for {NodeKeys.RemotingListener}: it takes the name of a listener "
                    + "with SSL or SASL_SSL. Remove the setting if no client connects over Akka remoting.");
        }

        return name;
    }
}
