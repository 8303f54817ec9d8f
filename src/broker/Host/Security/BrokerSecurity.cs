using Milena.Host.Configuration;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>The user and password with which brokers log in to each other.</summary>
/// <param name="Listener">The listener at which they log in.</param>
internal sealed record BrokerLogin(string Listener, string User, BrokerPasswords Passwords)
{
    /// <summary>Omits the password.</summary>
    public override string ToString() => $"{User} at {Listener}";
}

/// <summary>
/// How this node authenticates to other brokers, on their shared listener (<c>inter.broker.listener.name</c>).
/// </summary>
internal static class BrokerSecurity
{
    private const short PlaintextProtocol = 0;
    private const string PlainMechanism = "PLAIN";
    private const string JaasConfig = "sasl.jaas.config";
    private const string ClientAuth = "ssl.client.auth";

    /// <returns>Null where that listener has neither TLS nor SASL.</returns>
    /// <exception cref="StartupException">
    /// A setting that is needed to authenticate to other brokers is missing or invalid.
    /// </exception>
    public static ClientSecurity? Of(NodeConfiguration configuration)
    {
        var listener = FindInterBrokerListener(configuration);
        if (listener is null || listener.SecurityProtocol == PlaintextProtocol)
        {
            return null;
        }

        var mechanism = GetInterBrokerMechanism(configuration);
        string? FindSetting(string name) => FindListenerSetting(configuration, listener, mechanism, name);
        try
        {
            var tls = listener.HasTls ? TlsOptions.From(FindSetting) : null;
            var sasl = listener.HasSasl ? SaslOptions.From(FindSetting, mechanism) : null;
            var passwords = FindPlainLogin(configuration)?.Passwords;
            return new ClientSecurity(new SecurityOptions { Tls = tls, Sasl = sasl })
            {
                FindPassword = passwords is null ? null : () => passwords.Current.Password,
            };
        }
        catch (FormatException) when (configuration.Join.Count == 0)
        {
            // A sole node has no other brokers to log in to.
            return null;
        }
        catch (FormatException e)
        {
            throw new StartupException(
                $"This node cannot authenticate to other brokers at their listener {listener.Name} "
                    + $"(sasl.mechanism.inter.broker.protocol={mechanism}): {e.Message}");
        }
    }

    /// <returns>Null where brokers do not log in by PLAIN, or a setting for that is missing.</returns>
    public static BrokerLogin? FindPlainLogin(NodeConfiguration configuration)
    {
        if (FindInterBrokerListener(configuration) is not { HasSasl: true } listener
            || GetInterBrokerMechanism(configuration) != PlainMechanism)
        {
            return null;
        }

        var jaasConfig = FindListenerSetting(configuration, listener, PlainMechanism, JaasConfig);
        if (NodePassword.Parse(jaasConfig) is not { } login)
        {
            return null;
        }

        var setting = NamePlainSetting(listener.Name);
        var passwords = new BrokerPasswords(login, configuration.FindFileOf(setting), setting, TimeProvider.System);
        return new BrokerLogin(listener.Name, login.User, passwords);
    }

    /// <summary>The name of the setting with a listener's own PLAIN login.</summary>
    public static string NamePlainSetting(string listener) =>
        ListenerSettings.NameOf(listener, JaasConfig, PlainMechanism);

    /// <summary>Whether other brokers ask this node for its certificate.</summary>
    public static bool ShowsCertificate(NodeConfiguration configuration)
    {
        if (FindInterBrokerListener(configuration) is not { HasTls: true } listener)
        {
            return false;
        }

        // A listener with SASL ignores the broker-wide setting.
        var clientAuth = configuration.Kafka.FindSet(ListenerSettings.NameOf(listener.Name, ClientAuth));
        if (clientAuth is null && !listener.HasSasl)
        {
            clientAuth = configuration.Kafka.FindSet(ClientAuth);
        }

        return clientAuth is "required" or "requested";
    }

    /// <summary>Whether this node's certificate is its login at other brokers.</summary>
    public static bool LogsInByCertificate(NodeConfiguration configuration) =>
        FindInterBrokerListener(configuration) is { HasSasl: false } && ShowsCertificate(configuration);

    private static string GetInterBrokerMechanism(NodeConfiguration configuration) =>
        configuration.Kafka.GetString("sasl.mechanism.inter.broker.protocol");

    private static string? FindListenerSetting(
        NodeConfiguration configuration, Listener listener, string mechanism, string name) =>
        configuration.Kafka.FindSet(ListenerSettings.NameOf(listener.Name, name, mechanism))
        ?? configuration.Kafka.FindSet(ListenerSettings.NameOf(listener.Name, name))
        ?? configuration.Kafka.FindSet(name);

    /// <summary>The listener of this node that other brokers use; null where it has none of that name.</summary>
    public static Listener? FindInterBrokerListener(NodeConfiguration configuration)
    {
        var name = configuration.Kafka.Find("inter.broker.listener.name");
        if (string.IsNullOrEmpty(name))
        {
            name = configuration.Kafka.GetString("security.inter.broker.protocol");
        }

        return configuration.Listeners.FirstOrDefault(listener => listener.Name == name);
    }
}
