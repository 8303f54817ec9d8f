using Milena.Platform.Text;
using Milena.Security.Authentication;
using Milena.Wire;

namespace Milena.Host;

/// <summary>The passwords that a broker sends to other brokers and accepts from them.</summary>
/// <remarks>
/// They follow the configuration file while its login has the option <c>reload</c>, which
/// <c>milena secure change-password</c> writes. The file is read at most once a second. Thread-safe.
/// </remarks>
/// <param name="file">The properties file that has the login; null if the login comes from elsewhere.</param>
/// <param name="setting">The name of the login's setting in that file.</param>
internal sealed class BrokerPasswords(NodePassword initial, string? file, string setting, TimeProvider time)
    : IPasswords
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private NodePassword _current = initial;
    private long? _checkedAt;

    public NodePassword Current
    {
        get
        {
            lock (_gate)
            {
                if (_checkedAt is not { } checkedAt || time.GetElapsedTime(checkedAt) >= CheckInterval)
                {
                    _checkedAt = time.GetTimestamp();
                    ReloadLogin();
                }

                return _current;
            }
        }
    }

    public async ValueTask<SessionCredential?> VerifyAsync(
        string user, string password, CancellationToken cancellation = default)
    {
        var login = Current;
        var isAccepted = false;
        foreach (var accepted in login.Accepted)
        {
            var passwords = new ConfiguredPasswords([KeyValuePair.Create(login.User, accepted)]);
            isAccepted |= await passwords.VerifyAsync(user, password, cancellation) is not null;
        }

        // When the old password is dropped, all nodes send the new one, so they log in again at once.
        return isAccepted ? new SessionCredential(() => Current.Accepted.Contains(password)) : null;
    }

    private void ReloadLogin()
    {
        if (ReadLogin() is { Reloads: true } login && login.User == _current.User)
        {
            _current = login;
        }
    }

    private NodePassword? ReadLogin()
    {
        if (file is null)
        {
            return null;
        }

        try
        {
            var text = TextFile.Read(file);
            return NodePassword.Parse(JavaProperties.Parse(text).LastOrDefault(entry => entry.Key == setting).Value);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            // The file is being replaced, or is needed only at the start. The login stays, and milena doctor shows
            // that this node has not taken the step.
            return null;
        }
    }
}
