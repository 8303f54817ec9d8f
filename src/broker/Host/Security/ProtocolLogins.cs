using Milena.Http;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Host;

/// <summary>How the users of the HTTP services log in over another protocol.</summary>
/// <param name="Logins">Checks certificates, passwords and tokens.</param>
/// <param name="RefuseAsync">
/// Gets the host, mechanism and reason of a failed SCRAM login. It logs, audits and delays the failure.
/// </param>
/// <param name="Scram">The credentials for SCRAM-SHA-256; null if some users have none.</param>
public sealed record ProtocolLogins(
    IHttpLogins Logins,
    IAuthorizer Authorizer,
    Func<string, string, string, CancellationToken, Task> RefuseAsync,
    bool AcceptsPasswords,
    bool AcceptsTokens,
    ScramUsers? Scram);
