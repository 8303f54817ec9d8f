using System.Buffers.Text;
using System.Text;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Metadata.Controller;

/// <summary>Creates, renews and ends delegation tokens.</summary>
/// <remarks>
/// The broker has checked the client's rights, and the controller sees no secret. Kafka's requests have no field for
/// what it needs instead: so the first renewer of a new token is its requester, and a request's <c>Hmac</c> has the
/// token's id.
/// </remarks>
public static class TokenDecisions
{
    /// <summary>
    /// A broker that has the key for tokens registers this feature. It has no level in the cluster, and clients do not
    /// see it.
    /// </summary>
    public const string Feature = "milena.delegation.tokens";

    private const int MaxTokens = 100_000;

    /// <summary>The most tokens that one batch of records removes.</summary>
    private const int MaxSwept = 10_000;

    public static Decision Create(MetadataImage image, CreateDelegationTokenRequest request, ControllerContext context)
    {
        // A broker of an earlier version would end at the record, and one without the key would refuse the token's
        // logins.
        if (image.FindBrokerWithout(Feature) is not null)
        {
            return Decision.Reject(
                new CreateDelegationTokenResponse { ErrorCode = ErrorCode.DelegationTokenAuthDisabled });
        }

        if (image.Access.Tokens.Count >= MaxTokens)
        {
            return Decision.Reject(new CreateDelegationTokenResponse { ErrorCode = ErrorCode.PolicyViolation });
        }

        var now = GetNowMs(context);
        var max = AddPeriod(
            now, LimitPeriod(request.MaxLifetimeMs, context.Settings.GetLong("delegation.token.max.lifetime.ms")));
        var names = request.Renewers.ConvertAll(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}");
        var token = new IssuedToken(
            Base64Url.EncodeToString(context.NewId().ToByteArray(bigEndian: true)),
            $"{request.OwnerPrincipalType}:{request.OwnerPrincipalName}",
            names[0],
            names[1..],
            now,
            Math.Min(max, AddPeriod(now, GetRenewalPeriodMs(context))),
            max);
        return new Decision(
            [AccessRecords.Of(token)],
            new CreateDelegationTokenResponse
            {
                TokenId = token.Id,
                IssueTimestampMs = now,
                ExpiryTimestampMs = token.ExpiryMs,
                MaxTimestampMs = max,
            });
    }

    public static Decision Renew(MetadataImage image, RenewDelegationTokenRequest request, ControllerContext context)
    {
        var (records, error, expiry) = ChangeExpiry(
            FindToken(image, request.Hmac),
            LimitPeriod(request.RenewPeriodMs, GetRenewalPeriodMs(context)),
            GetNowMs(context));
        return new Decision(
            records, new RenewDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = expiry });
    }

    /// <summary>A negative period removes the token at once.</summary>
    public static Decision Expire(MetadataImage image, ExpireDelegationTokenRequest request, ControllerContext context)
    {
        var token = FindToken(image, request.Hmac);
        var now = GetNowMs(context);
        var (records, error, expiry) = token is not null && request.ExpiryTimePeriodMs < 0
            ? ([new RemoveDelegationTokenRecord { TokenId = token.Id }], ErrorCode.None, now)
            : ChangeExpiry(token, request.ExpiryTimePeriodMs, now);
        return new Decision(
            records, new ExpireDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = expiry });
    }

    /// <summary>Removes expired tokens.</summary>
    public static IReadOnlyList<IMessage> Sweep(MetadataImage image, ControllerContext context) =>
    [
        .. image.Access.Tokens.Values.Where(token => token.ExpiryMs <= GetNowMs(context)).Take(MaxSwept)
            .Select(token => new RemoveDelegationTokenRecord { TokenId = token.Id })
    ];

    private static (IMessage[] Records, ErrorCode Error, long ExpiryMs) ChangeExpiry(
        IssuedToken? token, long periodMs, long now)
    {
        if (token is null || token.ExpiryMs <= now)
        {
            return ([], token is null ? ErrorCode.DelegationTokenNotFound : ErrorCode.DelegationTokenExpired, -1);
        }

        var moved = token with { ExpiryMs = Math.Min(token.MaxMs, AddPeriod(now, periodMs)) };
        return ([AccessRecords.Of(moved)], ErrorCode.None, moved.ExpiryMs);
    }

    private static IssuedToken? FindToken(MetadataImage image, ReadOnlyMemory<byte> id) =>
        image.Access.Tokens.GetValueOrDefault(Encoding.UTF8.GetString(id.Span));

    private static long GetNowMs(ControllerContext context) => context.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private static long GetRenewalPeriodMs(ControllerContext context) =>
        context.Settings.GetLong("delegation.token.expiry.time.ms");

    /// <summary>A client that asks for no positive time gets the most.</summary>
    private static long LimitPeriod(long askedMs, long maxMs) => askedMs > 0 ? Math.Min(askedMs, maxMs) : maxMs;

    /// <summary>Ends in the year 9999 at the latest, which clients can still show.</summary>
    private static long AddPeriod(long now, long periodMs) =>
        now + Math.Min(periodMs, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() - now);
}
