using System.Net.Security;
using System.Security.Authentication;

namespace Milena.Wire;

/// <summary>
/// Certificates, keys and rules of one side of connections with TLS. Names in parentheses are those of Kafka's
/// settings.
/// </summary>
/// <remarks>
/// A store is a file in PEM, PKCS12 or JKS format; its content tells which. Files that change are read again.
/// </remarks>
public sealed record TlsOptions
{
    /// <summary>
    /// The file with the private key and certificate chain, leaf certificate first (<c>ssl.keystore.location</c>).
    /// </summary>
    public string? KeyStoreFile { get; init; }

    /// <summary>The password of a PKCS12 or JKS key store (<c>ssl.keystore.password</c>).</summary>
    public string? KeyStorePassword { get; init; }

    /// <summary>The password of an encrypted private key in PEM or JKS (<c>ssl.key.password</c>).</summary>
    public string? KeyPassword { get; init; }

    /// <summary>The private key itself, in PEM, in place of a file (<c>ssl.keystore.key</c>).</summary>
    public string? KeyPem { get; init; }

    /// <summary>
    /// The certificate chain for <see cref="KeyPem"/>, in PEM, leaf certificate first
    /// (<c>ssl.keystore.certificate.chain</c>).
    /// </summary>
    public string? CertificatePem { get; init; }

    /// <summary>
    /// The file with the trusted certificates (<c>ssl.truststore.location</c>). If neither this nor
    /// <see cref="TrustedPem"/> is set, the system's trust store is used.
    /// </summary>
    public string? TrustStoreFile { get; init; }

    /// <summary>The password of a PKCS12 or JKS trust store (<c>ssl.truststore.password</c>).</summary>
    public string? TrustStorePassword { get; init; }

    /// <summary>
    /// The certificates that are trusted, in PEM, in place of a file (<c>ssl.truststore.certificates</c>).
    /// </summary>
    public string? TrustedPem { get; init; }

    /// <summary>TLS 1.2, 1.3 or both (<c>ssl.enabled.protocols</c>).</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// The cipher suites that are permitted; empty for those of the system (<c>ssl.cipher.suites</c>). Only Linux can
    /// restrict them.
    /// </summary>
    public IReadOnlyList<TlsCipherSuite> CipherSuites { get; init; } = [];

    /// <summary>
    /// Whether a server's certificate must be for the host that the client connects to
    /// (<c>ssl.endpoint.identification.algorithm</c> is not empty).
    /// </summary>
    public bool CheckHostName { get; init; } = true;

    /// <summary>Reads the options from Kafka's <c>ssl.*</c> settings.</summary>
    /// <param name="setting">The value of a setting by Kafka's name; null where it is not set.</param>
    /// <exception cref="FormatException">A value is not understood; the message names its setting.</exception>
    public static TlsOptions From(Func<string, string?> setting)
    {
        string? Find(string name) => setting(name) is { Length: > 0 } value ? value : null;
        ValidateStoreType("ssl.keystore.type", Find("ssl.keystore.type"));
        ValidateStoreType("ssl.truststore.type", Find("ssl.truststore.type"));
        return new TlsOptions
        {
            KeyStoreFile = Find("ssl.keystore.location"),
            KeyStorePassword = Find("ssl.keystore.password"),
            KeyPassword = Find("ssl.key.password"),
            KeyPem = Find("ssl.keystore.key"),
            CertificatePem = Find("ssl.keystore.certificate.chain"),
            // ssl.ca.location is librdkafka's name for the setting.
            TrustStoreFile = Find("ssl.truststore.location") ?? Find("ssl.ca.location"),
            TrustStorePassword = Find("ssl.truststore.password"),
            TrustedPem = Find("ssl.truststore.certificates"),
            Protocols = ParseProtocols(Find("ssl.enabled.protocols") ?? "TLSv1.2,TLSv1.3"),
            CipherSuites = [.. SplitList(Find("ssl.cipher.suites")).Select(ParseCipherSuite)],
            CheckHostName = setting("ssl.endpoint.identification.algorithm") is not "",
        };
    }

    /// <summary>Describes the options without revealing secrets.</summary>
    public override string ToString() =>
        $"TLS, key store {KeyStoreFile ?? "none"}, trust store {TrustStoreFile ?? "none"}";

    /// <summary>Only validates the setting: the actual type is detected from the store's content.</summary>
    private static void ValidateStoreType(string name, string? type)
    {
        if (type is not null
            && !Array.Exists(["PEM", "PKCS12", "JKS"], known => known.Equals(type, StringComparison.OrdinalIgnoreCase)))
        {
            throw new FormatException($"{name}={type} is not supported: PEM, PKCS12 and JKS are.");
        }
    }

    private static TlsCipherSuite ParseCipherSuite(string name)
    {
        if (!Enum.TryParse<TlsCipherSuite>(name, out var suite))
        {
            throw new FormatException(
                $"'{name}' in ssl.cipher.suites is no cipher suite, such as TLS_AES_256_GCM_SHA384.");
        }

        return suite;
    }

    private static SslProtocols ParseProtocols(string text)
    {
        var protocols = SslProtocols.None;
        foreach (var name in SplitList(text))
        {
            protocols |= name switch
            {
                "TLSv1.2" => SslProtocols.Tls12,
                "TLSv1.3" => SslProtocols.Tls13,
                _ => throw new FormatException(
                    $"'{name}' in ssl.enabled.protocols is not supported: TLSv1.2 and TLSv1.3 are."),
            };
        }

        return protocols;
    }

    private static string[] SplitList(string? text) =>
        (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
