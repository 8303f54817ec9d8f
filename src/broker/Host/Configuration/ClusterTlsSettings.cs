namespace Milena.Host.Configuration;

/// <summary>Reads the settings that say who may connect to a node with <c>milena.cluster-tls</c>.</summary>
internal static class ClusterTlsSettings
{
    /// <returns>Null if every certificate from a trusted CA counts as a node's.</returns>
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
    /// <exception cref="StartupException">The Akka port or the listener has no TLS.</exception>
    public static string? ReadRemotingListener(
        IReadOnlyDictionary<string, string> settings, bool hasClusterTls, IReadOnlyList<Listener> listeners)
    {
        if (settings.GetValueOrDefault(NodeKeys.RemotingListener) is not { Length: > 0 } value)
        {
            return null;
        }

        if (!hasClusterTls)
        {
            throw new StartupException($"{NodeKeys.RemotingListener} needs {NodeKeys.ClusterTls}=true.");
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
