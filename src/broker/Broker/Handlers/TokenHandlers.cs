using System.Security.Cryptography;
using System.Text;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Broker.Handlers;

/// <summary>Creates the handlers of the delegation token APIs, and holds their shared logic.</summary>
public static class TokenHandlers
{
    /// <summary>Returns the handlers, or none if the broker has no secret key for tokens.</summary>
    public static IEnumerable<IApiHandler> All(BrokerContext broker)
    {
        if (TokensOf(broker) is not { } tokens)
        {
            return [];
        }

        return
        [
            new CreateDelegationTokenHandler(broker, tokens),
            new RenewDelegationTokenHandler(broker, tokens),
            new ExpireDelegationTokenHandler(broker, tokens),
            new DescribeDelegationTokenHandler(broker, tokens),
        ];
    }

    /// <returns>Null for a broker without a secret key for tokens.</returns>
    public static DelegationTokens? TokensOf(BrokerContext broker)
    {
        var secretKey = broker.Settings.Find(DelegationTokens.KeySetting);
        if (string.IsNullOrEmpty(secretKey))
        {
            return null;
        }

        return new DelegationTokens(
            secretKey,
            id => broker.Image.Access.Tokens.GetValueOrDefault(id),
            async () => await broker.TryCatchUpAsync(),
            broker.Time);
    }

    /// <summary>
    /// A client that logged in with a token may not use these APIs. Otherwise it could create new tokens for ever.
    /// </summary>
    internal static bool MayRequestTokens(RequestContext context)
    {
        var principal = context.Connection.Principal;
        var usesToken = context.Connection.Login is { IsDelegated: true };
        return !usesToken && IsUser(principal.Type) && principal.Name != Principal.Anonymous.Name;
    }

    /// <summary>
    /// A connection outlives its credential by a moment, and a token's secret would outlive the connection. So only a
    /// client whose credential is still valid gets a secret. Any other client is disconnected.
    /// </summary>
    internal static bool ConfirmCredentialOrClose(RequestContext context, SessionCredential credential)
    {
        if (credential.IsValid)
        {
            return true;
        }

        context.CloseReason = "it requests delegation tokens, and its credential is no longer valid";
        return false;
    }

    internal static bool IsUser(string? type) => type == Principal.Anonymous.Type;

    /// <summary>Finds a token by its HMAC, and checks that the client may renew or expire it.</summary>
    /// <returns>The token's id in UTF-8, which the controller expects in place of the HMAC, or an error.</returns>
    internal static async Task<(byte[] Id, ErrorCode Error)> ResolveTokenIdAsync(
        BrokerContext broker, DelegationTokens tokens, RequestContext context, ReadOnlyMemory<byte> hmac)
    {
        if (!MayRequestTokens(context))
        {
            return ([], ErrorCode.DelegationTokenRequestNotAllowed);
        }

        var token = await FindTokenAsync(
            broker,
            () => broker.Image.Access.Tokens.Values.FirstOrDefault(token =>
                CryptographicOperations.FixedTimeEquals(tokens.HmacOf(token.Id), hmac.Span)));
        if (token is null)
        {
            return ([], ErrorCode.DelegationTokenNotFound);
        }

        if (!token.BelongsTo(context.Connection.Principal.ToString()))
        {
            return ([], ErrorCode.DelegationTokenOwnerMismatch);
        }

        return (Encoding.UTF8.GetBytes(token.Id), ErrorCode.None);
    }

    /// <summary>Finds a token. On a miss, it catches up with the metadata, because the token may be very new.</summary>
    private static async ValueTask<IssuedToken?> FindTokenAsync(BrokerContext broker, Func<IssuedToken?> find)
    {
        if (find() is { } token)
        {
            return token;
        }

        var hasCaughtUp = await broker.TryCatchUpAsync();
        return hasCaughtUp ? find() : null;
    }
}

