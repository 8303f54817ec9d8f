using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Duende.IdentityModel;
using Duende.IdentityModel.Client;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Milena.Platform.Text;

namespace Milena.Connectors.Salesforce;

/// <summary>Requests a session from Salesforce with one of three OAuth 2.0 grants.</summary>
/// <param name="CreateRequest">Is called for each login, because an assertion is valid only for minutes.</param>
internal sealed record Login(Uri Address, Func<DateTimeOffset, TokenRequest> CreateRequest)
{
    private const int MinKeyBits = 2048;

    private static readonly TimeSpan AssertionLifetime = TimeSpan.FromMinutes(3);

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static Login From(ConfigValues config)
    {
        var instance = new Uri(config.GetString(SalesforceKeys.Instance));
        var grant = config.Find(SalesforceKeys.Grant)?.ToUpperInvariant() ?? InferGrant(config);
        var client = config.GetString(SalesforceKeys.ClientId);
        var address = new Uri(instance, "/services/oauth2/token");
        if (grant == SalesforceKeys.JwtGrant)
        {
            var user = config.GetString(SalesforceKeys.User);
            var audience = config.Find(SalesforceKeys.Audience) ?? GetDefaultAudience(instance);
            var key = ReadKey(config.GetString(SalesforceKeys.KeyStore), config.Find(SalesforceKeys.KeyStoreSecret));
            if (key.KeySize < MinKeyBits)
            {
                throw new ConfigException(
                    $"The key has {key.KeySize} bits, and needs at least {MinKeyBits} ({SalesforceKeys.KeyStore}).");
            }

            return new Login(address, now => new TokenRequest
            {
                GrantType = OidcConstants.GrantTypes.JwtBearer,
                Parameters = { { "assertion", CreateAssertion(client, user, audience, key, now) } },
            });
        }

        var secret = config.GetString(SalesforceKeys.ClientSecret);
        if (grant == SalesforceKeys.ClientGrant)
        {
            return new Login(address, _ => AddClient(new ClientCredentialsTokenRequest()));
        }

        var name = config.GetString(SalesforceKeys.User);
        if (string.IsNullOrWhiteSpace(name))
        {
            throw new ConfigException($"A login by password needs {SalesforceKeys.User}.");
        }

        var password = config.GetString(SalesforceKeys.Secret) + config.Find(SalesforceKeys.SecurityToken);
        return new Login(address, _ => AddClient(new PasswordTokenRequest { UserName = name, Password = password }));

        TokenRequest AddClient(TokenRequest request)
        {
            request.ClientId = client;
            request.ClientSecret = secret;
            request.ClientCredentialStyle = ClientCredentialStyle.PostBody;
            return request;
        }
    }

    private static string InferGrant(ConfigValues config)
    {
        if (config.Find(SalesforceKeys.KeyStore) is { Length: > 0 })
        {
            return SalesforceKeys.JwtGrant;
        }

        var hasUser = config.Find(SalesforceKeys.User) is { Length: > 0 };
        return hasUser ? SalesforceKeys.PasswordGrant : SalesforceKeys.ClientGrant;
    }

    /// <summary>
    /// The audience of an assertion. It is Salesforce's login server, even if the instance is a customer's domain.
    /// </summary>
    private static string GetDefaultAudience(Uri instance)
    {
        if (!instance.Host.EndsWith(".salesforce.com", StringComparison.OrdinalIgnoreCase))
        {
            return instance.GetLeftPart(UriPartial.Authority);
        }

        var isSandbox = instance.Host.StartsWith("test.", StringComparison.OrdinalIgnoreCase)
            || instance.Host.Contains(".sandbox.", StringComparison.OrdinalIgnoreCase);
        return isSandbox ? "https://test.salesforce.com" : "https://login.salesforce.com";
    }

    private static string CreateAssertion(string client, string user, string audience, RSA key, DateTimeOffset now)
    {
        var claims = new SecurityTokenDescriptor
        {
            Issuer = client,
            Audience = audience,
            Claims = new Dictionary<string, object> { ["sub"] = user },
            Expires = (now + AssertionLifetime).UtcDateTime,
            SigningCredentials = new SigningCredentials(new RsaSecurityKey(key), SecurityAlgorithms.RsaSha256)
            {
                // The library's cache would keep the private key after the task has stopped.
                CryptoProviderFactory = new CryptoProviderFactory { CacheSignatureProviders = false },
            },
        };
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(claims);
    }

    private static RSA ReadKey(string path, string? secret)
    {
        try
        {
            var bytes = File.ReadAllBytes(path);
            var text = TextFile.DecodePem(bytes);
            if (text.Contains("-----BEGIN", StringComparison.Ordinal))
            {
                var key = RSA.Create();
                if (text.Contains("ENCRYPTED", StringComparison.Ordinal))
                {
                    key.ImportFromEncryptedPem(text, secret);
                }
                else
                {
                    key.ImportFromPem(text);
                }

                return key;
            }

            using var certificate = X509CertificateLoader.LoadPkcs12(bytes, secret);
            return certificate.GetRSAPrivateKey()
                ?? throw new ConfigException($"{path} has no private key for RSA ({SalesforceKeys.KeyStore}).");
        }
        catch (Exception e)
            when (e is CryptographicException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new ConfigException(
                $"The key in {path} cannot be read ({SalesforceKeys.KeyStore}): {e.Message} It must be PKCS #12 or PEM. "
                + "'keytool -importkeystore -deststoretype pkcs12' converts others.",
                e);
        }
    }
}
