using System.Collections.Concurrent;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Security.Authentication;
using Milena.Settings;

namespace Milena.Host.Ldap;

/// <summary>
/// A node's LDAP directory. It verifies a password by finding the user's entry, and binding as that entry.
/// </summary>
internal sealed partial class LdapDirectory : IPasswords
{
    /// <summary>Each running login blocks a thread, so logins beyond this limit wait.</summary>
    private const int MaxConcurrentLogins = 16;

    /// <summary>The maximum length of a user name or password, in characters.</summary>
    private const int MaxCredentialLength = 1024;

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Channel<bool> _loginSlots = Channel.CreateBounded<bool>(MaxConcurrentLogins);

    /// <summary>
    /// The sessions of a user share their credential, so that the directory sees one check for all of them, and one
    /// failed login after a change. A password stays in memory only while it is in use.
    /// </summary>
    private readonly ConcurrentDictionary<string, WeakReference<BoundPassword>> _passwordsInUse = new();

    private readonly Lock _gate = new();
    private readonly LdapSettings _settings;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private long? _reportedAt;

    /// <exception cref="StartupException">The system lacks the native library.</exception>
    public LdapDirectory(LdapSettings settings, TimeProvider time, ILogger log)
    {
        LdapSession.RequireLibrary();
        _settings = settings;
        _time = time;
        _log = log;
        Groups = settings.ReadsGroups ? new LdapGroups(settings, time, log) : null;
        foreach (var server in settings.Servers.Where(server => server.Tls is null))
        {
            IsInClearText(log, server);
        }
    }

    private sealed record BoundPassword(string Password, SessionCredential Credential);

    /// <summary>Null where the directory only verifies passwords.</summary>
    public LdapGroups? Groups { get; }

    /// <summary>All servers share one trust store. Null if none of them has TLS.</summary>
    public CertificateUse? CertificateUse => _settings.Servers
        .Where(server => server.Tls is not null)
        .Select(server => new CertificateUse("ldap", server.Tls!, ShowsOwn: false, ChecksPeers: true))
        .FirstOrDefault();

    /// <returns>Null if the settings name no directory.</returns>
    public static LdapDirectory? Of(StaticSettings kafka, TimeProvider time, ILogger log) =>
        LdapSettings.Read(kafka, time) is { } settings ? new LdapDirectory(settings, time, log) : null;

    public async ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        // Reject empty credentials, because LDAP treats an empty password as a successful anonymous login. Reject NUL
        // characters too, because the native library would truncate the string there.
        if (!IsUsable(user) || !IsUsable(password) || await CheckPasswordAsync(user, password, cancellation) != true)
        {
            return null;
        }

        var bound = FindPasswordInUse(user);
        if (bound?.Password != password || !bound.Credential.IsValid)
        {
            // An outage of the directory ends no session.
            var credential = SessionCredential.Rechecked(
                async () => await CheckPasswordAsync(user, password, CancellationToken.None) != false,
                _settings.RefreshInterval,
                _time);
            bound = new BoundPassword(password, credential);
            _passwordsInUse[user] = new WeakReference<BoundPassword>(bound);
        }

        // The result refers to the whole entry, which keeps it in the table.
        return new SessionCredential(() => bound.Credential.IsValid);

        static bool IsUsable(string text) =>
            text.Length is > 0 and <= MaxCredentialLength && !text.Contains('\0', StringComparison.Ordinal);
    }

    private BoundPassword? FindPasswordInUse(string user) =>
        _passwordsInUse.TryGetValue(user, out var entry) && entry.TryGetTarget(out var bound) ? bound : null;

    /// <returns>Null if the directory gives no response.</returns>
    private async Task<bool?> CheckPasswordAsync(string user, string password, CancellationToken cancellation)
    {
        try
        {
            await _loginSlots.Writer.WriteAsync(true, cancellation);
            try
            {
                return await LdapSession.RunAsync(
                    _settings, session => TryBindAsUser(session, user, password), cancellation);
            }
            finally
            {
                _loginSlots.Reader.TryRead(out _);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return null;
        }
        catch (IOException e)
        {
            LogFailure(e.Message);
            return null;
        }
    }

    private bool TryBindAsUser(LdapSession session, string user, string password)
    {
        var entries = session.Search(_settings.Users, user);

        // LDAP ignores case, so require an exact match. Otherwise alice could log in as ALICE, and bypass the ACLs
        // that deny User:alice or her groups.
        if (entries is not [var entry] || !entry.Names.Contains(user))
        {
            return false;
        }

        // Groups list an entry under one of its names. Under another name, it would escape their deny rules.
        if (entry.Names.SelectMany(GetGroups).Except(GetGroups(user)).Any())
        {
            return false;
        }

        return session.TryBind(entry.DistinguishedName, password);
    }

    private IReadOnlyList<string> GetGroups(string user) => Groups?.Of(user) ?? [];

    private void LogFailure(string reason)
    {
        lock (_gate)
        {
            if (_reportedAt is not { } reported || _time.GetElapsedTime(reported) >= LogInterval)
            {
                CannotJudge(_log, reason);
                _reportedAt = _time.GetTimestamp();
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Passwords and groups travel in clear text to the directory at {Server}: use ldaps://")]
    private static partial void IsInClearText(ILogger log, LdapServer server);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Authentication fails, since the directory cannot check passwords: {Reason}")]
    private static partial void CannotJudge(ILogger log, string reason);
}
