using Milena.Host.Configuration;
using Milena.Network;
using Milena.Settings;

namespace Milena.Host;

/// <summary>Finds the logins that the Kafka listeners ask for, and makes them the default of the other ports.</summary>
internal static class ListenerLogins
{
    private const string OAuth = "OAUTHBEARER";

    public static bool RequiresLogin(Listener listener, StaticSettings settings) =>
        listener.HasSasl || (listener.HasTls && FindSetting(listener, settings, "ssl.client.auth") == "required");

    /// <summary>
    /// Gives a secured node without <see cref="NodeKeys.HttpAuthentication"/> the logins and the TLS of the listener
    /// that its clients use.
    /// </summary>
    /// <param name="own">The node's own settings. The defaults are added, so that the modules read them too.</param>
    /// <returns>The settings of the HTTP services.</returns>
    public static HttpSettings ApplyToHttp(NodeConfiguration configuration, Dictionary<string, string> own)
    {
        var hasPorts = configuration.Addresses.Count > 0 || configuration.MetricsListen is not null;
        var isChosen = own.ContainsKey(NodeKeys.HttpAuthentication)
            || NodeHttp.CertificatesOf(configuration) == ClientCertificates.Required;
        if (!configuration.IsSecured || !hasPorts || isChosen)
        {
            return configuration.Http;
        }

        var listener = FindClientListener(configuration);
        own[NodeKeys.HttpAuthentication] = ChooseSchemes(listener, configuration.Kafka);
        if (listener is { HasTls: true })
        {
            own.TryAdd(NodeKeys.HttpTls, bool.TrueString);
        }

        return HttpSettings.Read(own) with { Listener = listener };
    }

    /// <returns>Null if no listener needs a login.</returns>
    private static Listener? FindClientListener(NodeConfiguration configuration)
    {
        var ofBrokers = BrokerSecurity.FindInterBrokerListener(configuration);
        return configuration.Listeners
            .Where(listener => RequiresLogin(listener, configuration.Kafka))
            .OrderBy(listener => listener == ofBrokers)
            .FirstOrDefault();
    }

    private static string ChooseSchemes(Listener? listener, StaticSettings settings)
    {
        var enabled = listener is { HasSasl: true } ? FindSetting(listener, settings, "sasl.enabled.mechanisms") : null;
        var mechanisms = SettingDefinition.SplitList(enabled ?? "");
        if (!mechanisms.Contains(OAuth))
        {
            return "basic";
        }

        return mechanisms.All(mechanism => mechanism == OAuth) ? "bearer" : "basic,bearer";
    }

    private static string? FindSetting(Listener listener, StaticSettings settings, string name) =>
        settings.FindSet(ListenerSettings.NameOf(listener.Name, name)) ?? settings.FindSet(name);
}
