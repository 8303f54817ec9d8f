using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Milena.Client;

namespace Milena.Benchmarks;

/// <summary>The start of each value: the key's number, and how many records with that key came before.</summary>
internal readonly record struct SoakStamp(int Key, long Sequence);

/// <summary>The idempotent producers of <see cref="Soak"/>. Each has its own connections and keys.</summary>
internal sealed class SoakProducers(string address) : IAsyncDisposable
{
    public const int Keys = ProducerCount * KeysPerProducer;

    private const int ProducerCount = 100;
    private const int KeysPerProducer = 64;
    private const int ValueBytes = 1000;

    /// <summary>The size of a round: the records that one producer sends and flushes together.</summary>
    private const int SteadyRound = 20, UnthrottledRound = 250;

    private readonly MilenaClient[] _clients =
        [.. Enumerable.Range(0, ProducerCount).Select(_ => MilenaClient.Connect(address))];
    private readonly byte[][] _keys =
        [.. Enumerable.Range(0, Keys).Select(key => Encoding.UTF8.GetBytes($"key-{key}"))];
    private readonly long[] _sent = new long[ProducerCount];

    public long Sent => _sent.Sum();

    /// <summary>
    /// The producers take turns without waiting for responses, so a broker pause shows in the latency of every round
    /// sent during the pause.
    /// </summary>
    /// <returns>For each round, the milliseconds until its last acknowledgement.</returns>
    public async Task<double[]> SendSteadilyAsync(int rate, TimeSpan length)
    {
        var rounds = new List<Task<double>>();
        var interval = TimeSpan.FromSeconds((double)SteadyRound / rate);
        var time = Stopwatch.StartNew();
        for (var due = TimeSpan.Zero; due < length; due += interval)
        {
            var wait = due - time.Elapsed;
            if (wait > TimeSpan.Zero)
            {
                await Task.Delay(wait);
            }

            rounds.Add(SendRoundAsync(rounds.Count % ProducerCount, SteadyRound));
        }

        return await Task.WhenAll(rounds);
    }

    /// <summary>All producers send at once. Each begins a round when its last one is acknowledged.</summary>
    /// <inheritdoc cref="SendSteadilyAsync" path="/returns"/>
    public async Task<double[]> SendUnthrottledAsync(int records)
    {
        var latencies = new double[records / UnthrottledRound];
        await Task.WhenAll(Enumerable.Range(0, ProducerCount).Select(async producer =>
        {
            for (var round = producer; round < latencies.Length; round += ProducerCount)
            {
                latencies[round] = await SendRoundAsync(producer, UnthrottledRound);
            }
        }));
        return latencies;
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));

    private async Task<double> SendRoundAsync(int producer, int records)
    {
        var began = Stopwatch.GetTimestamp();
        var sends = new Task[records];
        for (var i = 0; i < records; i++)
        {
            var number = _sent[producer]++;
            var stamp =
                new SoakStamp((producer * KeysPerProducer) + (int)(number % KeysPerProducer), number / KeysPerProducer);
            var value = new byte[ValueBytes];
            MemoryMarshal.Write(value, stamp);
            sends[i] = _clients[producer].Producer.SendAsync(Soak.Topic, _keys[stamp.Key], value).AsTask();
        }

        // Without the flush, the latency would mostly be the producer's linger.
        await _clients[producer].Producer.FlushAsync();
        await Task.WhenAll(sends);
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }
}
