using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Streams.Disk;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Tests reuse of an instance's on-disk state, and the cases in which it must be discarded.</summary>
public sealed class LocalStateTests(BrokerFixture milena) : IClassFixture<BrokerFixture>, IDisposable
{
    private const int Keys = 2000;

    private readonly CancellationToken _deadline = Wait.Token();
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-state-").FullName;
    private readonly DateTimeOffset _time = DateTimeOffset.UtcNow;

    /// <summary>Records processed minus records sent. The value is negative while input is pending.</summary>
    private int _processed;

    /// <summary>The store contents and restore statistics of one run of an instance.</summary>
    /// <param name="Start">The changelog offset at which the restore of the table started.</param>
    /// <param name="Fetched">The number of changelog offsets restored, summed over all stores.</param>
    private sealed record Found(
        Dictionary<string, string> Table, Dictionary<string, long> Counts, long Start, long Fetched);

    private MilenaClient Client => milena.Broker.Client;

    private StreamsOptions WithLocalState => new() { StateDirectory = _folder };

    private string Changelog => $"{_id}-table-changelog";

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_start_after_an_orderly_stop_fetches_nothing(bool onDisk, bool exactlyOnce)
    {
        var options = onDisk
            ? new StreamsOptions { Disk = new RocksDisk(_folder), StateMemoryBytes = 50_000 }
            : WithLocalState;
        options = options with { ExactlyOnce = exactlyOnce };
        var keys = Enumerable.Range(0, Keys).Select(i => $"key-{i}").ToList();
        await RunAsync(options, [.. keys.Select(key => (key, "first"))]);
        await RunAsync(options, [.. keys.Select(key => (key, key == "key-7" ? null : "second"))]);

        var found = await RunAsync(options);
        // The markers of the last transaction may come after the stop.
        Assert.InRange(found.Fetched, 0, exactlyOnce ? 2 : 0);
        Assert.Equal(keys.Where(key => key != "key-7").ToDictionary(key => key, _ => "second"), found.Table);
        Assert.Equal(keys.ToDictionary(key => key, _ => 2L), found.Counts);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Changes_made_by_another_instance_are_restored_from_the_changelog(bool tombstonesStay)
    {
        await RunAsync(WithLocalState, ("tea", "green"), ("milk", "cold"));
        await RunAsync(new StreamsOptions(), ("tea", "black"), ("milk", null));
        if (!tombstonesStay)
        {
            await Client.Admin.AlterConfigAsync(ConfigResource.Topic(Changelog), "delete.retention.ms", "1");
            await milena.Broker.WhenAsync(
                async () => (await Client.Admin.DescribeConfigsAsync(
                    ConfigResource.Topic(Changelog)))["delete.retention.ms"].Value
                    == "1");
        }

        // If tombstones may have been removed, the local state is discarded and the restore starts at offset 0.
        var found = await RunAsync(WithLocalState);
        Assert.Equal(tombstonesStay ? 2 : 0, found.Start);
        Assert.Equal(new Dictionary<string, string> { ["tea"] = "black" }, found.Table);
    }

    [Fact]
    public async Task Local_state_is_discarded_if_the_changelog_was_recreated()
    {
        await RunAsync(WithLocalState, ("tea", "green"));
        await Client.Admin.DeleteTopicAsync(Changelog);
        await Client.Admin.CreateTopicAsync(Changelog, 1);
        // A reset of the offsets accepts the loss of the state.
        await Client.Admin.AlterGroupOffsetsAsync(_id, new Dictionary<TopicPartition, long> { [new(_id, 0)] = 1 });
        await RunAsync(new StreamsOptions(), ("milk", "cold"), ("water", "still"));
        Assert.Equal(["milk", "water"], (await RunAsync(WithLocalState)).Table.Keys.Order());
    }

    [Fact]
    public async Task Local_state_is_discarded_if_the_changelog_has_forked()
    {
        await RunAsync(WithLocalState, ("tea", "green"));
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(Changelog), "milena.forks", "1700000000:1");
        Assert.Equal(0, (await RunAsync(WithLocalState)).Start);
        Assert.Equal(1, (await RunAsync(WithLocalState)).Start);
    }

