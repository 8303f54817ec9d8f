using Milena.Client;

namespace Milena.Cli.Bench;

/// <summary>Sends records from a thread of its own, and notes how long each took until it was acknowledged.</summary>
internal sealed class ProduceRun(Producer producer, string topic, byte[][] values, Latencies latencies)
{
    /// <summary>
    /// Enough records in flight to fill the batches of a fast cluster. With more, the run would measure this program's
    /// own queue.
    /// </summary>
    private const int MaxInFlight = 20_000;

    private readonly SemaphoreSlim _inFlightSlots = new(MaxInFlight);
    private volatile Exception? _failure;

    /// <param name="rate">Records a second; null for as many as possible.</param>
    /// <exception cref="ClientException">A record was refused.</exception>
    public async Task RunAsync(long records, double? rate, CancellationToken stop)
    {
        await Task.Factory.StartNew(
            () => SendRecords(records, rate, stop),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default)
            .ConfigureAwait(false);

        // Taking all slots waits for the records that are still in flight.
        for (var i = 0; i < MaxInFlight; i++)
        {
            await _inFlightSlots.WaitAsync(stop).ConfigureAwait(false);
        }

        if (_failure is { } failure)
        {
            throw failure is ClientException ? failure : new OperationCanceledException(failure.Message, failure);
        }
    }

    private void SendRecords(long records, double? rate, CancellationToken stop)
    {
        var pacer = new Pacer(TimeProvider.System, rate, PreciseSleep.For);
        for (long i = 0; i < records && _failure is null; i++)
        {
            _inFlightSlots.Wait(stop);
            _ = SendAndMeasureAsync(values[i % values.Length], pacer.Next(), stop);
        }
    }

    private async Task SendAndMeasureAsync(byte[] value, long due, CancellationToken stop)
    {
        try
        {
            await producer.SendAsync(topic, null, value, cancellation: stop).ConfigureAwait(false);
            latencies.Add(due);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException)
        {
            // The first failure ends the run.
            _failure ??= e;
        }
        finally
        {
            _inFlightSlots.Release();
        }
    }
}
