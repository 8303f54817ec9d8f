using Milena.Http;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Sql.Server.Postgres;

/// <summary>Configures authentication for PostgreSQL clients, which log in as the same users as HTTP clients.</summary>
/// <param name="Judge">Validates client certificates, passwords and tokens.</param>
/// <param name="Authorizer">Authorizes the users that log in through <see cref="Scram"/>.</param>
/// <param name="RejectAsync">
/// Called with the host, mechanism and reason when a SCRAM login fails. It logs and audits the failure, and delays the
/// response.
/// </param>
public sealed record PostgresLogins(
    IHttpLogins Judge, IAuthorizer Authorizer, Func<string, string, string, CancellationToken, Task> RejectAsync)
{
    /// <summary>
    /// The user name with which a client signals that its password is a bearer token. It cannot collide with a real
    /// user, because names that contain a colon cannot log in over HTTP either.
    /// </summary>
    public const string TokenUser = "bearer:token";

    public bool AcceptsPasswords { get; init; }

    public bool AcceptsTokens { get; init; }

    /// <summary>The credentials for SCRAM-SHA-256; null to use cleartext password authentication.</summary>
    /// <remarks>
    /// All user names get the same authentication method, so that the method does not reveal which users exist.
    /// </remarks>
    public ScramUsers? Scram { get; init; }
}
