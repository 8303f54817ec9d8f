using System.Text;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

public class SaslLoginTests : SocketTest
{
    private const short MetadataVersion = 12;

    private static readonly MetadataRequest AnyRequest = new() { Topics = [] };

    private readonly CapturedLogs _logs = new();

    [Fact]
    public async Task A_login_sets_the_principal_of_the_connection()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();
        client.Send(ApiKey.ApiVersions, 3, 1, BrokerVersions.Request());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        Assert.Equal(ErrorCode.None, (await LogInAsync(client, 2, "alice", "secret")).ErrorCode);
        client.Send(ApiKey.Metadata, MetadataVersion, 4, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        Assert.Equal(Principal.User("alice"), server.Dispatcher[4].Context.Connection.Principal);
        server.Dispatcher.Respond(4, new MetadataResponse());
        Assert.Equal(4, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task A_request_before_the_login_closes_the_connection()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await client.AssertClosedAsync("a request without a login");
        Assert.Equal(0, server.Dispatcher.Count);
        await _logs.WhenLoggedAsync("asks for Metadata without having authenticated");
    }

    [Fact]
    public async Task A_failed_login_is_delayed_and_does_not_reveal_whether_the_user_exists()
    {
        await using var server = await StartAsync();
        var responses = new List<string?>();
        foreach (var user in new[] { "alice", "nobody" })
        {
            using var client = server.Connect();
            var begun = server.Time.GetUtcNow();
            var login = LogInAsync(client, 1, user, "wrong");
            await server.AdvanceTimeUntilAsync(login, TimeSpan.FromMilliseconds(2));
            Assert.True(server.Time.GetUtcNow() - begun >= TimeSpan.FromMilliseconds(100));
            Assert.Equal(ErrorCode.SaslAuthenticationFailed, (await login).ErrorCode);
            responses.Add((await login).ErrorMessage);
            await client.AssertClosedAsync("a failed login");
            await _logs.WhenLoggedAsync($"unknown user '{user}'");
        }

        Assert.Single(responses.Distinct());
    }

    [Fact]
    public async Task A_client_that_never_logs_in_is_closed_by_the_login_timeout()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();
        client.Send(ApiKey.ApiVersions, 0, 9, new ApiVersionsRequest());
        Assert.Equal(9, await client.ReadCorrelationIdAsync());
        await server.AdvanceTimeUntilAsync(client.AssertClosedAsync("no login"), TimeSpan.FromSeconds(32));

        // The idle timeout would close the connection too, but with another reason.
        await _logs.WhenLoggedAsync("or not authenticated, within");
    }

    [Fact]
    public async Task The_connection_closes_after_the_first_wrong_password()
    {
        var passwords = new CountedPasswords();
        var login = new LoginSettings([new OfferedMechanism(new PlainMechanism(passwords), default)])
        {
            FailureDelay = TimeSpan.Zero,
        };
        await using var server = await StartServerAsync(new NetworkSettings { Login = login }, logs: _logs);
        using var client = server.Connect();
        byte[] attempt =
        [
            .. RawClient.Frame(ApiKey.SaslHandshake, 1, 1, new SaslHandshakeRequest { Mechanism = "PLAIN" }),
            .. RawClient.Frame(
                ApiKey.SaslAuthenticate,
                2,
                2,
                new SaslAuthenticateRequest { AuthBytes = EncodePlainToken("alice", "guess") }),
        ];
        client.Send([.. attempt, .. attempt, .. attempt]);
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
        await client.AssertClosedAsync("a failed login");
        await server.WaitForConnectionCountAsync(0);
        Assert.Equal(1, passwords.Count);
    }

