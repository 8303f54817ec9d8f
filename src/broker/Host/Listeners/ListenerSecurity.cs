using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Host.Configuration;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>
/// Configures TLS and SASL for the node's listeners, from the broker's static and dynamic settings.
/// </summary>
/// <remarks>A listener-specific setting overrides the broker-wide one (<see cref="ListenerSettings"/>).</remarks>
internal sealed class ListenerSecurity(
    ConfigResolver configs, LoginMechanisms mechanisms, OpenAddresses openAddresses, TimeProvider time, ILogger log)
{
    private static readonly string[] TlsSettings = [.. SettingTable.Broker.All.Select(setting => setting.Name)
        .Where(name => name.StartsWith("ssl.", StringComparison.Ordinal))
        .Order(StringComparer.Ordinal)];

    private readonly Lock _gate = new();
    private readonly List<(Listener Listener, ServerTls Tls)> _tlsListeners = [];
    private readonly Dictionary<string, string> _appliedFingerprints = [];

    /// <summary>The certificates of each listener with TLS.</summary>
    public IReadOnlyList<CertificateUse> CertificateUses
    {
        get
        {
            lock (_gate)
            {
                return _tlsListeners.ConvertAll(entry => CertificateUse.Of(entry.Listener.Name, entry.Tls));
            }
        }
    }

    /// <returns>The settings, with TLS and SASL added as the listener's protocol requires.</returns>
    /// <exception cref="StartupException">
    /// A certificate or a setting cannot be used, or the listener is open to everybody and must not be.
    /// </exception>
    public NetworkSettings Secure(NetworkSettings settings, Listener listener, MetadataImage image)
    {
        try
        {
            var find = CreateSettingLookup(image, listener);
            var tls = listener.HasTls ? CreateServerTls(image, listener, find) : null;
            var login = listener.HasSasl ? CreateLoginSettings(listener, find) : null;
            if (login is null && tls?.ClientCertificates != ClientCertificates.Required)
            {
                openAddresses.Check(listener);
            }

            return settings with { Tls = tls, Login = login, External = mechanisms.External };
        }
        catch (FormatException e)
        {
            throw new StartupException($"The listener {listener.Name} cannot be opened: {e.Message}");
        }
    }

    public bool RequiresLogin(Listener listener, MetadataImage image) =>
        listener.HasSasl || (listener.HasTls && ReadClientAuth(image, listener) == ClientCertificates.Required);

    /// <summary>Call it when a listener has closed, or could not be opened.</summary>
    public void Forget(Listener listener)
    {
        lock (_gate)
        {
            _tlsListeners.RemoveAll(entry => entry.Listener.Name == listener.Name);
            _appliedFingerprints.Remove(listener.Name);
        }
    }

    /// <summary>
    /// Applies the cluster's current settings. Unusable certificates are logged, and the previous ones stay in use.
    /// </summary>
    public void Change(MetadataImage image)
    {
        lock (_gate)
        {
            foreach (var (listener, tls) in _tlsListeners)
            {
                ReconfigureTls(image, listener, tls);
            }
        }
    }

    private void ReconfigureTls(MetadataImage image, Listener listener, ServerTls tls)
    {
        var find = CreateSettingLookup(image, listener);
        var fingerprint = ComputeTlsFingerprint(find);
        if (fingerprint == _appliedFingerprints[listener.Name])
        {
            return;
        }

        _appliedFingerprints[listener.Name] = fingerprint;
        try
        {
            tls.Change(TlsOptions.From(find), ReadClientAuth(image, listener), ReadPrincipalMapping(find));
            NodeLog.ListenerChanged(log, listener.Name, "new connections use its new settings for TLS");
        }
        catch (FormatException e)
        {
            // Still apply ssl.client.auth: the previous certificates are enough to keep out clients that have none.
            tls.Change(ReadClientAuth(image, listener));
            NodeLog.ListenerChanged(
                log,
                listener.Name,
                $"its new settings for TLS cannot be used, and the ones from before stay. {e.Message}");
        }
    }

    private ServerTls CreateServerTls(MetadataImage image, Listener listener, Func<string, string?> find)
    {
        var tls = new ServerTls(
            TlsOptions.From(find),
            ReadClientAuth(image, listener),
            ReadPrincipalMapping(find),
            time,
            change => NodeLog.ListenerChanged(log, listener.Name, change));
        lock (_gate)
        {
            _tlsListeners.Add((listener, tls));
            _appliedFingerprints[listener.Name] = ComputeTlsFingerprint(find);
        }

        var certificate = tls.Certificates.Identity!.TargetCertificate;
        if (certificate.NotAfter < time.GetUtcNow().LocalDateTime)
        {
            NodeLog.CertificateExpired(log, listener.Name, certificate.Subject, certificate.NotAfter.ToUniversalTime());
        }

        return tls;
    }

    private LoginSettings CreateLoginSettings(Listener listener, Func<string, string?> find)
    {
        var enabledMechanisms = mechanisms.Of(
            listener,
            FindConfiguredMechanisms(listener),
            (setting, mechanism) => FindListenerSetting(MetadataImage.Empty, listener, setting, mechanism));
        return new LoginSettings(enabledMechanisms)
        {
            FailureDelay = TimeSpan.FromMilliseconds(ParseNumber(find("connection.failed.authentication.delay.ms"))),
            MaxRequestBytes = (int)ParseNumber(find("sasl.server.max.receive.size")),
        };
    }

    /// <returns>Null if the mechanisms are not configured explicitly.</returns>
    private string? FindConfiguredMechanisms(Listener listener)
    {
        const string name = "sasl.enabled.mechanisms";
        return FindExplicitSetting(ListenerSettings.NameOf(listener.Name, name)) ?? FindExplicitSetting(name);
    }

    private string? FindExplicitSetting(string name)
    {
        if (DynamicBrokerSettings.Find(name) is not { } definition)
        {
            return null;
        }

        var config = configs.Broker(MetadataImage.Empty, definition);
        return config.Source == ConfigSource.Default ? null : config.Value;
    }

    private Func<string, string?> CreateSettingLookup(MetadataImage image, Listener listener) =>
        name => FindListenerSetting(image, listener, name, mechanism: null);

    /// <summary>
    /// The most specific value wins: that of the mechanism, then of the listener, then of the broker.
    /// </summary>
    private string? FindListenerSetting(MetadataImage image, Listener listener, string name, string? mechanism)
    {
        if (mechanism is not null
            && FindBrokerSetting(image, ListenerSettings.NameOf(listener.Name, name, mechanism)) is { } value)
        {
            return value;
        }

        return FindBrokerSetting(image, ListenerSettings.NameOf(listener.Name, name)) ?? FindBrokerSetting(image, name);
    }

    /// <returns>Null if the setting has no value, or has no listener-specific form of this name.</returns>
    private string? FindBrokerSetting(MetadataImage image, string name) =>
        DynamicBrokerSettings.Find(name) is { } definition ? configs.Broker(image, definition).Value : null;

    /// <summary>
    /// As in Kafka, a SASL listener ignores the broker-wide <c>ssl.client.auth</c>. It asks for client certificates
    /// only if the listener-specific setting says so.
    /// </summary>
    private ClientCertificates ReadClientAuth(MetadataImage image, Listener listener)
    {
        var clientAuth = FindBrokerSetting(image, ListenerSettings.NameOf(listener.Name, "ssl.client.auth"));
        if (clientAuth is null && !listener.HasSasl)
        {
            clientAuth = FindBrokerSetting(image, "ssl.client.auth");
        }

        return clientAuth switch
        {
            "required" => ClientCertificates.Required,
            "requested" => ClientCertificates.Requested,
            _ => ClientCertificates.None,
        };
    }

    private static PrincipalMapping ReadPrincipalMapping(Func<string, string?> find) =>
        find("ssl.principal.mapping.rules") is { Length: > 0 } rules
            ? new PrincipalMapping(rules)
            : PrincipalMapping.Default;

    private static string ComputeTlsFingerprint(Func<string, string?> find) =>
        string.Join('\n', TlsSettings.Select(find));

    private static long ParseNumber(string? text) => long.Parse(text!, CultureInfo.InvariantCulture);
}
