using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Milena.Security.Tokens;

/// <summary>A public key of an issuer (RFC 7517): RSA, or an elliptic curve of NIST's.</summary>
public sealed class JsonWebKey
{
    /// <summary>Shorter RSA keys are insecure.</summary>
    private const int MinRsaBits = 2048;

    private readonly RSA? _rsa;
    private readonly ECDsa? _ecdsa;
    private readonly string? _algorithm;

    private JsonWebKey(string? id, string? algorithm, RSA? rsa, ECDsa? curve)
    {
        Id = id;
        _algorithm = algorithm;
        _rsa = rsa;
        _ecdsa = curve;
    }

    public string? Id { get; }

    /// <summary>Whether the signature algorithm is supported.</summary>
    public static bool Knows(string algorithm) => FindHashAlgorithm(algorithm) is not null;

    /// <summary>Reads the signing keys of a JSON Web Key Set. Unsupported keys are skipped.</summary>
    /// <exception cref="FormatException">The text is not a key set.</exception>
    public static IReadOnlyList<JsonWebKey> ReadSet(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = 16 });
            if (document.RootElement.ValueKind != JsonValueKind.Object
                || !document.RootElement.TryGetProperty("keys", out var keys)
                || keys.ValueKind != JsonValueKind.Array)
            {
                throw new FormatException("The set of keys has no list 'keys'.");
            }

            return
            [
                .. keys.EnumerateArray()
                    .Where(key => key.ValueKind == JsonValueKind.Object)
                    .Select(ReadKey)
                    .OfType<JsonWebKey>(),
            ];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"The set of keys is no JSON: {e.Message}", e);
        }
    }

    public bool Verifies(string algorithm, string signed, byte[] signature)
    {
        var isForOtherAlgorithm = _algorithm is not null && _algorithm != algorithm;
        if (FindHashAlgorithm(algorithm) is not { } hash || isForOtherAlgorithm)
        {
            return false;
        }

        var data = Encoding.ASCII.GetBytes(signed);
        // The token names the algorithm, but the issuer determines the key type. The two must match.
        return algorithm[..2] switch
        {
            "RS" => _rsa?.VerifyData(data, signature, hash, RSASignaturePadding.Pkcs1) == true,
            "PS" => _rsa?.VerifyData(data, signature, hash, RSASignaturePadding.Pss) == true,
            _ => _ecdsa is not null && _ecdsa.KeySize == GetCurveBits(hash) && _ecdsa.VerifyData(data, signature, hash),
        };
    }

    private static HashAlgorithmName? FindHashAlgorithm(string algorithm) => algorithm switch
    {
        "RS256" or "PS256" or "ES256" => HashAlgorithmName.SHA256,
        "RS384" or "PS384" or "ES384" => HashAlgorithmName.SHA384,
        "RS512" or "PS512" or "ES512" => HashAlgorithmName.SHA512,
        _ => null,
    };

    private static int GetCurveBits(HashAlgorithmName hash) => hash.Name switch
    {
        nameof(HashAlgorithmName.SHA256) => 256,
        nameof(HashAlgorithmName.SHA384) => 384,
        _ => 521,
    };

    private static JsonWebKey? ReadKey(JsonElement key)
    {
        if (ReadString(key, "use") is not (null or "sig"))
        {
            return null;
        }

        try
        {
            return ReadString(key, "kty") switch
            {
                "RSA" => ReadRsaKey(key),
                "EC" => ReadEllipticCurveKey(key),
                _ => null,
            };
        }
        catch (CryptographicException)
        {
            // Skip an invalid key. Tokens that name it are refused, and the other keys of the set stay usable.
            return null;
        }
    }

    private static JsonWebKey? ReadRsaKey(JsonElement key)
    {
        if (ReadBase64Url(key, "n") is not { } modulus || ReadBase64Url(key, "e") is not { } exponent)
        {
            return null;
        }

        var rsa = RSA.Create(new RSAParameters { Modulus = modulus, Exponent = exponent });
        if (rsa.KeySize < MinRsaBits)
        {
            return null;
        }

        return new JsonWebKey(ReadString(key, "kid"), ReadString(key, "alg"), rsa, curve: null);
    }

    private static JsonWebKey? ReadEllipticCurveKey(JsonElement key)
    {
        if (ReadBase64Url(key, "x") is not { } x
            || ReadBase64Url(key, "y") is not { } y
            || FindCurve(ReadString(key, "crv")) is not { } curve)
        {
            return null;
        }

        var parameters = new ECParameters { Curve = curve, Q = new ECPoint { X = x, Y = y } };
        return new JsonWebKey(ReadString(key, "kid"), ReadString(key, "alg"), rsa: null, ECDsa.Create(parameters));
    }

    private static ECCurve? FindCurve(string? name) => name switch
    {
        "P-256" => ECCurve.NamedCurves.nistP256,
        "P-384" => ECCurve.NamedCurves.nistP384,
        "P-521" => ECCurve.NamedCurves.nistP521,
        _ => null,
    };

    private static string? ReadString(JsonElement key, string name) =>
        key.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static byte[]? ReadBase64Url(JsonElement key, string name) =>
        ReadString(key, name) is { Length: > 0 } text && JsonWebToken.TryDecode(text, out var bytes) ? bytes : null;
}
