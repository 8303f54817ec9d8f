using System.Net.Sockets;
using System.Security.Authentication;
using Milena.Platform;

namespace Milena.Connectors.MySql;

/// <summary>
/// Opens connections, and configures each session so that values are formatted the same way on every server.
/// </summary>
internal sealed class Server(ConfigValues config)
{
    /// <summary>
    /// The server's write timeout is raised to a day, because a paused connector does not read. The idle timeout is
    /// raised to a year.
    /// </summary>
    private const string SessionSetupSql = "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '', autocommit = 1, sql_select_limit = 18446744073709551615, "
        + "net_write_timeout = 86400, wait_timeout = 31536000";

    private readonly string _host = config.GetString(ChangeConfig.Host);
    private readonly int _port = config.GetInt(ChangeConfig.Port);
    private readonly TimeSpan _timeout = config.GetMs(MySqlConfig.ConnectTimeout);
    private readonly Login _login =
        new(config.GetString(ChangeConfig.User), config.Find(ChangeConfig.Secret) ?? "", new Encryption(config));

    public static bool IsServerError(Exception error) =>
        error is ServerException or IOException or SocketException or TimeoutException or AuthenticationException
            or InvalidDataException;

    public async Task<Session> OpenAsync(CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(_timeout);
        var socket = SocketOptions.CreateWithoutDelay();
        try
        {
            // A snapshot query may send nothing for a long time, so only TCP keep-alive can detect a dead server.
            socket.TryEnableKeepAlive();
            socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 60);
            socket.TrySetOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 10);
            await socket.ConnectAsync(_host, _port, timeout.Token);
            var session = new Session(new Packets(new NetworkStream(socket, ownsSocket: true)));
            await _login.RunAsync(session.Packets, timeout.Token);
            session.Packets.EnableReadBuffer();
            await session.QueryAsync(SessionSetupSql, timeout.Token);
            return session;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            socket.Dispose();
            throw new TimeoutException($"No login within {MySqlConfig.ConnectTimeout}.");
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public ConnectException Explain(Exception error) => error switch
    {
        ServerException { IsTransient: false } =>
            new ConnectException($"{_host}:{_port} refuses: {error.Message}", error),
        AuthenticationException => new ConnectException($"TLS with {_host}:{_port} fails: {error.Message}", error),
        InvalidDataException =>
            new ConnectException($"{_host}:{_port} sends what cannot be read: {error.Message}", error),
        _ => new RetriableException($"{_host}:{_port} cannot be read: {error.Message}", error),
    };
}
