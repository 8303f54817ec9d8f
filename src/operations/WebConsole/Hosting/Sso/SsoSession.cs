using Milena.Operations.Oidc;
using Milena.Security;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>The login of one browser, with its tokens. Thread-safe.</summary>
/// <remarks>
/// Only requests and connected pages renew the session, so the provider's idle timeout applies once all tabs close.
/// </remarks>
internal sealed class SsoSession
{
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly SsoProvider _provider;
    private readonly DateTimeOffset _endsAt;
    private volatile SsoGrant _grant;
    private volatile bool _isLoggedOut;
    private IdToken _idToken;
    private string? _refreshToken;
    private Task _renewal = Task.CompletedTask;

    public SsoSession(SsoProvider provider, IdToken idToken, string? refreshToken)
    {
        _provider = provider;
        _endsAt = Now + provider.Options.Settings.MaxSession;
        _idToken = idToken;
        _refreshToken = refreshToken;
        _grant = new SsoGrant(idToken.User);
        ScheduleRenewal();
    }

    /// <summary>The current grant. If it has ended, the session has ended too.</summary>
    public SsoGrant Grant => _grant;

    public bool IsLoggedOut => _isLoggedOut;

    public DateTimeOffset RenewAt { get; private set; }

    private DateTimeOffset Now => _provider.Clock.Now;

    /// <summary>Uses the wall clock, because the token's expiry is an absolute time from the provider.</summary>
    private TimeSpan TokenTimeLeft => _idToken.ValidUntil - _provider.Options.Time.GetUtcNow();

    /// <summary>
    /// Renews the session if that is due. Requests share one renewal, because a refresh token may be valid only once.
    /// </summary>
    /// <returns>Null if the session has ended.</returns>
    public async Task<SsoGrant?> CheckAsync()
    {
        lock (_gate)
        {
            if (Now >= _endsAt)
            {
                _grant.End();
            }
            else if (_renewal.IsCompleted && Now >= RenewAt && !_grant.Ended.IsCompleted)
            {
                _renewal = Task.Run(RenewTokensAsync);
            }
        }

        await _renewal;
        lock (_gate)
        {
            return _grant.Ended.IsCompleted ? null : _grant;
        }
    }

    /// <summary>Renews the session each time that is due, until <paramref name="over"/> completes.</summary>
    public async Task RenewUntilAsync(Task over)
    {
        while (!over.IsCompleted)
        {
            var pause = TimeSpan.FromMilliseconds(Math.Max(1, (RenewAt - Now).TotalMilliseconds));
            await over.WaitAsync(pause, _provider.Options.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var firstCompleted = await Task.WhenAny(over, CheckAsync());
            await firstCompleted;
        }
    }

    public void End()
    {
        lock (_gate)
        {
            _grant.End();
        }
    }

    /// <summary>Ends the session at once, and then revokes its refresh token.</summary>
    /// <returns>The last ID token, which names the session at the provider.</returns>
    public async Task<string> LogOutAsync()
    {
        _isLoggedOut = true;
        End();
        await _renewal;
        try
        {
            await _provider.Client.RevokeAsync(Interlocked.Exchange(ref _refreshToken, null));
        }
        catch (OidcException e)
        {
            _provider.LogNotRevoked(_grant.User, e.Message);
        }

        return _idToken.Text;
    }

    private async Task RenewTokensAsync()
    {
        var isRejected = false;
        try
        {
            var tokens = _refreshToken is null ? null : await _provider.Client.RefreshAsync(_refreshToken);
            _refreshToken = tokens?["refresh_token"] ?? _refreshToken;
            // Only a new ID token confirms the groups, so nothing else extends the session.
            if (tokens?["id_token"] is { } token)
            {
                _idToken = await _provider.ValidateAsync(token);
            }
        }
        catch (OidcException e)
        {
            _provider.LogNotRenewed(_grant.User, e.Message);
            isRejected = e.Error is not null;
        }

        lock (_gate)
        {
            var previousGrant = _grant;
            if (isRejected
                || TokenTimeLeft <= TimeSpan.Zero
                || !Principal.ByName.Equals(previousGrant.User, _idToken.User))
            {
                previousGrant.End();
            }
            else if (previousGrant.User != _idToken.User && !previousGrant.Ended.IsCompleted)
            {
                // The user is the same, but the groups have changed.
                _grant = new SsoGrant(_idToken.User);
                previousGrant.End();
            }

            ScheduleRenewal();
        }
    }

    /// <summary>Renews by half of the token's remaining lifetime, to allow retries if the provider is down.</summary>
    private void ScheduleRenewal()
    {
        var pauseTicks = Math.Max(TokenTimeLeft.Ticks / 2, MinPause.Ticks);
        var next = Now.AddTicks(Math.Min(pauseTicks, _provider.Options.Settings.RenewalInterval.Ticks));
        RenewAt = next < _endsAt ? next : _endsAt;
    }
}
