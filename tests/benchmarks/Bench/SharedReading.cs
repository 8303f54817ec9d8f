using Milena.Client;

namespace Milena.Bench;

/// <summary>
/// Measures how fast a share group reads and accepts a whole topic. Uses Milena.Client, because Confluent.Kafka has no
/// share consumer.
/// </summary>
internal sealed class SharedReading(BenchOptions options, Workload workload, string topic)
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(20);

    /// <param name="written">How many records the topic has.</param>
    /// <exception cref="BenchException">Records did not arrive.</exception>
    public async Task<RunResult> RunAsync(long written, CancellationToken stop)
    {
        await using var client = MilenaClient.Connect(options.Bootstrap);
        if (options.WarmUp > TimeSpan.Zero)
        {
            await WithGroupAsync(
                client, $"{topic}-warm-up", members => ReadAsync(members, written, options.WarmUp, stop), stop);
        }

        var (records, elapsed) = await WithGroupAsync(
            client, topic, members => ReadAsync(members, written, TimeSpan.MaxValue, stop), stop);
        return new RunResult("share", workload, Rate: null, records, elapsed, Latency: null, SendLag: null);
    }

    /// <summary>
    /// Creates a share group, runs <paramref name="use"/> once all members have partitions, and always deletes the
    /// group.
    /// </summary>
    private async Task<T> WithGroupAsync<T>(
        MilenaClient client,
        string group,
        Func<IReadOnlyList<ShareConsumer<byte[], byte[]>>, Task<T>> use,
        CancellationToken stop)
    {
        const string reset = "share.auto.offset.reset";
        await client.Admin.AlterConfigAsync(ConfigResource.Group(group), reset, "earliest", stop);
        var members = Enumerable.Range(0, options.Members)
            .Select(_ => client.CreateShareConsumer<byte[], byte[]>([topic], group))
            .ToList();
        try
        {
            var joining = Clock.GetTimestamp();
            while (members.Exists(member => member.Assignment.Count == 0))
            {
                if (Clock.GetElapsedTime(joining) > JoinTimeout)
                {
                    throw new BenchException(
                        $"Not every member of the share group was given partitions within {JoinTimeout.TotalSeconds:0} s.",
                        BenchException.Failed);
                }

                await Task.Delay(CheckInterval, stop);
            }

            return await use(members);
        }
        finally
        {
            foreach (var member in members)
            {
                await member.DisposeAsync();
            }

            try
            {
                await client.Admin.DeleteGroupAsync(group, CancellationToken.None);
                await client.Admin.AlterConfigsAsync(
                    ConfigResource.Group(group), [ConfigChange.Reset(reset)], CancellationToken.None);
            }
            catch (ClientException error)
            {
                // Only printed: an exception would hide why the run failed.
                await Console.Error.WriteLineAsync(
                    $"bench: The share group {group} is left behind: {Broker.OneLine(error.Message)}");
            }
        }
    }

    /// <returns>Records that were accepted, and the time until the broker knew of the last one.</returns>
    private async Task<(long Records, TimeSpan Elapsed)> ReadAsync(
        IReadOnlyList<ShareConsumer<byte[], byte[]>> members, long written, TimeSpan limit, CancellationToken stop)
    {
        long records = 0;
        using var stopReading = CancellationTokenSource.CreateLinkedTokenSource(stop);
        stopReading.CancelAfter(options.Timeout);
        var start = Clock.GetTimestamp();
        await Task.WhenAll(members.Select(member => Task.Run(() => ReadAsync(member), stop)));
        var elapsed = Clock.GetElapsedTime(start);
        if (records < written && elapsed < limit)
        {
            throw new BenchException(
                $"Of {written} records the share group was given only {records}, and none within {options.Timeout.TotalSeconds:0.#} s more.",
                BenchException.Failed);
        }

        return (records, elapsed);

        async Task ReadAsync(ShareConsumer<byte[], byte[]> member)
        {
            try
            {
                while (true)
                {
                    var batch = await member.NextBatchAsync(stopReading.Token);
                    stopReading.CancelAfter(options.Timeout);
                    if (Interlocked.Add(ref records, batch.Count) >= written || Clock.GetElapsedTime(start) >= limit)
                    {
                        await stopReading.CancelAsync();
                    }
                }
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                await member.CommitAsync(stop);
            }
        }
    }
}
