namespace Milena.Security.Tokens;

/// <summary>What the claims of a token have to say. Names in parentheses are those of Kafka's settings.</summary>
public sealed record TokenRules
{
    /// <summary>Null for any (<c>sasl.oauthbearer.expected.issuer</c>).</summary>
    public string? Issuer { get; init; }

    /// <summary>
    /// The token has to be for one of them; empty for any (<c>sasl.oauthbearer.expected.audience</c>).
    /// </summary>
    public IReadOnlyList<string> Audiences { get; init; } = [];

    /// <summary>The claim with the name of the user (<c>sasl.oauthbearer.sub.claim.name</c>).</summary>
    public string SubjectClaim { get; init; } = "sub";

    /// <summary>The claim with the scopes (<c>sasl.oauthbearer.scope.claim.name</c>).</summary>
    public string ScopeClaim { get; init; } = "scope";

    /// <summary>
    /// The claim with the user's groups; null if tokens name none (<c>confluent.oauth.groups.claim.name</c>).
    /// </summary>
    public string? GroupsClaim { get; init; }

    /// <summary>All of them have to be in the token.</summary>
    public IReadOnlyList<string> Scopes { get; init; } = [];

    /// <summary>
    /// How far the clocks of issuer and broker may differ (<c>sasl.oauthbearer.clock.skew.seconds</c>).
    /// </summary>
    public TimeSpan ClockSkew { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Whether a name belongs to a user of the cluster itself, for whom no token may speak.</summary>
    public Func<string, bool>? IsLocalUser { get; init; }

    internal TokenValidation Validate(UnverifiedToken token, DateTimeOffset now)
    {
        if (!token.TryGetTime("exp", out var expires)
            || !token.TryGetTime("nbf", out var notBefore)
            || !token.TryGetTime("iat", out _)
            || expires is null)
        {
            return TokenValidation.Reject(
                "the token has no time at which it expires (exp), or one of its times is no number");
        }

        var isSkewInRange = ClockSkew < DateTimeOffset.MaxValue - expires.Value;
        var validUntil = isSkewInRange ? expires.Value + ClockSkew : DateTimeOffset.MaxValue;
        if (validUntil <= now)
        {
            return TokenValidation.Reject($"the token expired at {expires:u}");
        }

        if (notBefore is { } validFrom && validFrom - ClockSkew > now)
        {
            return TokenValidation.Reject($"the token is valid from {notBefore:u}, and the broker's clock has {now:u}");
        }

        if (Issuer is not null && token.GetString("iss") != Issuer)
        {
            return TokenValidation.Reject("the token is from another issuer (iss)");
        }

        if (Audiences.Count > 0 && !token.GetList("aud", splits: false).Intersect(Audiences).Any())
        {
            return TokenValidation.Reject("the token is for another audience (aud)");
        }

        if (Scopes.Except(token.GetList(ScopeClaim, splits: true)).FirstOrDefault() is { } missing)
        {
            return TokenValidation.Reject($"the token lacks the scope '{missing}' ({ScopeClaim})");
        }

        // A token that passed without its groups would escape the rules that deny them.
        var groups = GroupsClaim is null ? [] : token.GetNames(GroupsClaim);
        if (groups is null)
        {
            return TokenValidation.Reject($"the token does not list its groups as texts ({GroupsClaim})");
        }

        return IdentifyUser(token, groups, validUntil);
    }

    private TokenValidation IdentifyUser(UnverifiedToken token, IEnumerable<string> groups, DateTimeOffset validUntil)
    {
        if (token.GetString(SubjectClaim) is not { Length: > 0 } user)
        {
            return TokenValidation.Reject($"the token names no user ({SubjectClaim})");
        }

        if (SubjectClaim == "email" && !token.IsTrue("email_verified"))
        {
            return TokenValidation.Reject("the provider has not verified the user's address (email_verified)");
        }

        if (IsLocalUser?.Invoke(user) == true)
        {
            return TokenValidation.Reject($"the token names one of the cluster's own users ({SubjectClaim})");
        }

        return new TokenValidation(Principal.User(user).In(groups), validUntil, null);
    }
}
