using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Makes and manages delegation tokens, with which a process acts for a user without knowing the password.
/// </summary>
public static class TokenAdministration
{
    private const string UserPrefix = "User:";

    extension(AdminClient admin)
    {
        /// <summary>Creates a token for the user that this client is logged in as.</summary>
        /// <param name="renewers">Principals that may renew it besides the owner, such as <c>User:alice</c>.</param>
        /// <param name="maxLifetime">Null for the brokers' setting.</param>
        /// <exception cref="ClientException">
        /// The cluster does not support delegation tokens, or this connection is not authenticated.
        /// </exception>
        public Task<DelegationToken> CreateDelegationTokenAsync(
            IReadOnlyCollection<string>? renewers = null,
            TimeSpan? maxLifetime = null,
            CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<DelegationToken>(
                "create a delegation token",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new CreateDelegationTokenRequest
                    {
                        OwnerPrincipalType = null,
                        OwnerPrincipalName = null,
                        MaxLifetimeMs = ToProtocolDuration(maxLifetime),
                        Renewers = [.. (renewers ?? [])
                            .Select(ParsePrincipal)
                            .Select(name => new CreateDelegationTokenRequest.CreatableRenewers
                            {
                                PrincipalType = name.Type,
                                PrincipalName = name.Name
                            })],
                    }).ConfigureAwait(false);
                    var token = new DelegationToken(
                        response.TokenId,
                        response.Hmac,
                        $"{response.PrincipalType}:{response.PrincipalName}",
                        $"{response.TokenRequesterPrincipalType}:{response.TokenRequesterPrincipalName}",
                        DateTimeOffset.FromUnixTimeMilliseconds(response.IssueTimestampMs),
                        DateTimeOffset.FromUnixTimeMilliseconds(response.ExpiryTimestampMs),
                        DateTimeOffset.FromUnixTimeMilliseconds(response.MaxTimestampMs),
                        [.. renewers ?? []]);
                    request.SetResult(key: "", response.ErrorCode, message: null, token);
                },
                cancellation,
                changes: true);

        /// <summary>Extends the lifetime of a token.</summary>
        /// <param name="period">The new lifetime, counted from now; null for the brokers' setting.</param>
        /// <returns>The new expiry time.</returns>
        /// <exception cref="ClientException">There is no such token, or this client may not renew it.</exception>
        public Task<DateTimeOffset> RenewDelegationTokenAsync(
            ReadOnlyMemory<byte> hmac, TimeSpan? period = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<DateTimeOffset>(
                "renew the delegation token",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new RenewDelegationTokenRequest
                    {
                        Hmac = hmac,
                        RenewPeriodMs = ToProtocolDuration(period)
                    }).ConfigureAwait(false);
                    var expiry = DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, response.ExpiryTimestampMs));
                    request.SetResult(key: "", response.ErrorCode, message: null, expiry);
                },
                cancellation);

        /// <summary>Makes a token expire.</summary>
        /// <param name="after">The time until the token expires; null to expire it immediately.</param>
        /// <exception cref="ClientException">There is no such token, or this client may not expire it.</exception>
        public Task ExpireDelegationTokenAsync(
            ReadOnlyMemory<byte> hmac, TimeSpan? after = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<bool>(
                "end the delegation token",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new ExpireDelegationTokenRequest
                    {
                        Hmac = hmac,
                        ExpiryTimePeriodMs = ToProtocolDuration(after)
                    }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, message: null, value: true);
                },
                cancellation,
                changes: true);

        /// <summary>The tokens that this client may see.</summary>
        /// <param name="owners">Such as <c>User:alice</c>; null for all.</param>
        public Task<IReadOnlyList<DelegationToken>> DescribeDelegationTokensAsync(
            IReadOnlyCollection<string>? owners = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyList<DelegationToken>>(
                "list the delegation tokens",
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeDelegationTokenRequest
                    {
                        Owners = owners?.Select(ParsePrincipal)
                            .Select(name => new DescribeDelegationTokenRequest.DescribeDelegationTokenOwner
                            {
                                PrincipalType = name.Type,
                                PrincipalName = name.Name
                            }).ToList(),
                    }).ConfigureAwait(false);
                    request.SetResult(
                        key: "", response.ErrorCode, message: null, [.. response.Tokens.Select(ToDelegationToken)]);
                },
                cancellation);
    }

    /// <returns>Milliseconds, or -1 if no duration is given.</returns>
    private static long ToProtocolDuration(TimeSpan? duration) => (long?)duration?.TotalMilliseconds ?? -1;

    private static DelegationToken ToDelegationToken(DescribeDelegationTokenResponse.DescribedDelegationToken token) =>
        new(
            token.TokenId,
            token.Hmac,
            $"{token.PrincipalType}:{token.PrincipalName}",
            $"{token.TokenRequesterPrincipalType}:{token.TokenRequesterPrincipalName}",
            DateTimeOffset.FromUnixTimeMilliseconds(token.IssueTimestamp),
            DateTimeOffset.FromUnixTimeMilliseconds(token.ExpiryTimestamp),
            DateTimeOffset.FromUnixTimeMilliseconds(token.MaxTimestamp),
            [.. token.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")]);

    private static (string Type, string Name) ParsePrincipal(string principal)
    {
        if (!principal.StartsWith(UserPrefix, StringComparison.Ordinal))
        {
            throw new ArgumentException($"'{principal}' is no principal, such as User:alice.", nameof(principal));
        }

        return ("User", principal[UserPrefix.Length..]);
    }
}
