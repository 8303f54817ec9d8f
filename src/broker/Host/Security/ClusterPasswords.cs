using System.Buffers.Binary;
using System.Collections.Concurrent;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Model;
using Milena.Protocol;
using Milena.Security.Authentication;
using Milena.Security.Rules;
using Milena.Wire;

namespace Milena.Host;

/// <summary>Lets two nodes prove to each other by SCRAM that they know a node's password.</summary>
/// <remarks>
/// The passwords come from the settings, because these connections carry the metadata that has the cluster's users.
/// A message is a big-endian u16 length and that many bytes. An empty one rejects the password. Thread-safe.
/// </remarks>
/// <param name="others">The passwords of nodes that have other users, by user.</param>
internal sealed class ClusterPasswords(BrokerPasswords own, IReadOnlyDictionary<string, string> others)
{
    private const ScramHash Hash = ScramHash.Sha512;

    /// <summary>While the password changes, a node tries its current, next and previous one.</summary>
    private const int MaxAttempts = 3;

    private readonly ConcurrentDictionary<string, ScramCredential> _credentialsByPassword = new();

    /// <returns>Null if the settings give the node no user and password.</returns>
    public static ClusterPasswords? Find(NodeConfiguration configuration, NodeListener listener, TimeProvider time)
    {
        var kafka = configuration.Kafka;
        if (listener.FindLoginSetting() is not { } setting
            || NodePassword.Parse(kafka.FindSet(setting)) is not { } login)
        {
            return null;
        }

        // The same setting lists the clients. As at the listeners, only super users count as brokers.
        var superUsers = AccessPolicy.SuperUsersIn(kafka.GetString(AccessPolicy.SuperUsersSetting));
        var others = LoginMechanisms.ParseJaasUsers(kafka.FindSet(setting))
            .Where(user => user.Value.Length > 0 && superUsers.Contains($"User:{user.Key}"))
            .ToDictionary();
        var own = new BrokerPasswords(login, configuration.FindFileOf(setting), setting, time);
        return new ClusterPasswords(own, others);
    }

    /// <summary>Creates a password that no other process knows.</summary>
    public static ClusterPasswords CreateRandom(TimeProvider time)
    {
        var login = new NodePassword(SecuredCluster.NodeUser, SecuredCluster.GeneratePassword());
        var own = new BrokerPasswords(login, file: null, NodeListener.OwnLoginSetting, time);
        return new ClusterPasswords(own, new Dictionary<string, string>());
    }

    /// <param name="channel">
    /// The hash of the server's certificate; empty without TLS. It precedes the user's name, which SCRAM signs, so a
    /// holder of another trusted certificate cannot relay the login.
    /// </param>
    /// <returns>The password that both sides know.</returns>
    /// <exception cref="IOException">The peer rejects the passwords, or cannot prove that it knows one.</exception>
    public async Task<SessionCredential> LogInAsync(Stream stream, string channel, CancellationToken cancellation)
    {
        var login = own.Current;
        LoginRefusedException? refusal = null;

        // The peer may be at another step of a change of the password, so each is tried.
        foreach (var password in login.Accepted)
        {
            var options =
                new SaslOptions { Mechanism = Hash.MechanismName(), User = channel + login.User, Password = password };
            try
            {
                await SaslClient.LogInAsync(
                    options, (_, request) => SendAsync(stream, request, cancellation), cancellation);
                return WatchPassword(password);
            }
            catch (LoginRefusedException e)
            {
                refusal = e;
            }
        }

        throw new IOException(
            $"it does not take the user '{login.User}' with this node's password for a node. "
                + $"Give all nodes the same user and password in {NodeListener.OwnLoginSetting}",
            refusal);
    }

