using System.Text;

namespace Milena.Streams.Tests.Tasks;

/// <summary>Tests restoring versioned tables from their changelogs.</summary>
public sealed class VersionedRestoreTests
{
    private const long Hour = 3_600_000;

    /// <remarks>
    /// After a late record of its key, the latest value is written once more, and compaction leaves only that.
    /// </remarks>
    [Fact]
    public void The_latest_value_is_restored_even_if_older_than_the_history_retention()
    {
        var versions = new Versions(historyMs: Hour);
        versions.Put("other"u8, "new"u8.ToArray(), 12 * Hour, isRestored: true);
        versions.Put("key"u8, "late"u8.ToArray(), 9 * Hour, isRestored: true);
        versions.Put("key"u8, "latest"u8.ToArray(), 8 * Hour, isRestored: true);
        Assert.Equal("latest", Encoding.UTF8.GetString(versions.Find("key"u8, 12 * Hour)!));
        Assert.Equal(PutResult.Refused, versions.Put("key"u8, "late"u8.ToArray(), 9 * Hour));
    }

    /// <remarks>The latest value is written again at the next commit, and Kafka Streams never does so.</remarks>
    [Fact]
    public void An_uncommitted_late_record_does_not_replace_the_latest_value_on_restore()
    {
        var builder = new StreamsBuilder();
        builder.Table<string, string>(
            "in", store: new Materialized<string, string> { Name = "prices", History = TimeSpan.FromHours(1) });
        var topology = builder.Build();
        using var first = new TestTask(topology, heldBytes: 1 << 20);
        first.Task.Open();
        first.Add("in", "key", "latest", 8 * Hour);
        first.Add("in", "other", "new", 12 * Hour);
        first.Add("in", "key", "late", 7 * Hour);
        first.Run();

        using var second = new TestTask(topology, heldBytes: 1 << 20);
        var store = (VersionedStore<string, string>)second.Task.Stores["prices"];
        first.Logged.ForEach(entry => store.Restore(entry.Key, entry.Value, entry.TimestampMs));
        Assert.Equal("latest", store.Get("key").Value);
    }
}
