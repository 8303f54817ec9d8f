using System.Net;
using Milena.Http;

namespace Milena.Sql.Server.Postgres;

/// <summary>Adds PostgreSQL's protocol to a <see cref="SqlServer"/>.</summary>
public static class PostgresProtocol
{
    /// <summary>
    /// Also serves PostgreSQL's protocol, with the TLS and the audit of the HTTP interface. The listener ends with the
    /// server.
    /// </summary>
    /// <param name="logins">Null only if the HTTP interface lets in every client.</param>
    /// <returns>The actual address.</returns>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static IPEndPoint ListenForPostgres(this SqlServer server, IPEndPoint listen, PostgresLogins? logins = null)
    {
        if (server.Security?.Logins is not null)
        {
            ArgumentNullException.ThrowIfNull(logins);
        }

        var listener = new PostgresListener(
            listen,
            server.WaitForNodeAsync,
            server.Security ?? new HttpSecurity(),
            logins,
            server.Logs.CreateLogger("Milena.Sql.Postgres"));
        server.AddListener(listener);
        return listener.Address;
    }
}
