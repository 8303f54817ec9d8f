using Milena.Connect.Api;
using Milena.Connectors.Tests.Mqtt;
using Milena.Support;

namespace Milena.Connectors.Tests.Outages;

/// <summary>
/// Sends good and bad records to a sink before, during and after an outage. Retries and restarts the task like a worker
/// that tolerates errors.
/// </summary>
internal sealed class OutageScenario(SinkTarget target)
{
    private readonly List<long> _rejected = [];
    private RunningSink? _sink;
    private (string Name, string Value)[]? _settings;
    private List<SinkRecord> _pending = [];

    public static IEnumerable<(Outage Outage, int Seed)> Cases =>
        Enum.GetValues<Outage>()
            .SelectMany(outage => TestProfile.Seeds(1, 4).Select(seed => (outage, (seed * 10) + (int)outage)));

    /// <summary>Checks that the server has each good record once, and that exactly the bad ones are rejected.</summary>
    public static async Task RunAsync(SinkTarget target, Outage outage, int seed)
    {
        var random = new Random(seed);
        var count = TestProfile.IsNightly ? random.Next(30, 900) : 30;
        var third = count / 3;

        // Each third has a bad record, and ends with a good one.
        HashSet<int> bad = [.. Enumerable.Range(0, 9).Select(index => (index % 3 * third) + random.Next(1, third - 1))];
        List<SinkRecord> records = [.. Enumerable.Range(0, count).Select(id => target.Record(id, bad.Contains(id)))];
        var scenario = new OutageScenario(target);
        try
        {
            await scenario.PutAsync(records[..third]);
            Assert.DoesNotContain(scenario._sink!.Rejected, rejected => !bad.Contains((int)rejected.Offset));
            await scenario.PutDuringAsync(outage, records[third..(2 * third)]);
            await scenario.PutAsync(records[(2 * third)..]);
        }
        finally
        {
            await scenario.StopAsync();
        }

        // A sink that buffers gets all records since the last commit again, and so rejects them again.
        var rejected = target.Connector.CreateTask() is BatchSinkTask
            ? scenario._rejected
            : scenario._rejected.Distinct();
        Assert.Equal(bad.Order(), rejected.Select(offset => (int)offset).Order());
        Assert.Equal(Enumerable.Range(0, count).Except(bad), (await target.ReadIdsAsync(count - 1)).Order());
    }

    private async Task PutDuringAsync(Outage outage, List<SinkRecord> records)
    {
        var active = await target.BeginAsync(outage);
        try
        {
            await UseSettingsAsync(active.Settings);
            _pending = records;
            Assert.NotNull(await TryPutAsync());
            if (outage != Outage.Slow)
            {
                Assert.NotNull(await TryPutAsync());
            }
        }
        finally
        {
            await active.EndAsync();
        }

        await UseSettingsAsync(null);
    }

    private async Task PutAsync(List<SinkRecord> records)
    {
        _pending.AddRange(records);

        // The first try may still use a connection that the outage has broken.
        if (await TryPutAsync() is not null)
        {
            Assert.Null(await TryPutAsync());
        }
    }

    /// <returns>The error, or null if the sink accepted the records.</returns>
    private async Task<ConnectException?> TryPutAsync()
    {
        _sink ??= await RunningSink.StartUncheckedAsync(
            target.Connector, [.. (_settings ?? []).Concat(target.Settings).DistinctBy(setting => setting.Name)]);
        try
        {
            await _sink.PutAsync([.. _pending]).InTime();
            await _sink.FlushAsync().InTime();
            _pending = [];
            return null;
        }
        catch (ConnectException e)
        {
            if (e is not RetriableException)
            {
                await StopAsync();
            }

            return e;
        }
    }

    private async Task UseSettingsAsync((string Name, string Value)[]? settings)
    {
        if (settings != _settings)
        {
            await StopAsync();
            _settings = settings;
        }
    }

    /// <summary>Ends the task. The next one begins at the first record that is not done.</summary>
    private async Task StopAsync()
    {
        if (_sink is { } sink)
        {
            _pending = [.. _pending.SkipWhile(sink.IsDone)];
            _rejected.AddRange(sink.Rejected.Select(rejected => rejected.Offset));
            _sink = null;
            await sink.DisposeAsync();
        }
    }
}
