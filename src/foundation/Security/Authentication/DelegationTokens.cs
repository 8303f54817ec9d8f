using System.Security.Cryptography;
using System.Text;

namespace Milena.Security.Authentication;

/// <summary>
/// A delegation token as the cluster keeps it, without its secret. Principals are in text form, times in ms since 1970.
/// </summary>
/// <param name="Owner">The user that a client with this token acts as.</param>
/// <param name="ExpiryMs">The expiry time. A renewal extends it, up to <paramref name="MaxMs"/>.</param>
public sealed record IssuedToken(
    string Id, string Owner, string Requester, IReadOnlyList<string> Renewers, long IssueMs, long ExpiryMs, long MaxMs)
{
    /// <summary>Whether the principal may describe, renew and expire the token without needing an ACL.</summary>
    public bool BelongsTo(string principal) =>
        Owner == principal || Requester == principal || Renewers.Contains(principal);
}

/// <summary>
/// The secrets of delegation tokens (KIP-48). Each is derived from the token's id and the brokers' key, so none is
/// stored.
/// </summary>
/// <param name="find">Finds a token by its id, in the broker's current metadata.</param>
/// <param name="catchUpAsync">Waits for the newest metadata, because an unknown token may be very new.</param>
public sealed class DelegationTokens(
    string key, Func<string, IssuedToken?> find, Func<Task> catchUpAsync, TimeProvider time)
{
    public const string KeySetting = "delegation.token.secret.key";

    private readonly byte[] _key = Encoding.UTF8.GetBytes(key);

    public byte[] HmacOf(string id) => HMACSHA512.HashData(_key, Encoding.UTF8.GetBytes(id));

    /// <summary>
    /// Derives the SCRAM credential of a token, whose password is its HMAC in Base64. This works for any id, so a login
    /// attempt does not reveal whether a token exists.
    /// </summary>
    internal ScramCredential DeriveCredential(ScramHash hash, string id) =>
        ScramCredential.Of(hash, Convert.ToBase64String(HmacOf(id)));

    /// <summary>Called for a client that has proved that it knows the token's secret.</summary>
    /// <param name="last">The server's final SCRAM message.</param>
    internal async ValueTask<ExchangeStep> AcceptAsync(string id, ReadOnlyMemory<byte> last)
    {
        if (find(id) is null)
        {
            await catchUpAsync().ConfigureAwait(false);
        }

        if (FindUnexpired(id) is not { } token)
        {
            return new ExchangeStep.Rejected(
                $"its delegation token '{AuthenticationErrors.SanitizeForLog(id)}' has expired",
                "Authentication failed: the delegation token has expired.");
        }

        var validUntil = DateTimeOffset.FromUnixTimeMilliseconds(token.ExpiryMs);
        return new ExchangeStep.Accepted(Principal.Parse(token.Owner), last, validUntil)
        {
            IsDelegated = true,
            Credential = new SessionCredential(() => FindUnexpired(id) is not null),
        };
    }

    private IssuedToken? FindUnexpired(string id) =>
        find(id) is { } token && token.ExpiryMs > time.GetUtcNow().ToUnixTimeMilliseconds() ? token : null;
}
