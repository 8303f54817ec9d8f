using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Milena.Http;
using Milena.Platform;
using Milena.Security.Authentication;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Handles one connection's TLS, startup, authentication and termination. <see cref="Conversation"/> serves its
/// queries.
/// </summary>
internal sealed class Connection(PostgresListener listener, Socket socket, int id)
{
    // Request codes that a client sends in place of the protocol version in its first message.
    private const int CancelRequest = 80877102;
    private const int TlsRequest = 80877103;
    private const int GssRequest = 80877104;
    private const int MajorVersion = 3;
    private const int MaxStartupBytes = 10_000;

    private static readonly TimeSpan LoginTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The time limit for sending a fatal error before the connection closes.</summary>
    private static readonly TimeSpan FatalErrorTimeout = TimeSpan.FromSeconds(1);

    private readonly int _secret = BitConverter.ToInt32(RandomNumberGenerator.GetBytes(4));
    private Stream _stream = Stream.Null;
    private Output? _output;
    private volatile Conversation? _conversation;
    private volatile bool _hasExpired;

    private static FatalException CredentialsExpiredError =>
        new(States.InvalidAuthorization, "terminating connection because its credentials are no longer accepted");

    public void Cancel(int secret)
    {
        if (secret == _secret)
        {
            _conversation?.Cancel();
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        try
        {
            socket.TryDisableDelay();
            // A client that vanishes would otherwise keep its cursors and push queries for ever.
            socket.TryEnableKeepAlive();
            _stream = new NetworkStream(socket);
            await ServeAsync(closing);
        }
        catch (Exception e) when (e is FatalException or SqlException or ApiException or OperationCanceledException)
        {
            await SendFatalErrorAsync(ToFatalError(e, stopping.IsCancellationRequested));
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException)
        {
            PostgresListener.Note(listener.Log, id, e.Message);
        }
        finally
        {
            await _stream.DisposeAsync();
            socket.Dispose();
        }
    }

    /// <summary>
    /// Describes an IP endpoint. An IPv6 zone ID (the part after %) is removed, because <c>inet</c> does not support
    /// it.
    /// </summary>
    private static EndpointInfo? DescribeEndpoint(EndPoint? endpoint) =>
        endpoint is IPEndPoint ipEndpoint
            ? new EndpointInfo(HttpAccess.HostOf(ipEndpoint.Address).Split('%')[0], ipEndpoint.Port)
            : null;

    private FatalException ToFatalError(Exception error, bool isStopping) => error switch
    {
        FatalException fatal => fatal,
        SqlException sqlError => new FatalException(States.Of(sqlError)!, error.Message),
        ApiException => new FatalException(States.CannotConnectNow, "the database system is starting up"),
        _ when _hasExpired => CredentialsExpiredError,
        _ when isStopping => new FatalException(States.Shutdown, "the node is stopping"),
        _ => new FatalException(States.Shutdown, "the connection is closed"),
    };

    private async Task ServeAsync(CancellationTokenSource closing)
    {
        var host = HttpAccess.HostOf((socket.RemoteEndPoint as IPEndPoint)?.Address);
        var token = closing.Token;
        closing.CancelAfter(LoginTimeout);
        if (await NegotiateStartupAsync(host, token) is not { } startup)
        {
            return;
        }

        if (startup.GetValueOrDefault("user") is not { Length: > 0 } user)
        {
            throw new FatalException(
                States.InvalidAuthorization, "the connection names no user; give one, as with psql -U");
        }

        var certificate = (_stream as SslStream)?.RemoteCertificate as X509Certificate2;
        HttpCaller? login = null;
        if (listener.Logins is { } logins)
        {
            login = await Login.AuthenticateAsync(logins, user, certificate, host, _stream, _output!, token);
        }

        closing.CancelAfter(Timeout.InfiniteTimeSpan);
        var node = await listener.NodeAsync(token);
        var caller = login is null
            ? null
            : login with { Audit = listener.Security.Audit, Request = ("SQL.postgres", null) };
        var rights = new UserPermissions(caller);
        await using var session = new ClientSession(
            node, rights, id, login?.Principal.Name ?? user, startup, node.Options.Memory)
        {
            ClientEndpoint = DescribeEndpoint(socket.RemoteEndPoint),
            ServerEndpoint = DescribeEndpoint(socket.LocalEndPoint),
        };

        // AuthenticationOk, and the BackendKeyData with which the client can cancel a statement.
        _output!.Begin('R').Int32(0).End();
        _output.Begin('K').Int32(id).Int32(_secret).End();

        var pipe = new Pipe(new PipeOptions(useSynchronizationContext: false));
        _conversation = new Conversation(
            session, listener.GetOrCreateSampler(node), pipe.Reader.AsStream(), _output, CheckLogin, listener.Log);
        Task[] backgroundTasks = [ReceiveAsync(pipe.Writer, closing), WatchLoginAsync(login, closing)];
        try
        {
            await _conversation.RunAsync(token);
        }
        finally
        {
            await closing.CancelAsync();
            await Task.WhenAll(backgroundTasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await pipe.Reader.CompleteAsync();
        }

        void CheckLogin()
        {
            if (login is { Credential.IsValid: false })
            {
                throw CredentialsExpiredError;
            }
        }
    }

    /// <summary>Handles any encryption requests, then reads the startup message.</summary>
    /// <remarks>
    /// The stream is read without buffering, so that plaintext sent before the TLS handshake cannot be mistaken for
    /// encrypted data.
    /// </remarks>
    /// <returns>The startup parameters, or null if the client sent a CancelRequest.</returns>
    private async Task<Dictionary<string, string>?> NegotiateStartupAsync(string host, CancellationToken cancellation)
    {
        var encryptionRequests = new HashSet<int>();
        while (true)
        {
            _output = new Output(_stream, cancellation);
            var message = await Message.ReadAsync(_stream, MaxStartupBytes, cancellation, hasType: false);
            var code = message.ReadInt32();
            if (code == CancelRequest)
            {
                // Accept a CancelRequest without TLS: most clients send it unencrypted even if their session uses TLS.
                var processId = message.ReadInt32();
                var secret = message.ReadInt32();
                listener.Cancel(processId, secret);
                return null;
            }

            if (code is not (TlsRequest or GssRequest) || encryptionRequests.Contains(code))
            {
                return ReadStartupParameters(message, code);
            }

            encryptionRequests.Add(code);
            var tls = code == TlsRequest ? listener.Security.Tls : null;

            // 'S' accepts the encryption request, and 'N' declines it.
            var response = tls is null ? 'N' : 'S';
            await _stream.WriteAsync(new[] { (byte)response }, cancellation);
            if (tls is not null)
            {
                var tlsStream = new SslStream(_stream);
                _stream = tlsStream;
                _output = null;
                await tlsStream.AuthenticateAsServerAsync(tls(host), cancellation);
            }
        }
    }

    private Dictionary<string, string> ReadStartupParameters(Message startup, int version)
    {
        var major = version >>> 16;
        var minor = version & 0xFFFF;
        if (major != MajorVersion)
        {
            throw new FatalException(
                SqlError.FeatureNotSupported, $"unsupported frontend protocol {major}.{minor}: server supports 3.0");
        }

        if (listener.Security.Tls is not null && _stream is not SslStream)
        {
            throw new FatalException(
                States.InvalidAuthorization,
                "this server takes only connections with TLS",
                "Connect with sslmode=verify-full.");
        }

        if (listener.IsFull)
        {
            throw new FatalException(States.TooManyConnections,
                "this node has as many connections as it allows; close one, or connect to another node");
        }

        var parameters = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        while (startup.ReadString() is { Length: > 0 } name)
        {
            parameters[name] = startup.ReadString();
        }

        var extensions = parameters.Keys.Where(name => name.StartsWith("_pq_.", StringComparison.Ordinal)).ToList();
        if (minor > 0 || extensions.Count > 0)
        {
            // NegotiateProtocolVersion: the client continues with 3.0, and without its extensions.
            _output!.Begin('v').Int32(MajorVersion << 16).Int32(extensions.Count);
            extensions.ForEach(name => _output.Text(name));
            _output.End();
        }

        return parameters.Where(parameter => !extensions.Contains(parameter.Key))
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Copies from the socket in the background, so that a disconnect is noticed and cancels the running statement.
    /// </summary>
    private async Task ReceiveAsync(PipeWriter writer, CancellationTokenSource closing)
    {
        try
        {
            await _stream.CopyToAsync(writer, closing.Token);
        }
        finally
        {
            await closing.CancelAsync();
            await writer.CompleteAsync();
        }
    }

    /// <summary>
    /// Closes the connection when its login is no longer accepted, even in the middle of a statement.
    /// </summary>
    private async Task WatchLoginAsync(HttpCaller? login, CancellationTokenSource closing)
    {
        if (login is null)
        {
            return;
        }

        try
        {
            do
            {
                await Task.Delay(SessionCredential.CheckInterval, closing.Token);
            }
            while (login.Credential.IsValid);
            _hasExpired = true;
        }
        finally
        {
            await closing.CancelAsync();
        }
    }

    private async Task SendFatalErrorAsync(FatalException reason)
    {
        if (_output is not { IsIntact: true })
        {
            return;
        }

        using var timeout = new CancellationTokenSource(FatalErrorTimeout);
        var finalOutput = new Output(_stream, timeout.Token);
        finalOutput.Report("FATAL", reason.State, reason.Message, reason.Hint);
        // The client may be gone already.
        await finalOutput.FlushAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
