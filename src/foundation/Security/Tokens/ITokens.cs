namespace Milena.Security.Tokens;

/// <summary>Judges tokens, as OAUTHBEARER and HTTP's Bearer send them.</summary>
public interface ITokens
{
    /// <summary>Whatever the text is, the answer is a verdict and no exception.</summary>
    ValueTask<TokenVerdict> JudgeAsync(string token, CancellationToken cancellation);
}

/// <param name="Principal">Null for a token that is not accepted.</param>
/// <param name="ValidUntil">When the token expires.</param>
/// <param name="Wrong">Why it is not accepted; nothing in it is a secret, so that the client may read it.</param>
public readonly record struct TokenVerdict(Principal? Principal, DateTimeOffset ValidUntil, string? Wrong)
{
    public static TokenVerdict Refuse(string why) => new(null, default, why);
}
