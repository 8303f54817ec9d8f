using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.IdentityModel.Tokens;

namespace Milena.Security.Tokens;

/// <summary>A public key of an issuer (RFC 7517): RSA, or an elliptic curve of NIST's.</summary>
/// <param name="Algorithms">The signature algorithms for which the key counts.</param>
internal sealed record SigningKey(string? Id, SecurityKey Key, IReadOnlyList<string> Algorithms)
{
    /// <summary>Shorter RSA keys are insecure.</summary>
    private const int MinRsaBits = 2048;

    private static readonly string[] RsaAlgorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"];

    private static readonly Dictionary<string, string> AlgorithmsByCurve =
        new() { ["P-256"] = "ES256", ["P-384"] = "ES384", ["P-521"] = "ES512" };

    public static bool IsSupported(string algorithm) =>
        RsaAlgorithms.Contains(algorithm) || AlgorithmsByCurve.ContainsValue(algorithm);

    /// <summary>Reads the signing keys of a JSON Web Key Set. Unsupported and invalid keys are skipped.</summary>
    /// <exception cref="FormatException">The text is not a key set.</exception>
    public static IReadOnlyList<SigningKey> ReadSet(string json)
    {
        try
        {
            var set = JsonElement.Parse(json);
            if (set.ValueKind != JsonValueKind.Object
                || !set.TryGetProperty("keys", out var keys)
                || keys.ValueKind != JsonValueKind.Array)
            {
                throw new FormatException("The set of keys has no list 'keys'.");
            }

            // The library's JsonWebKeySet would fail the whole set for one malformed key.
            return [.. keys.EnumerateArray().Select(key => ReadKey(key.GetRawText())).OfType<SigningKey>()];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"The set of keys is no JSON: {e.Message}", e);
        }
    }

    private static SigningKey? ReadKey(string json)
    {
        try
        {
            var key = new JsonWebKey(json);
            // The library would prefer a certificate to the key's own numbers.
            key.X5c.Clear();
            if (key.Use is not (null or "sig") || !JsonWebKeyConverter.TryConvertToSecurityKey(key, out var converted))
            {
                return null;
            }

            if (converted is RsaSecurityKey rsa)
            {
                converted = ImportPublicKey(rsa.Parameters);
            }

            // A token names its algorithm, but only the issuer decides what a key is for.
            var algorithms = ListAlgorithms(converted, key.Crv)
                .Where(name => key.Alg is null || key.Alg == name)
                .ToList();
            return algorithms.Count > 0 ? new SigningKey(key.Kid, converted, algorithms) : null;
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            // Tokens that name this key are refused, and the other keys of the set stay usable.
            return null;
        }
    }

    /// <summary>Imports the key once. The library would import it for each token.</summary>
    private static RsaSecurityKey ImportPublicKey(RSAParameters key)
    {
        if (key is not { Modulus.Length: > 0, Exponent.Length: > 0 })
        {
            throw new CryptographicException("The RSA key has no modulus or no exponent.");
        }

        return new RsaSecurityKey(RSA.Create(new RSAParameters { Modulus = key.Modulus, Exponent = key.Exponent }));
    }

    private static string[] ListAlgorithms(SecurityKey key, string? curve) => key switch
    {
        RsaSecurityKey { KeySize: >= MinRsaBits } => RsaAlgorithms,
        ECDsaSecurityKey when AlgorithmsByCurve.TryGetValue(curve ?? "", out var algorithm) => [algorithm],
        _ => [],
    };
}