    [Fact]
    public async Task A_session_ends_unless_the_client_logs_in_again()
    {
        await using var server = await StartAsync(session: TimeSpan.FromSeconds(60));
        using var client = server.Connect();
        Assert.Equal(60_000, (await LogInAsync(client, 1, "alice", "secret")).SessionLifetimeMs);
        server.Time.Advance(TimeSpan.FromSeconds(50));
        Assert.Equal(60_000, (await LogInAsync(client, 3, "alice", "secret")).SessionLifetimeMs);
        server.Time.Advance(TimeSpan.FromSeconds(50));
        client.Send(ApiKey.Metadata, MetadataVersion, 5, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(5, new MetadataResponse());
        Assert.Equal(5, await client.ReadCorrelationIdAsync());
        server.Time.Advance(TimeSpan.FromSeconds(10));
        client.Send(ApiKey.Metadata, MetadataVersion, 6, AnyRequest);
        await client.AssertClosedAsync("a request after the session's end");
        await _logs.WhenLoggedAsync("its session has expired");
    }

    [Fact]
    public async Task A_silent_connection_ends_with_its_password_or_token_and_others_stay()
    {
        var passwords = new ChangeablePassword { Current = "old" };
        await using var server = await StartServerAsync(
            time => new NetworkSettings
            {
                Login = new([new(new PlainMechanism(passwords), default), new(new TokenMechanism(time), default)]),
                MaxIdle = Timeout.InfiniteTimeSpan,
            },
            _logs);
        using var withOld = server.Connect();
        using var withNew = server.Connect();
        using var withToken = server.Connect();
        await LogInAsync(withOld, 1, "alice", "old");
        await AuthenticateAsync(withToken, 1, TokenMechanism.MechanismName, message: []);

        passwords.Current = "new";
        await LogInAsync(withNew, 1, "alice", "new");
        server.Time.Advance(TimeSpan.FromSeconds(1));
        server.Time.Advance(TimeSpan.FromSeconds(2));
        await withOld.AssertClosedAsync("a changed password");
        await _logs.WhenLoggedAsync("is no longer valid");
        await AssertOpenAsync(withToken);

        server.Time.Advance(TokenMechanism.Lifetime);
        server.Time.Advance(TimeSpan.FromSeconds(2));
        await withToken.AssertClosedAsync("an expired token");
        await AssertOpenAsync(withNew);

        static async Task AssertOpenAsync(RawClient client)
        {
            client.Send(ApiKey.ApiVersions, 3, 9, BrokerVersions.Request());
            Assert.Equal(9, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task After_handshake_version_0_SASL_tokens_are_sent_without_request_headers()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();
        client.Send(ApiKey.SaslHandshake, 0, 1, new SaslHandshakeRequest { Mechanism = "PLAIN" });
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        var message = EncodePlainToken("alice", "secret");
        client.Send([.. RawClient.Size(message.Length), .. message]);
        Assert.Empty(await client.ReadFrameAsync());
        client.Send(ApiKey.ApiVersions, 3, 2, BrokerVersions.Request());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task Requests_before_the_login_are_limited_to_512_KiB()
    {
        await using var server = await StartAsync();
        using var client = server.Connect();

        // Declare the maximum size, but send only the API key (SaslAuthenticate) and the version.
        client.Send([.. RawClient.Size(512 * 1024), .. new byte[] { 0, 36, 0, 2 }]);
        using var other = server.Connect();
        other.Send(RawClient.Size((512 * 1024) + 1));
        await other.AssertClosedAsync("more than a login needs");
        await server.WhenBudgetAsync(budget => budget.Held > 0);
        Assert.InRange(server.Budget.Held, 1, 8 * 1024);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Corrupt_requests_before_the_login_affect_only_their_own_connection()
    {
        const int Connections = 300;
        await using var server = await StartAsync(delay: TimeSpan.Zero);
        var random = new Random(20);
        byte[][] seeds =
        [
            RawClient.Frame(ApiKey.ApiVersions, 3, 1, BrokerVersions.Request()),
            RawClient.Frame(ApiKey.SaslHandshake, 1, 2, new SaslHandshakeRequest { Mechanism = "PLAIN" }),
            RawClient.Frame(ApiKey.SaslHandshake, 0, 2, new SaslHandshakeRequest { Mechanism = "PLAIN" }),
            RawClient.Frame(
                ApiKey.SaslAuthenticate,
                2,
                3,
                new SaslAuthenticateRequest { AuthBytes = EncodePlainToken("alice", "wrong") }),
        ];
        for (var i = 0; i < Connections; i++)
        {
            using var client = server.Connect();
            var sent = Enumerable.Range(0, 4).SelectMany(_ => seeds[random.Next(seeds.Length)]).ToArray();
            for (var damage = random.Next(4); damage > 0; damage--)
            {
                sent[random.Next(sent.Length)] = (byte)random.Next(256);
            }

            client.Send(sent);
        }

        // Connections are accepted in order, so once this one is served, all earlier ones have been accepted.
        using (var last = server.Connect())
        {
            Assert.Equal(ErrorCode.None, (await LogInAsync(last, 1, "alice", "secret")).ErrorCode);
        }

        await server.WaitForConnectionCountAsync(0);
        await server.WhenBudgetAsync(budget => budget.Held == 0);
        Assert.Equal(0, server.Dispatcher.Count);
        Assert.DoesNotContain(
            _logs.Messages,
            line => line.EndsWith("failed", StringComparison.Ordinal)
                || line.EndsWith("failed; its connection is closed", StringComparison.Ordinal));
    }

    private static byte[] EncodePlainToken(string user, string password) =>
        Encoding.UTF8.GetBytes($"\0{user}\0{password}");

    private static Task<SaslAuthenticateResponse> LogInAsync(RawClient client, int id, string user, string password) =>
        AuthenticateAsync(client, id, "PLAIN", EncodePlainToken(user, password));

    private static async Task<SaslAuthenticateResponse> AuthenticateAsync(
        RawClient client, int id, string mechanism, byte[] message)
    {
        client.Send(ApiKey.SaslHandshake, 1, id, new SaslHandshakeRequest { Mechanism = mechanism });
        Assert.Equal(id, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.SaslAuthenticate, 2, id + 1, new SaslAuthenticateRequest { AuthBytes = message });
        return Frames.Decode<SaslAuthenticateResponse>(
            ApiKey.SaslAuthenticate, 2, id + 1, await client.ReadFrameAsync());
    }

    /// <summary>Rejects every password, and counts the attempts.</summary>
    private sealed class CountedPasswords : IPasswords
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public ValueTask<SessionCredential?> VerifyAsync(
            string user, string password, CancellationToken cancellation = default)
        {
            Interlocked.Increment(ref _count);
            return default;
        }
    }

    private sealed class ChangeablePassword : IPasswords
    {
        public required string Current { get; set; }

        public ValueTask<SessionCredential?> VerifyAsync(
            string user, string password, CancellationToken cancellation = default) =>
            new(password == Current ? new SessionCredential(() => password == Current) : null);
    }

    /// <summary>Accepts every client as alice, for a limited time.</summary>
    private sealed class TokenMechanism(TimeProvider time) : IMechanism, IExchange
    {
        public const string MechanismName = "TOKEN";

        public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

        public string Name => MechanismName;

        public IExchange Begin(ClientOrigin origin) => this;

        public ValueTask<ExchangeStep> NextAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation) =>
            new(new ExchangeStep.Accepted(Principal.User("alice"), ValidUntil: time.GetUtcNow() + Lifetime));
    }

    private async Task<Server> StartAsync(TimeSpan session = default, TimeSpan? delay = null)
    {
        var plain = new PlainMechanism(new ConfiguredPasswords([new("alice", "secret")]));
        var login = new LoginSettings([new OfferedMechanism(plain, session)])
        {
            FailureDelay = delay ?? TimeSpan.FromMilliseconds(100),
        };
        return await StartServerAsync(new NetworkSettings { Login = login }, logs: _logs);
    }
}
