namespace Milena.Bench;

/// <summary>
/// Measures end-to-end latency. Sends timestamped records at a fixed rate while a consumer reads them, and records the
/// time from each record's scheduled send time until it is consumed.
/// </summary>
/// <remarks>Both ends are in this process, so that one clock measures both.</remarks>
internal sealed class EndToEnd(BenchOptions options, Workload workload, string topic, double rate)
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly LatencyHistogram _latency = new(Clock);
    private long _measuredFrom = long.MaxValue;
    private long _expectedRecords = long.MaxValue;
    private long _readDeadline = long.MaxValue;

    /// <exception cref="BenchException">Records were not taken, or did not arrive.</exception>
    public async Task<RunResult> RunAsync(Limit warmUp, Limit limit, CancellationToken stop)
    {
        using var reader = new TopicReader(options, workload, topic);
        reader.Assign();
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var read = RunOnDedicatedThread(() => Read(reader, reading.Token));
        var sent = RunOnDedicatedThread(() => Send(warmUp, limit, stop));
        // Wait for both tasks without throwing: the read task must stop using the consumer before it is disposed, and
        // the sender's exception must be the one that is reported.
        await sent.ContinueWith(_ => { }, TaskScheduler.Default);
        if (!sent.IsCompletedSuccessfully)
        {
            await reading.CancelAsync();
        }

        await read.ContinueWith(_ => { }, TaskScheduler.Default);
        var (start, result) = await sent;
        var elapsed = Clock.GetElapsedTime(start, await read);
        return new RunResult("latency", workload, rate, result.Records, elapsed, _latency.Summary(), result.SendLag);
    }

    private static Task<T> RunOnDedicatedThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private (long Start, Sent Sent) Send(Limit warmUp, Limit limit, CancellationToken stop)
    {
        using var producer = new LoadProducer(options, workload, topic, rate);
        producer.Send(warmUp, stamped: true, stop);
        var start = Clock.GetTimestamp();
        Volatile.Write(ref _measuredFrom, start);
        var sent = producer.Send(limit, stamped: true, stop);
        Volatile.Write(
            ref _readDeadline, Clock.GetTimestamp() + (long)(options.Timeout.TotalSeconds * Clock.TimestampFrequency));
        Volatile.Write(ref _expectedRecords, sent.Records);
        return (start, sent);
    }

    /// <returns>The timestamp at which the last record arrived.</returns>
    private long Read(TopicReader reader, CancellationToken stop)
    {
        long last = 0;
        while (_latency.Count < Volatile.Read(ref _expectedRecords))
        {
            stop.ThrowIfCancellationRequested();
            var value = reader.Poll();
            var now = Clock.GetTimestamp();
            if (value is null)
            {
                if (now > Volatile.Read(ref _readDeadline))
                {
                    throw CreateMissingRecordsError();
                }

                continue;
            }
            var due = Payloads.ReadStamp(value);
            if (due < Volatile.Read(ref _measuredFrom))
            {
                continue;
            }

            _latency.Record(due, now);
            last = now;
        }
        return last;
    }

    private BenchException CreateMissingRecordsError()
    {
        var message = $"Of {Volatile.Read(ref _expectedRecords)} records only {_latency.Count} arrived within {options.Timeout.TotalSeconds:0.#} s.";
        return new BenchException(message, BenchException.Failed);
    }
}