/// <summary>Creates a token for the client's own user, or for another one (KIP-373), through the controller.</summary>
internal sealed class CreateDelegationTokenHandler(BrokerContext broker, DelegationTokens tokens)
    : ApiHandler<CreateDelegationTokenRequest>(
        ApiKey.CreateDelegationToken, new(1, 3), [new(Operation.CreateTokens, ResourceType.User)])
{
    private const int MaxRenewers = 100;
    private const int MaxNameLength = 1000;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, CreateDelegationTokenRequest request)
    {
        var requester = context.Connection.Principal;
        var owner = requester;
        if (!string.IsNullOrEmpty(request.OwnerPrincipalName))
        {
            owner = new Principal(request.OwnerPrincipalType ?? "", request.OwnerPrincipalName);
        }

        var forwarded = new CreateDelegationTokenRequest
        {
            OwnerPrincipalType = owner.Type,
            OwnerPrincipalName = owner.Name,
            // The request has no field for the requester, so the requester is passed as the first renewer.
            Renewers = [new() { PrincipalType = requester.Type, PrincipalName = requester.Name }, .. request.Renewers],
            MaxLifetimeMs = request.MaxLifetimeMs,
        };
        CreateDelegationTokenResponse? response = null;
        var error = ValidateRequest(context, owner, forwarded);
        if (error == ErrorCode.None)
        {
            (response, error) = await CreateTokenAsync(context, forwarded);
        }

        response ??= new CreateDelegationTokenResponse { ErrorCode = error };
        response.PrincipalType = owner.Type;
        response.PrincipalName = owner.Name;
        response.TokenRequesterPrincipalType = requester.Type;
        response.TokenRequesterPrincipalName = requester.Name;
        if (response.ErrorCode == ErrorCode.None)
        {
            response.Hmac = tokens.HmacOf(response.TokenId);
        }

        return response;
    }

    private async Task<(CreateDelegationTokenResponse? Response, ErrorCode Error)> CreateTokenAsync(
        RequestContext context, CreateDelegationTokenRequest forwarded)
    {
        // Read once, so that the client cannot escape the second check by logging in with another credential.
        var credential = context.Connection.Credentials.Current;
        if (!TokenHandlers.ConfirmCredentialOrClose(context, credential))
        {
            return (null, ErrorCode.DelegationTokenRequestNotAllowed);
        }

        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        if (response is not { ErrorCode: ErrorCode.None })
        {
            return (response, error);
        }

        // The controller may have deleted the user just before it created the token. This broker has applied both by
        // now, because a response arrives only after the earlier decisions.
        if (TokenHandlers.ConfirmCredentialOrClose(context, credential))
        {
            return (response, ErrorCode.None);
        }

        var removal = new ExpireDelegationTokenRequest
        {
            Hmac = Encoding.UTF8.GetBytes(response.TokenId),
            ExpiryTimePeriodMs = -1,
        };
        var (_, removalError) = await ControllerCalls.RequestAsync(broker, removal, timeoutMs: 0);
        if (removalError != ErrorCode.None)
        {
            context.CloseReason += $". Its token {response.TokenId} may not have been removed ({removalError})";
        }

        return (null, ErrorCode.DelegationTokenRequestNotAllowed);
    }

    private static ErrorCode ValidateRequest(
        RequestContext context, Principal owner, CreateDelegationTokenRequest forwarded)
    {
        var isOwnerTheRequester = Principal.ByName.Equals(owner, context.Connection.Principal);
        // A delegation token does not carry the groups from the client's OAuth token. The client could otherwise use it
        // to bypass the deny rules of those groups.
        var losesGroups = isOwnerTheRequester && context.Connection.Principal.Groups.Count > 0;
        if (!TokenHandlers.MayRequestTokens(context) || losesGroups)
        {
            return ErrorCode.DelegationTokenRequestNotAllowed;
        }

        if (!isOwnerTheRequester
            && !context.Allows(Operation.CreateTokens, new Resource(ResourceType.User, owner.ToString())))
        {
            return ErrorCode.DelegationTokenAuthorizationFailed;
        }

        if (!TokenHandlers.IsUser(owner.Type)
            || !forwarded.Renewers.TrueForAll(renewer => TokenHandlers.IsUser(renewer.PrincipalType)))
        {
            return ErrorCode.InvalidPrincipalType;
        }

        var hasLongName = owner.Name.Length > MaxNameLength
            || forwarded.Renewers.Exists(renewer => renewer.PrincipalName.Length > MaxNameLength);
        // The list of renewers also holds the requester.
        var hasTooManyRenewers = forwarded.Renewers.Count > MaxRenewers + 1;
        return hasLongName || hasTooManyRenewers ? ErrorCode.InvalidRequest : ErrorCode.None;
    }
}

