using System.Net.Sockets;
using Npgsql;
using Npgsql.Replication;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Connections to the database. Values are read in the server's text format, which the session options make the same on
/// every server.
/// </summary>
internal sealed class Server(ConfigValues config, TimeSpan statusInterval)
{
    /// <summary>
    /// The session options. Timeouts are disabled, as in pg_dump: timeouts meant for applications would abort every
    /// long snapshot while the slot keeps retaining WAL. JIT is disabled because compiling a catalog query takes much
    /// longer than running it.
    /// </summary>
    private const string Options = "-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 "
        + "-c DateStyle=ISO -c IntervalStyle=iso_8601 -c TimeZone=UTC -c bytea_output=hex -c extra_float_digits=3 -c lc_monetary=C -c jit=off";

    private readonly string _connectionString = new NpgsqlConnectionStringBuilder
    {
        Host = config.GetString(ChangeConfig.Host),
        Port = config.GetInt(ChangeConfig.Port),
        Username = config.GetString(ChangeConfig.User),
        Password = config.Find(ChangeConfig.Secret),
        Database = config.GetString(CaptureConfig.Database),
        SslMode = Enum.Parse<SslMode>(
            config.GetString(CaptureConfig.SslMode).Replace("-", "", StringComparison.Ordinal), ignoreCase: true),
        RootCertificate = config.Find(CaptureConfig.SslRoot),
        SslCertificate = config.Find(CaptureConfig.SslCertificate),
        SslKey = config.Find(CaptureConfig.SslKey),
        SslPassword = config.Find(CaptureConfig.SslSecret),
        ApplicationName = "Milena",
        Options = Options,
        Pooling = false,
        // A snapshot may wait for a lock, and reads tables of any size.
        CommandTimeout = 0,
        TcpKeepAlive = true,
    }.ConnectionString;

    /// <summary>The host, port and database, for messages.</summary>
    public string DisplayName { get; } =
        $"{config.GetString(ChangeConfig.Host)}:{config.GetInt(ChangeConfig.Port)}/{config.GetString(CaptureConfig.Database)}";

    public async Task<NpgsqlConnection> OpenAsync(CancellationToken cancellation)
    {
        var connection = new NpgsqlConnection(_connectionString);
        try
        {
            await connection.OpenAsync(cancellation);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public async Task<LogicalReplicationConnection> OpenReplicationAsync(CancellationToken cancellation)
    {
        var connection = new LogicalReplicationConnection(_connectionString)
        {
            WalReceiverStatusInterval = statusInterval,
        };
        try
        {
            await connection.Open(cancellation);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Whether an exception comes from the server or the network.</summary>
    public static bool IsServerError(Exception error) =>
        error is NpgsqlException or IOException or SocketException or TimeoutException;

    /// <summary>Classifies a failure: retriable, as when the server restarts, or one that a user must fix.</summary>
    /// <param name="wasConnected">
    /// Whether the server was sending changes. A server that shuts down ends the stream in ways that Npgsql does not
    /// expect, so only a new connection shows what is wrong.
    /// </param>
    public ConnectException Explain(Exception error, bool wasConnected)
    {
        var reason = error switch
        {
            PostgresException { Hint: { } hint } => $"{error.Message} {hint}",
            { InnerException: { } inner } => $"{error.Message} {inner.Message}",
            _ => error.Message,
        };
        var isBrokenStream = wasConnected && error is not PostgresException;
        if (IsTransient(error) || isBrokenStream)
        {
            return new RetriableException($"{DisplayName} cannot be read: {reason}", error);
        }

        return new ConnectException($"{DisplayName} refuses: {reason}", error);
    }

    /// <summary>
    /// Whether an error is temporary. That includes "object in use" (55006), because the slot of a broken connection
    /// stays active until the server detects the disconnect.
    /// </summary>
    public static bool IsTransient(Exception error) => error switch
    {
        // Listing a publication opens each of its tables, and fails if one of them is dropped concurrently.
        PostgresException { SqlState: PostgresErrorCodes.InternalError, Routine: "relation_open" } => true,
        PostgresException rejected =>
            rejected.IsTransient
                || rejected.SqlState is PostgresErrorCodes.ObjectInUse or PostgresErrorCodes.AdminShutdown
                    or PostgresErrorCodes.CrashShutdown
                    or PostgresErrorCodes.CannotConnectNow,
        NpgsqlException broken =>
            broken.IsTransient || broken.InnerException is IOException or SocketException or TimeoutException,
        _ => error is IOException or SocketException or TimeoutException,
    };
}
