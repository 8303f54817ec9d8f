using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Network;
using Milena.Storage;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

/// <summary>A listener on a free loopback port, with a fake clock.</summary>
internal sealed class Server : IAsyncDisposable
{
    private readonly KafkaListener _listener;

    private Server(
        KafkaListener listener,
        FakeTimeProvider time,
        ConnectionQuota quota,
        ByteBudget budget,
        ParkingDispatcher dispatcher)
    {
        _listener = listener;
        Time = time;
        Quota = quota;
        Budget = budget;
        Dispatcher = dispatcher;
    }

    public FakeTimeProvider Time { get; }

    public ConnectionQuota Quota { get; }

    /// <summary>Tracks the bytes of in-flight requests across all connections.</summary>
    public ByteBudget Budget { get; }

    public ParkingDispatcher Dispatcher { get; }

    /// <param name="settings">
    /// If null, uses the defaults without an idle timeout, which advancing the fake clock would otherwise trigger.
    /// </param>
    public static Task<Server> StartAsync(
        NetworkSettings? settings = null,
        ConnectionLimits? limits = null,
        ILoggerFactory? logs = null,
        bool open = true) =>
        StartAsync(_ => settings ?? new NetworkSettings { MaxIdle = Timeout.InfiniteTimeSpan }, logs, limits, open);

    /// <param name="settingsOf">Makes the settings, with the server's clock.</param>
    public static async Task<Server> StartAsync(
        Func<TimeProvider, NetworkSettings> settingsOf,
        ILoggerFactory? logs,
        ConnectionLimits? limits = null,
        bool open = true)
    {
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddYears(50));
        var settings = settingsOf(time);
        var quota = new ConnectionQuota(time);
        quota.Change(limits ?? ConnectionLimits.None);
        var budget = new ByteBudget(settings.MaxInFlightBytes);
        var dispatcher = new ParkingDispatcher();
        var listener = await KafkaListener.BindAsync(
            "TEST", new IPEndPoint(IPAddress.Loopback, 0), dispatcher, settings, quota, budget,
            new DiskThreads("test", max: 2).RunAsync, time,
            logs ?? NullLoggerFactory.Instance);
        if (open)
        {
            listener.Open();
        }

        return new Server(listener, time, quota, budget, dispatcher);
    }

    /// <summary>Starts accepting connections on a server that was started with <c>open: false</c>.</summary>
    public void Open() => _listener.Open();

    /// <summary>The asynchronous version of <see cref="Connect"/>.</summary>
    public async Task<RawClient> ConnectAsync()
    {
        var client = new TcpClient { NoDelay = true, SendTimeout = (int)Wait.Timeout.TotalMilliseconds };
        await client.ConnectAsync(_listener.EndPoint).InTime();
        return new RawClient(client);
    }

    /// <summary>Sets up TLS as Milena's own client does.</summary>
    /// <exception cref="IOException">One side does not accept the other.</exception>
    public async Task<RawClient> ConnectAsync(TlsOptions options)
    {
        var client = new TcpClient { NoDelay = true, SendTimeout = (int)Wait.Timeout.TotalMilliseconds };
        await client.ConnectAsync(_listener.EndPoint).InTime();
        return new RawClient(
            client,
            await ClientTls.OpenAsync(
                client.GetStream(),
                "localhost",
                new CertificateStores(options, TimeProvider.System),
                CancellationToken.None)
                .InTime());
    }

    public RawClient Connect()
    {
        var client = new TcpClient { NoDelay = true, SendTimeout = (int)Wait.Timeout.TotalMilliseconds };
        client.Connect(_listener.EndPoint);
        return new RawClient(client);
    }

    /// <summary>
    /// Waits until at most <paramref name="connections"/> connections remain. The server notices a disconnect only
    /// shortly after the client has closed.
    /// </summary>
    public Task WaitForConnectionCountAsync(int connections) =>
        Wait.WhenAsync(
            Quota.NextLeave, () => Quota.Total <= connections, () => $"{Quota.Total} connections are still counted");

    /// <summary>Checks a condition whenever the <see cref="Budget"/> has changed.</summary>
    public Task WhenBudgetAsync(
        Func<ByteBudget, bool> holds, [CallerArgumentExpression(nameof(holds))] string? expected = null) =>
        Wait.WhenAsync(Budget.NextChange, () => holds(Budget), () => $"{Budget.Held} bytes are held", expected);

    /// <summary>
    /// Advances the clock repeatedly until the task completes. One step is not enough, because the server may start
    /// its timer after that step.
    /// </summary>
    public async Task AdvanceTimeUntilAsync(Task happened, TimeSpan step)
    {
        while (!happened.IsCompleted)
        {
            Time.Advance(step);
            await Task.WhenAny(happened, Task.Delay(5));
        }

        await happened;
    }

    /// <summary>
    /// Stops the server. A failed test can leave pending requests, which the server waits for on the fake clock. If
    /// the stop hangs, this method therefore advances the clock.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        var stopped = _listener.DisposeAsync().AsTask();
        if (await Task.WhenAny(stopped, Task.Delay(Wait.Timeout)) != stopped)
        {
            await AdvanceTimeUntilAsync(stopped, TimeSpan.FromSeconds(1));
        }

        await stopped;
    }
}
