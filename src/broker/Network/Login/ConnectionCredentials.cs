using Milena.Security.Authentication;

namespace Milena.Network;

/// <summary>The certificate and the SASL login of one connection. It lives as long as both. Thread-safe.</summary>
public sealed class ConnectionCredentials
{
    internal const string EndReason = "its password, token or certificate is no longer valid";

    /// <summary>
    /// How long a connection outlives its credential. A user that changes its own password sends one request for each
    /// SCRAM mechanism, and must get both responses.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMilliseconds(1500);

    private readonly Lock _gate = new();
    private volatile SessionCredential _certificate = SessionCredential.Permanent;
    private volatile SessionCredential _current = SessionCredential.Permanent;
    private long? _invalidSince;

    /// <summary>The credentials of the last login. The result does not follow a later reauthentication.</summary>
    public SessionCredential Current => _current;

    /// <summary>Called before the first request.</summary>
    internal void SetCertificate(SessionCredential certificate)
    {
        _certificate = certificate;
        _current = certificate;
    }

    internal void SetLogin(SessionCredential login) => _current = _certificate.And(login);

    /// <summary>Called on a timer.</summary>
    /// <returns>Whether the connection must be closed.</returns>
    internal bool CheckEnded(TimeProvider time)
    {
        lock (_gate)
        {
            if (_current.IsValid)
            {
                _invalidSince = null;
                return false;
            }

            _invalidSince ??= time.GetTimestamp();
            return time.GetElapsedTime(_invalidSince.Value) >= GracePeriod;
        }
    }
}
