using System.Text.Json;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Model;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class DroppedRecordTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [Fact]
    public async Task Drops_from_every_stage_are_counted_without_flooding_the_status_topic()
    {
        const int Broken = 1000;
        // The converter rejects "{broken" and the transform rejects 13. The sink drops 16, rejects 14 and accepts 15.
        string[] values = [.. Enumerable.Repeat("{broken", Broken), "13", "16", "14", "15"];
        await Task.WhenAll(values.Select(async value => await connect.Client.SendAsync("mixed", "1", value)));
        KeepingSink.Hooks["dropping"] = async (context, records) =>
        {
            foreach (var record in records)
            {
                if (record.Value is 16L)
                {
                    context.ReportDropped("somewhere", "16 is too large.");
                }
                else if (record.Value is 14L)
                {
                    await context.RejectAsync(record, new DataException("14 does not fit."), default);
                }
            }
        };
        await connect.CreateAsync(
            "dropping",
            ("connector.class", typeof(KeepingSink).FullName!),
            ("topics", "mixed"),
            ("errors.tolerance", "all"),
            ("transforms", "refuse"),
            ("transforms.refuse.type", "org.example.Refuse$Value"),
            ("transforms.refuse.value", "13"));
        await connect.CreateAsync(
            "dropping-source",
            ("connector.class", typeof(CountingSource).FullName!),
            ("topic", "numbers"),
            ("errors.tolerance", "all"),
            ("transforms", "extract"),
            ("transforms.extract.type", "ExtractField$Value"),
            ("transforms.extract.field", "price"));

        var sinkDrops = await WhenDroppedAsync("dropping", Broken + 3, recent: Broken + 3);
        var sourceDrops = await WhenDroppedAsync("dropping-source", 10, recent: 10);

        var last = sinkDrops.GetProperty("last");
        Assert.Equal(values.Length, sinkDrops.GetProperty("recentRead").GetInt32());
        Assert.Equal(
            ("TASK_PUT: 14 does not fit.", "mixed", Broken + 2),
            (last.GetProperty("cause").GetString(), last.GetProperty("topic").GetString(),
                last.GetProperty("offset").GetInt32()));
        Assert.Matches("sourceOffset=.*10", sourceDrops.GetProperty("last").GetProperty("position").GetString());
        var statuses = await connect.Client.Admin.ListOffsetsAsync("connect-status", OffsetSpec.Latest);
        Assert.InRange(statuses.Sum(end => end.Value.Offset ?? 0), 1, 100);
        await connect.WhenLoggedAsync(
            "dropping-0 drops records, 512 so far. The last: topic mixed, partition 0, offset 511: VALUE_CONVERTER");

        await connect.DoAsync("POST", "/connectors/dropping-source/tasks/0/restart");
        await connect.WhenStatusAsync(
            "dropping-source", status => FindDroppedRecords(status)?.GetProperty("recent").GetInt32() == 0);
    }

    [Fact]
    public async Task Records_that_are_deleted_before_a_sink_reads_them_are_counted()
    {
        await Task.WhenAll(
            Enumerable.Range(0, 100)
                .Select(async number => await connect.Client.SendAsync("expired", "1", $"{number}")));
        var partition = new TopicPartition("expired", 0);
        var offsets = new Dictionary<TopicPartition, long> { [partition] = 5 };
        (await connect.Client.Admin.AlterGroupOffsetsAsync("connect-overtaken", offsets)).ThrowIfFailed();
        await connect.Client.Admin.DeleteRecordsAsync(partition, 90);
        await connect.CreateAsync(
            "overtaken", ("connector.class", typeof(KeepingSink).FullName!), ("topics", "expired"));

        var last = (await WhenDroppedAsync("overtaken", 85, recent: 85)).GetProperty("last");
        Assert.Equal(
            ("it was deleted before it was read, and reading went on at offset 90", 5),
            (last.GetProperty("cause").GetString(), last.GetProperty("offset").GetInt32()));
    }

    [Fact]
    public async Task A_sink_that_seeks_backwards_counts_only_deleted_records_after_its_committed_offset()
    {
        await Task.WhenAll(
            Enumerable.Range(0, 100)
                .Select(async number => await connect.Client.SendAsync("filtered", "1", $"{number}")));
        var partition = new TopicPartition("filtered", 0);
        (await connect.Client.Admin.AlterGroupOffsetsAsync(
            "connect-seeking", new Dictionary<TopicPartition, long> { [partition] = 80 }))
            .ThrowIfFailed();
        await connect.Client.Admin.DeleteRecordsAsync(partition, 90);
        KeepingSink.StoredOffsets["seeking"] = 5;
        await connect.CreateAsync(
            "seeking", ("connector.class", typeof(KeepingSink).FullName!), ("topics", "filtered"));

        Assert.Equal(
            80,
            (await WhenDroppedAsync("seeking", 10, recent: 10)).GetProperty("last").GetProperty("offset").GetInt32());
    }

    [Fact]
    public async Task A_range_of_deleted_records_that_is_skipped_twice_is_counted_once()
    {
        await Task.WhenAll(
            Enumerable.Range(0, 11).Select(async number => await connect.Client.SendAsync("twice", "1", $"{number}")));
        await connect.Client.Admin.DeleteRecordsAsync(new TopicPartition("twice", 0), 10);
        var puts = 0;
        KeepingSink.StoredOffsets["twice"] = 0;
        KeepingSink.Hooks["twice"] = (context, records) =>
        {
            if (records.Count == 0)
            {
                return ValueTask.CompletedTask;
            }

            puts++;
            if (puts == 1)
            {
                context.Seek(new SinkPartition("twice", 0), 0);
            }
            else
            {
                // Report one extra drop, so that the status shows when the sink has skipped the deleted range again.
                context.ReportDropped("the end", "It came twice.");
            }

            return ValueTask.CompletedTask;
        };
        await connect.CreateAsync("twice", ("connector.class", typeof(KeepingSink).FullName!), ("topics", "twice"));

        await WhenDroppedAsync("twice", 11, recent: 11);
    }

    [Fact]
    public async Task A_range_of_deleted_records_that_grows_counts_each_record_once()
    {
        var partition = new TopicPartition("growing", 0);
        await Task.WhenAll(
            Enumerable.Range(0, 21)
                .Select(async number => await connect.Client.SendAsync("growing", "1", $"{number}")));
        await connect.Client.Admin.DeleteRecordsAsync(partition, 10);
        var hasSought = false;
        KeepingSink.Hooks["growing"] = async (context, records) =>
        {
            if (records.Count > 0 && !hasSought)
            {
                hasSought = true;
                await connect.Client.Admin.DeleteRecordsAsync(partition, 20);
                context.Seek(new SinkPartition("growing", 0), 0);
            }
        };
        KeepingSink.StoredOffsets["growing"] = 0;
        await connect.CreateAsync("growing", ("connector.class", typeof(KeepingSink).FullName!), ("topics", "growing"));

        var status = await connect.WhenStatusAsync(
            "growing", current => current.GetRawText().Contains("went on at offset 20", StringComparison.Ordinal));

        Assert.Equal(20, FindDroppedRecords(status)!.Value.GetProperty("total").GetInt32());
    }

    [Fact]
    public async Task Recent_drops_still_count_after_a_task_has_moved_to_another_worker()
    {
        await using var own = new ConnectInTest();
        await own.InitializeAsync();
        await own.CreateAsync(
            "moving",
            ("connector.class", typeof(CountingSource).FullName!),
            ("topic", "numbers"),
            ("errors.tolerance", "all"),
            ("transforms", "extract"),
            ("transforms.extract.type", "ExtractField$Value"),
            ("transforms.extract.field", "price"));
        await CountingSource.WhenStoredAsync("moving-0", 10).InTime();

        await own.StopWorkerAsync(own.Worker);
        await own.StartWorkerAsync();

        var status = await own.WhenStatusAsync(
            "moving", current => current.GetRawText().Contains("It begins after 10", StringComparison.Ordinal));
        var dropped = FindDroppedRecords(status);
        Assert.Equal(10, dropped?.GetProperty("total").GetInt32());
        Assert.Equal(10, dropped?.GetProperty("recent").GetInt32());
    }

    private static JsonElement? FindDroppedRecords(JsonElement status)
    {
        var tasks = status.GetProperty("tasks");
        return tasks.GetArrayLength() > 0 && tasks[0].TryGetProperty("droppedRecords", out var dropped)
            ? dropped
            : null;
    }

    private async Task<JsonElement> WhenDroppedAsync(string connector, int total, int recent) =>
        FindDroppedRecords(await connect.WhenStatusAsync(
            connector,
            status => FindDroppedRecords(status) is { } dropped
                && (dropped.GetProperty("total").GetInt32(), dropped.GetProperty("recent").GetInt32())
                    == (total, recent)))!.Value;
}
