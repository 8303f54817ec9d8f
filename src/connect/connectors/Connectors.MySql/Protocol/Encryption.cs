using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Milena.Connectors.MySql;

/// <summary>
/// The TLS settings: whether connections use TLS, and which certificates are trusted. The mode names of both
/// Debezium's MySQL connector and its MariaDB connector are accepted.
/// </summary>
internal sealed class Encryption
{
    /// <exception cref="ConfigException">A file with certificates cannot be read.</exception>
    public Encryption(ConfigValues config)
    {
        var mode = config.GetString(MySqlConfig.SslMode).ToLowerInvariant();
        IsEnabled = mode is not ("disabled" or "disable");
        IsRequired = IsEnabled && mode != "preferred";
        var toleratedErrors = mode switch
        {
            "verify_identity" or "verify-full" => SslPolicyErrors.None,
            "verify_ca" or "verify-ca" => SslPolicyErrors.RemoteCertificateNameMismatch,
            _ => SslPolicyErrors.RemoteCertificateNameMismatch | SslPolicyErrors.RemoteCertificateChainErrors,
        };
        Options = new SslClientAuthenticationOptions
        {
            TargetHost = config.GetString(ChangeConfig.Host),
            RemoteCertificateValidationCallback = (_, _, _, errors) =>
                (errors & ~toleratedErrors) == SslPolicyErrors.None,
        };
        if (LoadCertificates(config, MySqlConfig.TrustStore, MySqlConfig.TrustSecret) is { } roots)
        {
            Options.CertificateChainPolicy =
                new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                };
            Options.CertificateChainPolicy.CustomTrustStore.AddRange(roots);
        }

        if (LoadCertificates(config, MySqlConfig.KeyStore, MySqlConfig.KeySecret) is { } keyStore)
        {
            var certificate = keyStore.FirstOrDefault(candidate => candidate.HasPrivateKey)
                ?? throw new ConfigException($"{MySqlConfig.KeyStore} has no private key: it must be a PKCS #12 file.");
            Options.ClientCertificateContext = SslStreamCertificateContext.Create(certificate, keyStore, offline: true);
        }
    }

    public bool IsEnabled { get; }

    public bool IsRequired { get; }

    public SslClientAuthenticationOptions Options { get; }

    private static X509Certificate2Collection? LoadCertificates(
        ConfigValues config, string setting, string passwordSetting)
    {
        if (config.Find(setting) is not { Length: > 0 } path)
        {
            return null;
        }

        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPemFile(path);
            return certificates.Count > 0
                ? certificates
                : X509CertificateLoader.LoadPkcs12CollectionFromFile(path, config.Find(passwordSetting));
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new ConfigException(
                $"{setting} cannot be read as PEM or PKCS #12; keytool -importkeystore converts JKS. {e.Message}", e);
        }
    }
}
