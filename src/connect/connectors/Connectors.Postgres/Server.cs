using System.Net.Sockets;
using Milena.Connect.Api;
using Npgsql;
using Npgsql.Replication;

namespace Milena.Connectors.Postgres;

/// <summary>Connections to the database. Values are read as the texts that the server writes; its options make them the same everywhere.</summary>
internal sealed class Server(ConfigValues config, TimeSpan statusEvery)
{
    /// <summary>The limits are off as in pg_dump: those that a database has for its applications would end each long snapshot, while the slot keeps the log.</summary>
    private const string Options = "-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 -c DateStyle=ISO -c IntervalStyle=iso_8601 -c TimeZone=UTC -c bytea_output=hex -c extra_float_digits=3 -c lc_monetary=C";

    private readonly string _connectionString = new NpgsqlConnectionStringBuilder
    {
        Host = config.GetString(CaptureConfig.Host),
        Port = config.GetInt(CaptureConfig.Port),
        Username = config.GetString(CaptureConfig.User),
        Password = config.Find(CaptureConfig.Secret),
        Database = config.GetString(CaptureConfig.Database),
        SslMode = Enum.Parse<SslMode>(config.GetString(CaptureConfig.SslMode).Replace("-", "", StringComparison.Ordinal), ignoreCase: true),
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

    public string Where { get; } = $"{config.GetString(CaptureConfig.Host)}:{config.GetInt(CaptureConfig.Port)}/{config.GetString(CaptureConfig.Database)}";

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
        var connection = new LogicalReplicationConnection(_connectionString) { WalReceiverStatusInterval = statusEvery };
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

    /// <summary>What the connector says of a failure: whether the same may work later, as when the server restarts, or a user has to do something.</summary>
    /// <param name="wasConnected">Whether the server was sending changes. One that shuts down ends that in ways which Npgsql does not expect: only a new connection tells what is wrong.</param>
    public ConnectException Explain(Exception error, bool wasConnected)
    {
        var reason = error is PostgresException { Hint: { } hint } ? $"{error.Message} {hint}" : error.InnerException is { } inner ? $"{error.Message} {inner.Message}" : error.Message;
        return IsPassing(error) || (wasConnected && error is not PostgresException)
            ? new RetriableException($"{Where} cannot be read: {reason}", error)
            : new ConnectException($"{Where} refuses: {reason}", error);
    }

    /// <summary>The slot of a connection that broke stays in use until the server notices: 55006.</summary>
    private static bool IsPassing(Exception error) => error switch
    {
        PostgresException refused => refused.IsTransient || refused.SqlState is PostgresErrorCodes.ObjectInUse or PostgresErrorCodes.AdminShutdown or PostgresErrorCodes.CrashShutdown or PostgresErrorCodes.CannotConnectNow,
        NpgsqlException broken => broken.IsTransient || broken.InnerException is IOException or SocketException or TimeoutException,
        _ => error is IOException or SocketException or TimeoutException,
    };
}