    /// <param name="channel">As in <see cref="LogInAsync"/>.</param>
    /// <returns>The password that both sides know.</returns>
    /// <exception cref="IOException">The peer does not know a node's password.</exception>
    public async Task<SessionCredential> VerifyAsync(Stream stream, string channel, CancellationToken cancellation)
    {
        const string Rejection = "it does not know the user and password of a node";
        var credentials = new ChannelCredentials(this, channel);
        var mechanism = new ScramMechanism(new ScramUsers(Hash, credentials));
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            try
            {
                if (await RunExchangeAsync(mechanism.Begin(origin: default), stream, cancellation))
                {
                    return WatchPassword(credentials.LastPassword!);
                }
            }
            catch (EndOfStreamException e) when (attempt > 0)
            {
                throw new IOException(Rejection, e);
            }
        }

        throw new IOException(Rejection);
    }

    /// <returns>Whether the peer is accepted.</returns>
    private static async Task<bool> RunExchangeAsync(IExchange exchange, Stream stream, CancellationToken cancellation)
    {
        var step = await exchange.NextAsync(await ReadMessageAsync(stream, cancellation), cancellation);
        while (step is ExchangeStep.Challenge challenge)
        {
            await WriteMessageAsync(stream, challenge.Bytes, cancellation);
            step = await exchange.NextAsync(await ReadMessageAsync(stream, cancellation), cancellation);
        }

        var accepted = step as ExchangeStep.Accepted;
        await WriteMessageAsync(stream, accepted?.Bytes ?? default, cancellation);
        return accepted is not null;
    }

    /// <summary>Carries a request of <see cref="SaslClient"/>. The fixed mechanism needs no handshake.</summary>
    private static async Task<IResponseMessage> SendAsync(
        Stream stream, IRequestMessage request, CancellationToken cancellation)
    {
        if (request is not SaslAuthenticateRequest authenticate)
        {
            return new SaslHandshakeResponse();
        }

        await WriteMessageAsync(stream, authenticate.AuthBytes, cancellation);
        var response = await ReadMessageAsync(stream, cancellation);
        return new SaslAuthenticateResponse
        {
            AuthBytes = response,
            ErrorCode = response.Length > 0 ? ErrorCode.None : ErrorCode.SaslAuthenticationFailed,
        };
    }

    private static async Task<byte[]> ReadMessageAsync(Stream stream, CancellationToken cancellation)
    {
        var length = new byte[sizeof(ushort)];
        await stream.ReadExactlyAsync(length, cancellation);
        var message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
        await stream.ReadExactlyAsync(message, cancellation);
        return message;
    }

    private static async Task WriteMessageAsync(
        Stream stream, ReadOnlyMemory<byte> message, CancellationToken cancellation)
    {
        if (message.Length > ushort.MaxValue)
        {
            throw new IOException("its login is too long");
        }

        var frame = new byte[sizeof(ushort) + message.Length];
        BinaryPrimitives.WriteUInt16BigEndian(frame, (ushort)message.Length);
        message.CopyTo(frame.AsMemory(sizeof(ushort)));
        await stream.WriteAsync(frame, cancellation);
    }

    private SessionCredential WatchPassword(string password) =>
        new(() => own.Current.Accepted.Contains(password) || others.Values.Contains(password));

    private string? FindPassword(string user)
    {
        var login = own.Current;
        return user == login.User ? login.Password : others.GetValueOrDefault(user);
    }

    private ScramCredential DeriveOwnCredential() => DeriveCredential(own.Current.Password);

    private ScramCredential DeriveCredential(string password) =>
        _credentialsByPassword.GetOrAdd(password, key => ScramCredential.Of(Hash, key));

    /// <summary>The nodes' users, under the names that they have on one connection.</summary>
    private sealed class ChannelCredentials(ClusterPasswords passwords, string channel) : IScramCredentials
    {
        public ScramCredential? First => passwords.DeriveOwnCredential();

        /// <summary>The password of the user that was asked for last.</summary>
        public string? LastPassword { get; private set; }

        public ScramCredential? Find(string user)
        {
            var isOfChannel = user.StartsWith(channel, StringComparison.Ordinal);
            LastPassword = isOfChannel ? passwords.FindPassword(user[channel.Length..]) : null;
            return LastPassword is null ? null : passwords.DeriveCredential(LastPassword);
        }
    }
}
