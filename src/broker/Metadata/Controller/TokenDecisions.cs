using System.Buffers.Text;
using System.Text;
using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Metadata.Controller;

/// <summary>Creates, renews and expires delegation tokens.</summary>
/// <remarks>
/// The broker has already authorized the client, and the controller never sees a secret. Kafka's requests lack fields
/// for two values that the controller needs, so the broker reuses other fields: the first renewer of a new token is
/// the requester, and <c>Hmac</c> holds the token's id.
/// </remarks>
public static class TokenDecisions
{
    /// <summary>
    /// The feature that a broker registers if it has the secret key for tokens. The feature has no cluster-wide level
    /// and is hidden from clients.
    /// </summary>
    public const string Feature = "milena.delegation.tokens";

    private const int MaxTokens = 100_000;

    /// <summary>The most tokens that one batch of records removes.</summary>
    private const int MaxRemovalsPerSweep = 10_000;

    public static Decision Create(MetadataImage image, CreateDelegationTokenRequest request, ControllerContext context)
    {
        // A broker without the secret key would reject logins with the token.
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
        var maxExpiryMs = AddPeriod(
            now, LimitPeriod(request.MaxLifetimeMs, context.Settings.GetLong("delegation.token.max.lifetime.ms")));
        var requesterAndRenewers =
            request.Renewers.ConvertAll(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}");
        var token = new IssuedToken(
            Base64Url.EncodeToString(context.NewId().ToByteArray(bigEndian: true)),
            $"{request.OwnerPrincipalType}:{request.OwnerPrincipalName}",
            requesterAndRenewers[0],
            requesterAndRenewers[1..],
            now,
            Math.Min(maxExpiryMs, AddPeriod(now, GetRenewalPeriodMs(context))),
            maxExpiryMs);
        return new Decision(
            [AccessRecords.Of(token)],
            new CreateDelegationTokenResponse
            {
                TokenId = token.Id,
                IssueTimestampMs = now,
                ExpiryTimestampMs = token.ExpiryMs,
                MaxTimestampMs = maxExpiryMs,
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
        .. image.Access.Tokens.Values.Where(token => token.ExpiryMs <= GetNowMs(context)).Take(MaxRemovalsPerSweep)
            .Select(token => new RemoveDelegationTokenRecord { TokenId = token.Id })
    ];

    /// <summary>Removes the tokens whose secrets these principals know as owner, requester or renewer.</summary>
    internal static IEnumerable<IMessage> RemoveAllOf(MetadataImage image, IReadOnlySet<string> principals) =>
        image.Access.Tokens.Values
            .Where(token => principals.Any(token.BelongsTo))
            .Select(token => new RemoveDelegationTokenRecord { TokenId = token.Id });

    private static (IMessage[] Records, ErrorCode Error, long ExpiryMs) ChangeExpiry(
        IssuedToken? token, long periodMs, long now)
    {
        if (token is null || token.ExpiryMs <= now)
        {
            return ([], token is null ? ErrorCode.DelegationTokenNotFound : ErrorCode.DelegationTokenExpired, -1);
        }

        var updated = token with { ExpiryMs = Math.Min(token.MaxMs, AddPeriod(now, periodMs)) };
        return ([AccessRecords.Of(updated)], ErrorCode.None, updated.ExpiryMs);
    }

    private static IssuedToken? FindToken(MetadataImage image, ReadOnlyMemory<byte> id) =>
        image.Access.Tokens.GetValueOrDefault(Encoding.UTF8.GetString(id.Span));

    private static long GetNowMs(ControllerContext context) => context.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private static long GetRenewalPeriodMs(ControllerContext context) =>
        context.Settings.GetLong("delegation.token.expiry.time.ms");

    /// <summary>Caps the requested period. A period of zero or less selects the maximum.</summary>
    private static long LimitPeriod(long askedMs, long maxMs) => askedMs > 0 ? Math.Min(askedMs, maxMs) : maxMs;

    /// <summary>Adds a period to a timestamp. The result is capped at the year 9999, which clients can show.</summary>
    private static long AddPeriod(long now, long periodMs) =>
        now + Math.Min(periodMs, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() - now);
}
