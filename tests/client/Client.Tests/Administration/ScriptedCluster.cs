using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client.Tests.Administration;

/// <summary>A fake transport with brokers 1 and 2, whose responses come from a test's script.</summary>
internal sealed class ScriptedCluster : ITransport
{
    /// <summary>Every request passed to the script, with the id of the target broker.</summary>
    public List<(int Broker, IRequestMessage Request)> Requests { get; } = [];

    public int Controller { get; set; } = 1;

    /// <summary>How far the client's clock advances for each scripted request.</summary>
    public TimeSpan ResponseTime { get; init; }

    /// <summary>
    /// Maps a broker id and a request to the response, or throws to simulate a connection failure. Metadata requests
    /// without topics bypass the script.
    /// </summary>
    public required Func<int, IRequestMessage, IResponseMessage> Script { get; init; }

    /// <summary>Selects requests that never get a response. As on a TCP connection, they block later ones.</summary>
    public Func<IRequestMessage, bool> ShouldHang { get; init; } = _ => false;

    public bool RespondsInOrder => true;

    private SteppedClock Time { get; } = new();

    public AdminClient Connect() => new(new ClusterLink(
        this, [new BrokerView(-1, "scripted", 1)],
        new ClientOptions
        {
            RetryBackoff = TimeSpan.FromMilliseconds(1),
            CallTimeout = TimeSpan.FromSeconds(30),
            Time = Time,
        }));

    public Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        Task.FromResult<IBrokerConnection>(new Connection(this, port));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private IResponseMessage Respond(int broker, IRequestMessage request)
    {
        if (request is MetadataRequest { Topics.Count: 0 })
        {
            return new MetadataResponse
            {
                ControllerId = Controller,
                Brokers =
                [
                    new() { NodeId = 1, Host = "scripted", Port = 1 },
                    new() { NodeId = 2, Host = "scripted", Port = 2 },
                ]
            };
        }

        lock (Requests)
        {
            Requests.Add((broker, request));
            Time.Advance(ResponseTime);
            return Script(broker, request);
        }
    }

    private sealed class Connection(ScriptedCluster cluster, int broker) : IBrokerConnection
    {
        private bool _isBlocked;

        public bool IsClosed => false;

        public short VersionOf(ApiKey key) => ApiCatalog.Find((short)key)!.MaxVersion;

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            _isBlocked |= cluster.ShouldHang(request);
            if (_isBlocked)
            {
                await new TaskCompletionSource().Task.WaitAsync(cancellation);
            }

            await Task.Yield();
            return new Answer<T>((T)cluster.Respond(broker, request));
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
