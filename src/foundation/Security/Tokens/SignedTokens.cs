using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Milena.Security.Tokens;

/// <summary>Tokens that an issuer has signed, as those of OpenID Connect.</summary>
public sealed class SignedTokens(JsonWebKeys keys, TokenRules rules, TimeProvider time) : ITokens
{
    private static readonly JsonWebTokenHandler Handler = new();

    /// <summary>The keys are imported already, so the library's cache and its background task are not needed.</summary>
    private static readonly CryptoProviderFactory Verifiers = new() { CacheSignatureProviders = false };

    public async ValueTask<TokenValidation> ValidateAsync(string token, CancellationToken cancellation)
    {
        if (!UnverifiedToken.TryParse(token, out var parsed))
        {
            return TokenValidation.Reject(
                "the token is no JSON Web Token, or a standard claim such as exp has another type");
        }

        // crit lists header extensions that must be understood. The broker supports none, so it refuses such a token.
        var jwt = parsed.Jwt;
        if (!SigningKey.IsSupported(jwt.Alg) || jwt.TryGetHeaderValue<object>("crit", out _))
        {
            return TokenValidation.Reject(
                "the token is not signed in a way that the broker accepts: RS, PS and ES with 256, 384 or 512");
        }

        var keyId = string.IsNullOrEmpty(jwt.Kid) ? null : jwt.Kid;
        var (candidates, problem) = await keys.FindAsync(keyId, cancellation).ConfigureAwait(false);
        if (problem is not null)
        {
            return TokenValidation.Reject(problem);
        }

        foreach (var key in candidates.Where(key => key.Algorithms.Contains(jwt.Alg)))
        {
            if (await IsSignedByAsync(jwt, key).ConfigureAwait(false))
            {
                return rules.Validate(parsed, time.GetUtcNow());
            }
        }

        return TokenValidation.Reject("the token's signature is not by a key of its issuer");
    }

    /// <summary>Checks the signature alone, because <see cref="TokenRules"/> checks the claims.</summary>
    private static async Task<bool> IsSignedByAsync(JsonWebToken token, SigningKey key)
    {
        var parameters = new TokenValidationParameters
        {
            IssuerSigningKeyResolver = (_, _, _, _) => [key.Key],
            ValidAlgorithms = key.Algorithms,
            RequireSignedTokens = true,
            CryptoProviderFactory = Verifiers,
            ValidateIssuer = false,
            ValidateAudience = false,
            ValidateLifetime = false,
        };
        var result = await Handler.ValidateTokenAsync(token, parameters).ConfigureAwait(false);
        return result.IsValid;
    }
}