/// <summary>Extends a token's lifetime, through the controller.</summary>
internal sealed class RenewDelegationTokenHandler(BrokerContext broker, DelegationTokens tokens)
    : ApiHandler<RenewDelegationTokenRequest>(ApiKey.RenewDelegationToken, new(1, 2), [])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, RenewDelegationTokenRequest request)
    {
        var (id, rejection) = await TokenHandlers.ResolveTokenIdAsync(broker, tokens, context, request.Hmac);
        if (rejection != ErrorCode.None)
        {
            return new RenewDelegationTokenResponse { ErrorCode = rejection, ExpiryTimestampMs = -1 };
        }

        var forwarded = new RenewDelegationTokenRequest { Hmac = id, RenewPeriodMs = request.RenewPeriodMs };
        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        return response ?? new RenewDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = -1 };
    }
}

/// <summary>Expires a token, immediately or after a period, through the controller.</summary>
internal sealed class ExpireDelegationTokenHandler(BrokerContext broker, DelegationTokens tokens)
    : ApiHandler<ExpireDelegationTokenRequest>(ApiKey.ExpireDelegationToken, new(1, 2), [])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ExpireDelegationTokenRequest request)
    {
        var (id, rejection) = await TokenHandlers.ResolveTokenIdAsync(broker, tokens, context, request.Hmac);
        if (rejection != ErrorCode.None)
        {
            return new ExpireDelegationTokenResponse { ErrorCode = rejection, ExpiryTimestampMs = -1 };
        }

        var forwarded = new ExpireDelegationTokenRequest { Hmac = id, ExpiryTimePeriodMs = request.ExpiryTimePeriodMs };
        var (response, error) = await ControllerCalls.RequestAsync(broker, forwarded, timeoutMs: 0);
        return response ?? new ExpireDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = -1 };
    }
}

/// <summary>Lists the tokens that the client may see, with their secrets.</summary>
internal sealed class DescribeDelegationTokenHandler(BrokerContext broker, DelegationTokens tokens)
    : ApiHandler<DescribeDelegationTokenRequest>(
        ApiKey.DescribeDelegationToken, new(1, 3),
        [new(Operation.Describe, ResourceType.DelegationToken), new(Operation.DescribeTokens, ResourceType.User)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeDelegationTokenRequest request) => new(ListTokens(context, request));

    private DescribeDelegationTokenResponse ListTokens(RequestContext context, DescribeDelegationTokenRequest request)
    {
        // Read before the check, so that the response has no token that was created after the password ended.
        var issuedTokens = broker.Image.Access.Tokens;
        var credential = context.Connection.Credentials.Current;
        if (!TokenHandlers.MayRequestTokens(context) || !TokenHandlers.ConfirmCredentialOrClose(context, credential))
        {
            return new DescribeDelegationTokenResponse { ErrorCode = ErrorCode.DelegationTokenRequestNotAllowed };
        }

        var client = context.Connection.Principal.ToString();
        var owners = request.Owners?.Select(owner => $"{owner.PrincipalType}:{owner.PrincipalName}").ToHashSet();
        var visibleTokens = issuedTokens.Values
            .Where(token => MatchesOwners(token, owners) && CanDescribeToken(context, client, token))
            .OrderBy(token => token.IssueMs);
        return new DescribeDelegationTokenResponse { Tokens = [.. visibleTokens.Select(DescribeToken)] };
    }

    private static bool MatchesOwners(IssuedToken token, HashSet<string>? owners) =>
        owners is null || owners.Overlaps([token.Owner, token.Requester, .. token.Renewers]);

    private static bool CanDescribeToken(RequestContext context, string client, IssuedToken token) =>
        token.BelongsTo(client)
        || context.WouldAllow(Operation.Describe, new Resource(ResourceType.DelegationToken, token.Id))
        || context.WouldAllow(Operation.DescribeTokens, new Resource(ResourceType.User, token.Owner));

    private DescribeDelegationTokenResponse.DescribedDelegationToken DescribeToken(IssuedToken token)
    {
        var owner = Principal.Parse(token.Owner);
        var requester = Principal.Parse(token.Requester);
        return new()
        {
            TokenId = token.Id,
            Hmac = tokens.HmacOf(token.Id),
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = requester.Type,
            TokenRequesterPrincipalName = requester.Name,
            IssueTimestamp = token.IssueMs,
            ExpiryTimestamp = token.ExpiryMs,
            MaxTimestamp = token.MaxMs,
            Renewers =
            [
                .. token.Renewers.Select(Principal.Parse).Select(principal =>
                    new DescribeDelegationTokenResponse.DescribedDelegationTokenRenewer
                    {
                        PrincipalType = principal.Type,
                        PrincipalName = principal.Name,
                    })
            ],
        };
    }
}
