using System.Net;
using Milena.Http;
using Milena.Sql.Server.Postgres.OverHttp;

namespace Milena.Sql.Server.Postgres;

/// <summary>Adds PostgreSQL's protocol to a <see cref="SqlServer"/>.</summary>
public static class PostgresProtocol
{
    /// <summary>
    /// Lets HTTP requests choose PostgreSQL's dialect with the property <c>milena.dialect</c>. Call it before
    /// <see cref="SqlServer.Open"/>.
    /// </summary>
    public static void AcceptPostgresOverHttp(this SqlServer server) => server.Postgres = new PostgresRequests();

    /// <summary>
    /// Starts a listener for the PostgreSQL protocol, using the HTTP interface's TLS and audit settings. The listener
    /// stops when the server stops.
    /// </summary>
    /// <param name="logins">
    /// The authentication settings. May be null only if the HTTP interface requires no login.
    /// </param>
    /// <returns>The endpoint that the listener is bound to.</returns>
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