    [Fact]
    public async Task Local_state_is_discarded_after_an_interrupted_restore()
    {
        var options = new StreamsOptions { Disk = new RocksDisk(_folder), StateMemoryBytes = 50_000 };
        var keys = Enumerable.Range(0, Keys).Select(i => $"key-{i}").ToList();
        await RunAsync(options, [.. keys.Select(key => (key, "first"))]);
        await RunAsync(new StreamsOptions(), [.. keys.Select(key => (key, key == "key-7" ? null : "second"))]);
        static void FailHalfWay(RestoreProgress progress)
        {
            if (progress is { Store: "table", Share: > 0.5 })
            {
                throw new FormatException("It fails half way.");
            }
        }

        await using (var failing = Build(() => { }).Start(Client, _id, options with { OnRestoring = FailHalfWay }))
        {
            var error = await Assert.ThrowsAnyAsync<Exception>(() => failing.Completion.WaitAsync(_deadline));
            Assert.Contains("It fails half way.", error.ToString(), StringComparison.Ordinal);
        }

        var found = await RunAsync(options);
        Assert.Equal(0, found.Start);
        Assert.Equal(keys.Where(key => key != "key-7").ToDictionary(key => key, _ => "second"), found.Table);
    }

    [Fact]
    public async Task Damaged_state_is_fetched_again()
    {
        await RunAsync(WithLocalState, ("tea", "green"));
        foreach (var file in Directory.GetFiles(_folder, "entries", SearchOption.AllDirectories))
        {
            var bytes = await File.ReadAllBytesAsync(file);
            bytes[^1] ^= 1;
            await File.WriteAllBytesAsync(file, bytes);
        }

        var found = await RunAsync(WithLocalState);
        Assert.Equal(("green", 1), (found.Table["tea"], found.Counts["tea"]));
        Assert.Equal(2, found.Fetched);
    }

    [Fact]
    public async Task Changes_of_a_transaction_that_has_failed_are_not_kept()
    {
        var options = WithLocalState with { ExactlyOnce = true };
        await RunAsync(options, ("tea", "green"));
        await Client.SendAsync(_id, "tea", "black", timestamp: _time);
        await using (var failing = Build(() => throw new FormatException("It fails behind the stores."))
            .Start(Client, _id, options))
        {
            await Assert.ThrowsAsync<StreamsException>(() => failing.Completion.WaitAsync(_deadline));
        }

        // The failed record is still pending, so the next run must wait for it.
        _processed--;
        Assert.Equal(2, (await RunAsync(options)).Counts["tea"]);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private StreamsBuilder Build(Action processed)
    {
        var builder = new StreamsBuilder();
        var records = builder.Stream<string, string>(_id);
        records.ToTable("table");
        records.GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(TimeSpan.FromHours(1), TimeSpan.Zero), EmitStrategy.OnWindowClose)
            .Count("counts");
        records.ForEach((_, _) => processed());
        return builder;
    }

    /// <summary>Starts an instance, has it process records, and stops it.</summary>
    private async Task<Found> RunAsync(StreamsOptions options, params (string Key, string? Value)[] records)
    {
        await Client.Admin.CreateTopicsAsync([new NewTopic(_id, 1)]);
        foreach (var (key, value) in records)
        {
            await Client.Producer.PostAsync(
                _id, key, value, Serdes.For<string>(), Serdes.For<string>(), timestamp: _time);
        }

        await Client.Producer.FlushAsync(_deadline);
        _processed -= records.Length;
        var restored = new ConcurrentDictionary<string, RestoreProgress>();
        using var progressed = new SemaphoreSlim(0);
        void Processed()
        {
            Interlocked.Increment(ref _processed);
            progressed.Release();
        }

        await using var app = Build(Processed)
            .Start(Client, _id, options with { OnRestoring = progress => restored[progress.Store] = progress });
        await app.WhenRunningAsync(_deadline);
        while (Volatile.Read(ref _processed) < 0)
        {
            await progressed.WaitAsync(_deadline);
        }

        return new Found(
            app.KeyValueStore<string, string>("table").All().ToDictionary(),
            app.WindowStore<string, long>("counts")
                .FetchAll(_time.AddDays(-1), _time)
                .ToDictionary(pair => pair.Key.Key, pair => pair.Value),
            restored["table"].Start,
            restored.Values.Sum(progress => progress.End - progress.Start));
    }
}
