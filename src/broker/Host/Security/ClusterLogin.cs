using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Network;
using Milena.Platform;
using Milena.Security.Authentication;

namespace Milena.Host;

/// <summary>Makes both ends of a connection to the Akka or quorum port prove that they are nodes.</summary>
/// <remarks>
/// The nodes exchange a <see cref="NodeGreeting"/>, begin TLS if they have it, and show certificates or a password.
/// With <c>milena.cluster-tls</c> there is no greeting. Thread-safe.
/// </remarks>
/// <param name="tls">Null for connections in clear text.</param>
/// <param name="passwords">Null if the certificates are the proof.</param>
internal sealed class ClusterLogin(
    NodeConfiguration configuration, ClusterTls? tls, ClusterPasswords? passwords, TimeProvider time, ILogger log)
{
    private const string OpenPeerAdvice = $"If that is a node with open ports, such as one of 0.5.0, set "
        + $"{NodeKeys.ClusterLogin}=optional here until all nodes log in";

    private readonly NodeGreeting _greeting = new(HasTls: tls is not null, HasPassword: passwords is not null);
    private readonly NodeSessions _sessions = new(time, log);

    public ClusterTls? Tls => tls;

    /// <summary>Why the ports take no other node; null if they do.</summary>
    private string? ClosedReason { get; init; }

    private bool IsOptional => configuration.IsClusterLoginOptional;

    /// <returns>Null where the ports between nodes need no login.</returns>
    /// <exception cref="StartupException">The node has peers, and no credentials that it can use.</exception>
    public static ClusterLogin? Of(NodeConfiguration configuration, TimeProvider time, ILogger log)
    {
        if (!configuration.HasClusterLogin)
        {
            return null;
        }

        try
        {
            return ReadCredentials(configuration, time, log);
        }
        catch (FormatException e) when (configuration.ClusterTls)
        {
            throw new StartupException(
                $"{NodeKeys.ClusterTls} is true, and the nodes cannot talk to each other: {e.Message}");
        }
        catch (FormatException e) when (configuration.HasSeeds || configuration.IsClusterLoginOptional)
        {
            throw new StartupException($"This node is secured, and cannot prove itself to other nodes. {e.Message}");
        }
        catch (FormatException e)
        {
            // A sole node needs no credentials. With a password that no peer knows, its ports stay closed.
            return new ClusterLogin(configuration, tls: null, ClusterPasswords.CreateRandom(time), time, log)
            {
                ClosedReason = $"this node is secured, and has no credentials for other nodes. {e.Message}",
            };
        }
    }

    /// <summary>Serves as the quorum's <see cref="Metadata.Quorum.StreamFactory"/>.</summary>
    public async ValueTask<Stream> SecureQuorumAsync(
        Stream plain, bool isServer, string host, CancellationToken cancellation)
    {
        var socket = (NetworkStream)plain;
        if (isServer)
        {
            return await AcceptAsync(socket, "a peer of the quorum", ClusterPort.Quorum, cancellation);
        }

        return await ConnectAsync(socket, host, ClusterPort.Quorum, cancellation);
    }

    /// <returns>The stream to use from now on, which owns its connection.</returns>
    /// <exception cref="IOException">A side has not proved itself. The log says why.</exception>
    public async Task<Stream> ConnectAsync(
        NetworkStream plain, string host, ClusterPort port, CancellationToken cancellation)
    {
        var address = plain.Socket.RemoteEndPoint!;
        try
        {
            return await LogInAsync(plain, host, port, cancellation);
        }
        catch (IOException) when (IsOptional)
        {
            // The peer may not know the login, and has closed the connection.
            await plain.DisposeAsync();
        }

        var socket = SocketOptions.CreateWithoutDelay();
        try
        {
            await socket.ConnectAsync(address, cancellation);
            socket.TryEnableKeepAlive();
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception)
        {
            socket.Dispose();
            throw;
        }
    }

    /// <param name="peer">The peer's name in the log.</param>
    /// <inheritdoc cref="ConnectAsync"/>
    public async Task<Stream> AcceptAsync(
        NetworkStream plain, string peer, ClusterPort port, CancellationToken cancellation)
    {
        if (!configuration.ClusterTls)
        {
            var opening = await NodeGreeting.PeekAsync(plain, cancellation);
            if (opening == Opening.None)
            {
                throw new EndOfStreamException("A probe has only checked whether this process lives.");
            }

            if (opening == Opening.WithoutLogin && IsOptional)
            {
                return plain;
            }

            await AcceptGreetingAsync(plain, peer, cancellation);
        }

        Stream stream = tls is null ? plain : await tls.AcceptAsync(plain, peer, port, cancellation);
        var channel = NameChannel((stream as SslStream)?.LocalCertificate);
        var credential = await ProveAsync(passwords?.VerifyAsync(stream, channel, cancellation), stream, peer);
        _sessions.Watch(plain.Socket, peer, credential);
        return stream;
    }

    /// <exception cref="FormatException">There are none that can be used. The message has the remedy.</exception>
    private static ClusterLogin ReadCredentials(NodeConfiguration configuration, TimeProvider time, ILogger log)
    {
        var listener = NodeListener.OfBrokers(configuration);
        if (configuration.ClusterTls)
        {
            var mutual = ClusterTls.CreateMutual(configuration, listener, time, log);
            return new ClusterLogin(configuration, mutual, passwords: null, time, log);
        }

        listener = NodeListener.FindProtectedController(configuration.Kafka) ?? listener;
        if (ClusterPasswords.Find(configuration, listener, time) is { } found)
        {
            var encryption = listener.HasTls ? ClusterTls.CreateOneWay(listener, time, log) : null;
            return new ClusterLogin(configuration, encryption, found, time, log);
        }

        var remedy = "Add this line on all nodes, with one password of your own: "
            + $"{NodeListener.OwnLoginSetting}={new NodePassword("node", "PASSWORD").ToJaasConfig()}";
        if (!listener.HasTls)
        {
            throw new FormatException(
                $"Its listener for other nodes has neither a password nor a certificate. {remedy}");
        }

        try
        {
            var mutual = ClusterTls.CreateMutual(configuration, listener, time, log);
            return new ClusterLogin(configuration, mutual, passwords: null, time, log);
        }
        catch (FormatException e)
        {
            throw new FormatException(
                $"Its listener {listener.Name} has no password, and its certificate is no login: {e.Message} {remedy}",
                e);
        }
    }

    private static string NameChannel(X509Certificate? ofServer) =>
        ofServer?.GetCertHashString(HashAlgorithmName.SHA256) ?? "";

    private async Task<Stream> LogInAsync(
        NetworkStream plain, string host, ClusterPort port, CancellationToken cancellation)
    {
        if (!configuration.ClusterTls)
        {
            await SendGreetingAsync(plain, host, cancellation);
        }

        Stream stream = tls is null ? plain : await tls.ConnectAsync(plain, host, port, cancellation);
        var channel = NameChannel((stream as SslStream)?.RemoteCertificate);
        var credential = await ProveAsync(passwords?.LogInAsync(stream, channel, cancellation), stream, host);
        _sessions.Watch(plain.Socket, host, credential);
        return stream;
    }

    private async Task SendGreetingAsync(Stream plain, string host, CancellationToken cancellation)
    {
        await _greeting.WriteAsync(plain, cancellation);
        var ofPeer = await NodeGreeting.ReadAsync(plain, cancellation);
        if (ofPeer is null && IsOptional)
        {
            throw new IOException($"{host} takes no login.");
        }

        RequireSameProof(ofPeer, host);
    }

    private async Task AcceptGreetingAsync(Stream plain, string peer, CancellationToken cancellation)
    {
        var ofPeer = await NodeGreeting.ReadAsync(plain, cancellation);
        if (ofPeer is not null)
        {
            await _greeting.WriteAsync(plain, cancellation);
        }

        RequireSameProof(ofPeer, peer);
    }

    private void RequireSameProof(NodeGreeting? ofPeer, string peer)
    {
        if (ofPeer is null)
        {
            throw ReportFailure(peer, $"it does not log in as a node. {OpenPeerAdvice}");
        }

        if (ofPeer != _greeting)
        {
            throw ReportFailure(
                peer, $"it uses {ofPeer}, and this node {_greeting}. Give all nodes the same kind of login");
        }
    }

    /// <param name="passwordExchange">Null if the peer's certificate is the proof.</param>
    /// <param name="stream">Disposed if the exchange fails.</param>
    private async Task<SessionCredential> ProveAsync(
        Task<SessionCredential>? passwordExchange, Stream stream, string peer)
    {
        if (passwordExchange is null)
        {
            return CertificateCredential.Of((X509Certificate2)((SslStream)stream).RemoteCertificate!);
        }

        try
        {
            return await passwordExchange;
        }
        catch (Exception e)
        {
            await stream.DisposeAsync();
            if (e is IOException)
            {
                throw ReportFailure(peer, e.Message);
            }

            throw;
        }
    }

    private IOException ReportFailure(string peer, string reason)
    {
        NodeLog.ClusterLoginFailed(log, peer, ClosedReason ?? reason);
        return new IOException($"the login with {peer} has failed: {ClosedReason ?? reason}");
    }
}

/// <summary>The two ports between nodes.</summary>
internal enum ClusterPort
{
    Akka,
    Quorum,
}
