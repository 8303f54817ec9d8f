using System.Collections.Concurrent;
using System.Security.Claims;
using System.Security.Cryptography;
using Milena.Security;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// This node's sessions. A cookie holds only a session key, so a copied cookie is useless after logout.
/// </summary>
internal sealed class SsoSessions
{
    private const int MaxPerUser = 20;
    private const int MaxSessions = 5_000;
    private const string KeyClaim = "session";

    private readonly ConcurrentDictionary<string, SsoSession> _sessions = new();

    /// <returns>The content of the cookie.</returns>
    public ClaimsPrincipal Add(SsoSession session)
    {
        EvictSessions(
            _sessions.Where(other => Principal.ByName.Equals(other.Value.Grant.User, session.Grant.User)),
            MaxPerUser - 1);
        EvictSessions(_sessions.ToArray(), MaxSessions - 1);
        var key = RandomNumberGenerator.GetHexString(64);
        _sessions[key] = session;
        return new ClaimsPrincipal(new ClaimsIdentity([new Claim(KeyClaim, key)], "OIDC"));
    }

    public SsoSession? Find(ClaimsPrincipal? cookie) =>
        cookie?.FindFirst(KeyClaim) is { } key ? _sessions.GetValueOrDefault(key.Value) : null;

    /// <returns>Null if the grant is replaced, or its session removed.</returns>
    public SsoSession? FindByGrant(string id) => _sessions.Values.FirstOrDefault(session => session.Grant.Id == id);

    /// <summary>Evicts sessions beyond a limit: ended sessions first, then the least recently used.</summary>
    private void EvictSessions(IEnumerable<KeyValuePair<string, SsoSession>> sessions, int keep)
    {
        var ranked = sessions.OrderBy(entry => entry.Value.Grant.Ended.IsCompleted)
            .ThenByDescending(entry => entry.Value.RenewAt);
        foreach (var (key, session) in ranked.Skip(keep))
        {
            session.End();
            _sessions.TryRemove(key, out _);
        }
    }
}
