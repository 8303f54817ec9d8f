using Milena.Http;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Sql.Server.Postgres;

/// <summary>How clients of PostgreSQL's protocol log in: as the same users as over HTTP.</summary>
/// <param name="Judge">Judges certificates, and the passwords and tokens that clients send.</param>
/// <param name="Authorizer">Decides what the users of <see cref="Scram"/> may do.</param>
/// <param name="RejectAsync">
/// Gets the host, mechanism and reason of a failed SCRAM login. It logs, audits and delays the failure.
/// </param>
public sealed record PostgresLogins(
    IHttpLogins Judge, IAuthorizer Authorizer, Func<string, string, string, CancellationToken, Task> RejectAsync)
{
    /// <summary>
    /// The name of a client whose password is a token. No user can have it: names with a colon cannot log in over HTTP
    /// either.
    /// </summary>
    public const string TokenUser = "bearer:token";

    public bool AcceptsPasswords { get; init; }

    public bool AcceptsTokens { get; init; }

    /// <summary>The credentials for SCRAM-SHA-256; null if clients send their passwords.</summary>
    /// <remarks>The method is the same for all names, because it would otherwise tell which users exist.</remarks>
    public ScramUsers? Scram { get; init; }
}
