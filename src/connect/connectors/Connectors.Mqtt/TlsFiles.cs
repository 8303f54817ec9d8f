using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Platform.Text;
using MQTTnet;

namespace Milena.Connectors.Mqtt;

/// <summary>Builds TLS options from the configured trust store and key store files.</summary>
internal static class TlsFiles
{
    private const string PemBegin = "-----BEGIN ";

    /// <summary>The magic number of Java's key store format (JKS).</summary>
    private static readonly byte[] JavaKeyStore = [0xFE, 0xED, 0xFE, 0xED];

    /// <exception cref="ConfigException">A file cannot be read.</exception>
    public static MqttClientTlsOptions Read(ConfigValues config, string host)
    {
        X509Certificate2Collection? roots = null;
        if (config.FindWithAlias(MqttConfig.TrustStore) is { } path)
        {
            roots = ReadConfiguredFile(
                MqttConfig.TrustStore, path, () => ReadRoots(path, config.Find(MqttConfig.TrustStoreSecret)));
        }

        DefaultMqttCertificatesProvider? clientCertificates = null;
        if (config.FindWithAlias(MqttConfig.KeyStore) is { } keyStore)
        {
            var certificate = ReadConfiguredFile(
                MqttConfig.KeyStore, keyStore, () => ReadClientCertificate(keyStore, config));
            clientCertificates = new DefaultMqttCertificatesProvider([certificate]);
        }

        return new MqttClientTlsOptions
        {
            UseTls = true,
            TargetHost = host,
            RevocationMode = X509RevocationMode.NoCheck,
            CertificateValidationHandler = server => IsTrusted(server, roots),
            ClientCertificatesProvider = clientCertificates,
        };
    }

    private static T ReadConfiguredFile<T>(string setting, string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new ConfigException(setting, path, e.Message);
        }
    }

    private static X509Certificate2Collection ReadRoots(string path, string? password)
    {
        X509Certificate2Collection roots = [];
        if (IsPem(path))
        {
            roots.ImportFromPem(TextFile.ReadPem(path));
        }
        else
        {
            roots = X509CertificateLoader.LoadPkcs12CollectionFromFile(path, password);
        }

        if (roots.Count <= 0)
        {
            throw new CryptographicException("The file has no certificate.");
        }

        return roots;
    }

    private static X509Certificate2 ReadClientCertificate(string path, ConfigValues config)
    {
        if (!IsPem(path))
        {
            return X509CertificateLoader.LoadPkcs12FromFile(path, config.Find(MqttConfig.KeyStoreSecret));
        }

        var chain = TextFile.ReadPem(path);
        var key = TextFile.ReadPem(config.Find(MqttConfig.KeyFile) ?? path);
        using var certificate = config.Find(MqttConfig.KeySecret) is { Length: > 0 } password
            ? X509Certificate2.CreateFromEncryptedPem(chain, key, password)
            : X509Certificate2.CreateFromPem(chain, key);
        // Load the key again from PKCS #12, because TLS on Windows does not accept a key that exists only in memory.
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }

    private static bool IsPem(string path)
    {
        var bytes = File.ReadAllBytes(path);
        if (bytes.AsSpan().StartsWith(JavaKeyStore))
        {
            throw new CryptographicException(
                "This is a key store in Java's own format (JKS). Convert it: "
                + "keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype pkcs12");
        }

        return TextFile.DecodePem(bytes).Contains(PemBegin, StringComparison.Ordinal);
    }

    private static bool IsTrusted(MqttClientCertificateValidationEventArgs server, X509Certificate2Collection? roots)
    {
        if (roots is null)
        {
            return server.SslPolicyErrors == SslPolicyErrors.None;
        }

        if ((server.SslPolicyErrors & ~SslPolicyErrors.RemoteCertificateChainErrors) != 0)
        {
            return false;
        }

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.AddRange(roots);
        foreach (var element in server.Chain.ChainElements)
        {
            chain.ChainPolicy.ExtraStore.Add(element.Certificate);
        }

        return chain.Build((X509Certificate2)server.Certificate);
    }
}
