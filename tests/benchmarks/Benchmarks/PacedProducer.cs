using System.Diagnostics;
using Milena.Client;

namespace Milena.Benchmarks;

/// <summary>
/// Sends a record every 2 ms on its own connection. It does not wait for responses, so a broker pause shows in the
/// latency of every record sent during the pause.
/// </summary>
internal sealed class PacedProducer(string address, ProducerOptions options) : IAsyncDisposable
{
    public const string Topic = "paced";

    private const int IntervalMs = 2;

    private readonly MilenaClient _client = MilenaClient.Connect(address, new ClientOptions { Producer = options });
    private readonly byte[] _value = new byte[100];

    /// <returns>Milliseconds from the call to the acknowledgement.</returns>
    public async Task<double> MeasureP99Async(TimeSpan length)
    {
        var sent = await Task.Factory.StartNew(
            () => Send(length), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var latencies = await Task.WhenAll(sent);
        Array.Sort(latencies);
        return latencies[latencies.Length * 99 / 100];
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private List<Task<double>> Send(TimeSpan length)
    {
        var sent = new List<Task<double>>();
        for (var time = Stopwatch.StartNew(); time.Elapsed < length; Thread.Sleep(IntervalMs))
        {
            sent.Add(SendAsync());
        }

        return sent;
    }

    private async Task<double> SendAsync()
    {
        var began = Stopwatch.GetTimestamp();
        await _client.Producer.SendAsync(Topic, null, _value);
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }
}
