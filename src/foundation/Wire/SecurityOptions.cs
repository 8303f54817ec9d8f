using Milena.Platform.Text;

namespace Milena.Wire;

/// <summary>The encryption and authentication settings of a client's connections.</summary>
/// <example>
/// <code>
/// new ClientOptions { Security = new() { Tls = new() { TrustStoreFile = "ca.pem" }, Sasl = new() { User = "alice", Password = secret } } }
/// </code>
/// </example>
public sealed record SecurityOptions
{
    /// <summary>Encrypts connections; null for plain ones.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// Logs in with a password or a token; null for no login, or for a login by the certificate in <see cref="Tls"/>.
    /// </summary>
    public SaslOptions? Sasl { get; init; }

    /// <summary>
    /// Reads Kafka's settings: <c>security.protocol</c>, and those that it needs of <c>ssl.…</c> and <c>sasl.…</c>.
    /// </summary>
    /// <param name="setting">The value of a setting by its name; null where it is not set.</param>
    /// <exception cref="FormatException">
    /// A value is missing, or not understood; the message names its setting.
    /// </exception>
    public static SecurityOptions From(Func<string, string?> setting)
    {
        var protocol = setting("security.protocol")?.ToUpperInvariant() ?? "PLAINTEXT";
        if (protocol is not ("PLAINTEXT" or "SSL" or "SASL_PLAINTEXT" or "SASL_SSL"))
        {
            throw new FormatException(
                $"security.protocol is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, not '{protocol}'.");
        }

        var tls = protocol.EndsWith("SSL", StringComparison.Ordinal) ? TlsOptions.From(setting) : null;
        var sasl = protocol.StartsWith("SASL", StringComparison.Ordinal) ? SaslOptions.From(setting) : null;
        return new SecurityOptions { Tls = tls, Sasl = sasl };
    }

    /// <summary>Reads a <c>.properties</c> file of a Kafka client.</summary>
    /// <exception cref="FormatException">
    /// A value is missing, or not understood; the message names its setting.
    /// </exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static SecurityOptions Read(string file)
    {
        var settings = new Dictionary<string, string>();
        foreach (var (key, value) in JavaProperties.Parse(TextFile.Read(file)))
        {
            settings[key] = value;
        }

        return From(settings.GetValueOrDefault);
    }
}
