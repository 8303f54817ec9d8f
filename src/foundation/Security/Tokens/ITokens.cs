namespace Milena.Security.Tokens;

/// <summary>Validates bearer tokens from OAUTHBEARER and from HTTP.</summary>
public interface ITokens
{
    /// <summary>Never throws for bad input, but returns a rejection.</summary>
    ValueTask<TokenValidation> ValidateAsync(string token, CancellationToken cancellation);
}

/// <param name="Principal">Null for a token that is not accepted.</param>
/// <param name="ValidUntil">When the token expires.</param>
/// <param name="Wrong">Why the token is refused. It contains no secret, so the client may see it.</param>
public readonly record struct TokenValidation(Principal? Principal, DateTimeOffset ValidUntil, string? Wrong)
{
    public static TokenValidation Reject(string why) => new(null, default, why);
}
