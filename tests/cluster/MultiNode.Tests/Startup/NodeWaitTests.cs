using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Host;
using Milena.Host.Commands;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup;

public sealed class NodeWaitTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly NodeWait _wait = new();

    [Fact]
    public void A_wait_is_logged_after_five_seconds_and_then_once_a_minute()
    {
        using var logs = new CapturedLogs();
        for (var second = 0; second < 100; second++)
        {
            _wait.Report("Why", logs, _time);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(["This node has waited for 5 s. Why", "This node has waited for 65 s. Why"], logs.Messages);
    }

    [Fact]
    public async Task The_readiness_of_a_starting_node_says_what_it_waits_for()
    {
        await using var endpoints =
            await HealthEndpoints.StartAsync(new HostPort("127.0.0.1", 0), NullLoggerFactory.Instance);
        endpoints.Wait = _wait;
        _wait.Report("Why", NullLogger.Instance, _time);

        using var client = new HttpClient();
        using var response = await client.GetAsync(new Uri(endpoints.Address, "health/ready"));

        Assert.Equal("""{"status":"DOWN","reasons":["It starts","Why"]}""", await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData(SocketError.TryAgain, 1, true)]
    [InlineData(SocketError.HostNotFound, 1, true)]
    [InlineData(SocketError.AddressNotAvailable, 1, true)]
    [InlineData(SocketError.AddressNotAvailable, 2, false)]
    [InlineData(SocketError.AddressAlreadyInUse, 1, false)]
    public async Task A_start_is_repeated_for_a_while_if_the_network_is_not_up(
        SocketError error, int failures, bool starts)
    {
        var attempts = 0;
        var starting = new AddressWait(_wait, NullLogger.Instance, _time).RetryAsync(Start, CancellationToken.None);

        _time.Advance(AddressWait.Timeout);

        var failure = await Record.ExceptionAsync(() => starting.InTime());
        Assert.Equal(starts ? null : typeof(StartupException), failure?.GetType());

        Task<int> Start()
        {
            attempts++;
            return attempts > failures
                ? Task.FromResult(attempts)
                : throw new StartupException("It cannot listen.", new SocketException((int)error));
        }
    }
}
