using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Client.Tests;

public sealed class UnreachableClusterTests
{
    [Theory]
    [InlineData("the cable is out")]
    [InlineData("no response yet")]
    public async Task The_reason_for_waiting_is_logged_once(string reason)
    {
        var logs = new CapturedLogs();
        var options = new ClientOptions
        {
            Logs = logs,
            CallTimeout = Wait.Timeout,
            RetryBackoffMax = TimeSpan.FromMilliseconds(100),
        };
        var rejecting = new NoWay();
        await using var client = MilenaClient.Connect(
            reason == "no response yet" ? new Silence() : rejecting, "away:9092", options);
        var start = options.Time.GetTimestamp();
        _ = client.Producer.CountPartitionsAsync("orders");
        await logs.Messages.WhenCountAsync(1);
        // The message is due after one second. Allow for a timer that fires slightly early.
        Assert.InRange(options.Time.GetElapsedTime(start), TimeSpan.FromMilliseconds(900), TimeSpan.MaxValue);

        _ = client.Producer.CountPartitionsAsync("bills");
        if (reason == "the cable is out")
        {
            await rejecting.Attempts.WhenCountAsync(rejecting.Attempts.Count + 3);
        }

        Assert.Equal(
            $"No broker responds at away:9092: {reason}. The client goes on trying", Assert.Single(logs.Messages));
    }

    [Fact]
    public async Task BeginTransaction_retries_until_the_call_timeout()
    {
        var options = new ClientOptions { CallTimeout = TimeSpan.FromMilliseconds(500) };
        await using var client = MilenaClient.Connect(new NoWay(), "away:9092", options);
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "patient" });
        var start = options.Time.GetTimestamp();
        var error = await Assert.ThrowsAsync<ClientException>(async () => await producer.BeginTransactionAsync());
        Assert.InRange(options.Time.GetElapsedTime(start), options.CallTimeout, TimeSpan.MaxValue);
        Assert.Equal("No broker responds at away:9092: the cable is out", error.Message);
    }

    [Fact]
    public async Task Closing_a_lane_does_not_wait_for_its_pending_connection()
    {
        await using var cluster =
            new ClusterLink(new Silence(), [new BrokerView(-1, "gone", 9092)], new ClientOptions());
        var lane = cluster.OpenLane();
        var connecting = cluster.ConnectAsync(-1, ConnectionUse.Group, CancellationToken.None, lane);
        await cluster.CloseLaneAsync(lane).InTime();
        Assert.False(connecting.IsCompleted);
    }

    [Fact]
    public async Task An_identity_provider_timeout_is_reported_as_an_IOException()
    {
        var login = new SaslOptions
        {
            Mechanism = "OAUTHBEARER",
            Token = _ => throw new TaskCanceledException("no answer in time"),
        };
        await Assert.ThrowsAsync<IOException>(
            () => SaslClient.LogInAsync(
                login,
                (_, _) => Task.FromResult<IResponseMessage>(new SaslHandshakeResponse()),
                CancellationToken.None));
    }

    /// <summary>A transport whose connection attempts hang.</summary>
    private sealed class Silence : ITransport
    {
        public bool RespondsInOrder => true;

        public async Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
        {
            await Task.Delay(Timeout.Infinite, cancellation);
            throw new IOException("It cannot come to this.");
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    /// <summary>A transport whose connection attempts fail immediately.</summary>
    private sealed class NoWay : ITransport
    {
        public Recorded<string> Attempts { get; } = [];

        public bool RespondsInOrder => true;

        public Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
        {
            Attempts.Add(host);
            return Task.FromException<IBrokerConnection>(new IOException("the cable is out"));
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
