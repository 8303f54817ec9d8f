using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class SourceTaskTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Source = "Milena.Connect.Integration.Tests.Runtime.Plugins.CountingSource";

    [Fact]
    public async Task Records_arrive_in_order_with_keys_headers_and_times()
    {
        var created = await connect.DoAsync("POST", "/connectors", """
            {"name":"count","config":{"connector.class":"CountingSource","topic":"numbers","count":50,"tasks.max":1}}
            """);

        Assert.Equal("source", created.GetProperty("type").GetString());
        Assert.Equal("50", created.GetProperty("config").GetProperty("count").GetString());
        var records = await connect.ReadAsync("numbers", 50);
        Assert.Equal(Enumerable.Range(1, 50).Select(number => $"{number}"), records.Select(record => record.Value));
        Assert.All(records, record => Assert.Equal("\"count-0\"", record.Key));
        Assert.Equal("9", Encoding.UTF8.GetString(Assert.Single(records[2].Headers).Value!));
        Assert.Equal(1_700_000_000_003, records[2].Timestamp.ToUnixTimeMilliseconds());
        var status = await connect.WhenStateAsync("count", "RUNNING");
        Assert.Equal(
            connect.Worker.Address.Authority, status.GetProperty("tasks")[0].GetProperty("worker_id").GetString());
        Assert.Equal(
            "It begins after 0.", status.GetProperty("tasks")[0].GetProperty("notes").GetProperty("start").GetString());
        await CountingSource.WhenStoredAsync("count-0", 50);
        await connect.WhenTopicIsListedAsync("count", "numbers");
    }

    [Fact]
    public async Task A_source_writes_nothing_while_another_cluster_has_taken_over_its_topic()
    {
        const string Name = "superseded";
        var admin = connect.Client.Admin;
        await admin.CreateTopicAsync(Name, 1);
        await admin.AlterConfigAsync(ConfigResource.Topic(Name), "milena.standby", "superseded");

        await connect.CreateAsync(Name, ("connector.class", Source), ("topic", Name), ("count", "2"));
        await connect.WhenStatusAsync(
            Name, status => status.GetRawText().Contains("has taken over", StringComparison.Ordinal));
        Assert.Equal(0, (await admin.ListOffsetsAsync(Name, OffsetSpec.Latest))[0].Offset);

        await admin.AlterConfigsAsync(ConfigResource.Topic(Name), [ConfigChange.Reset("milena.standby")]);
        Assert.Equal(["1", "2"], (await connect.ReadAsync(Name, 2)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_source_gets_the_pause_that_it_asks_for()
    {
        var polls = new ConcurrentQueue<long>();
        CountingSource.PollHooks["busy-0"] = () =>
        {
            polls.Enqueue(TimeProvider.System.GetTimestamp());
            if (polls.Count == 1)
            {
                throw new RetriableException("Not yet.") { RetryAfter = TimeSpan.FromSeconds(1.5) };
            }
        };
        await connect.CreateAsync(
            "busy", ("connector.class", Source), ("topic", "busy"), ("count", "1"), ("errors.retry.delay.max.ms", "1"));

        await connect.ReadAsync("busy", 1);

        Assert.True(TimeProvider.System.GetElapsedTime(polls.First(), polls.ElementAt(1)) > TimeSpan.FromSeconds(1.4));
    }

    [Fact]
    public async Task One_made_again_goes_on_where_the_deleted_one_was()
    {
        await connect.CreateAsync("again", ("connector.class", Source), ("topic", "again"), ("count", "10"));
        await connect.ReadAsync("again", 10);
        await connect.DoAsync("DELETE", "/connectors/again");
        Assert.Equal(404, (int)(await connect.SendAsync("GET", "/connectors/again")).Status);

        await connect.CreateAsync("again", ("connector.class", Source), ("topic", "again"), ("count", "15"));

        Assert.Equal(
            Enumerable.Range(1, 15).Select(number => $"{number}"),
            (await connect.ReadAsync("again", 15)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_paused_source_rests_and_a_stopped_one_has_no_tasks()
    {
        await connect.CreateAsync("rests", ("connector.class", Source), ("topic", "rests"), ("count", "5"));
        await connect.WhenStateAsync("rests", "RUNNING");
        Assert.Equal(202, (int)(await connect.SendAsync("PUT", "/connectors/rests/pause")).Status);
        await connect.WhenStateAsync("rests", "PAUSED");

        // A change does not wake it.
        await connect.DoAsync(
            "PUT", "/connectors/rests/config", $$"""{"connector.class":"{{Source}}","topic":"rests","count":"9"}""");
        await connect.WhenTasksConfiguredAsync("rests");
        await connect.WhenStateAsync("rests", "PAUSED");
        Assert.Equal(202, (int)(await connect.SendAsync("PUT", "/connectors/rests/resume")).Status);
        await connect.ReadAsync("rests", 9);

        Assert.Equal(204, (int)(await connect.SendAsync("PUT", "/connectors/rests/stop")).Status);
        await connect.WhenStateAsync("rests", "STOPPED", tasks: 0);
        await connect.DoAsync("PUT", "/connectors/rests/resume");
        await connect.WhenStateAsync("rests", "RUNNING");
    }

    [Fact]
    public async Task A_failed_task_shows_its_trace_and_restarts_while_its_sibling_goes_on()
    {
        CountingSource.Faults["half-1"] = "The second one is broken.";
        await connect.CreateAsync(
            "half", ("connector.class", Source), ("topic", "half"), ("count", "5"), ("tasks.max", "2"));

        var status = await connect.WhenStatusAsync(
            "half",
            status =>
            {
                var tasks = status.GetProperty("tasks");
                return tasks.GetArrayLength() == 2
                    && ConnectInTest.StateOf(tasks[1]) == "FAILED"
                    && ConnectInTest.StateOf(status.GetProperty("connector")) == "RUNNING";
            });

        Assert.Contains(
            "The second one is broken.",
            status.GetProperty("tasks")[1].GetProperty("trace").GetString(),
            StringComparison.Ordinal);
        Assert.All(await connect.ReadAsync("half", 5), record => Assert.Equal("\"half-0\"", record.Key));
        CountingSource.Faults.TryRemove("half-1", out _);
        await connect.WhenStateAsync("half", "RUNNING", tasks: 2);
        await connect.ReadAsync("half", 10);
    }

    [Fact]
    public async Task Offsets_change_only_while_the_connector_is_stopped()
    {
        await connect.DoAsync("POST", "/connectors", $$$"""
            {"name":"moved","initial_state":"STOPPED","config":{"connector.class":"{{{Source}}}","topic":"moved","count":"5"}}
            """);
        await connect.WhenStateAsync("moved", "STOPPED", tasks: 0);
        await connect.DoAsync(
            "PATCH", "/connectors/moved/offsets", """{"offsets":[{"partition":{"task":0},"offset":{"number":3}}]}""");
        await connect.DoAsync("PUT", "/connectors/moved/resume");
        Assert.Equal(["4", "5"], (await connect.ReadAsync("moved", 2)).Select(record => record.Value));
        await connect.WhenCommittedAsync("moved", 5);
        await connect.WhenStateAsync("moved", "RUNNING");

        await connect.DoAsync("PUT", "/connectors/moved/pause");
        var (status, body) = await connect.SendAsync("DELETE", "/connectors/moved/offsets");
        Assert.Equal(400, (int)status);
        Assert.Contains("STOPPED", body.GetProperty("message").GetString(), StringComparison.Ordinal);

        await connect.DoAsync("PUT", "/connectors/moved/stop");
        await connect.WhenStateAsync("moved", "STOPPED", tasks: 0);
        await connect.DoAsync("DELETE", "/connectors/moved/offsets");
        Assert.Equal(
            0, (await connect.DoAsync("GET", "/connectors/moved/offsets")).GetProperty("offsets").GetArrayLength());
        await connect.DoAsync("PUT", "/connectors/moved/resume");
        Assert.Equal(
            ["4", "5", "1", "2", "3", "4", "5"], (await connect.ReadAsync("moved", 7)).Select(record => record.Value));
    }

    [Fact]
    public async Task Transforms_apply_in_their_order_to_records_that_their_predicates_choose()
    {
        await connect.CreateAsync(
            "changed",
            ("connector.class", Source),
            ("topic", "odd"),
            ("count", "6"),
            ("predicates", "even"),
            ("predicates.even.type", "IsEven"),
            ("transforms", "drop,move,not"),
            ("transforms.drop.type", "org.example.Refuse$Value"),
            ("transforms.drop.value", "3"),
            ("transforms.drop.quiet", "true"),
            ("transforms.move.type", "Redirect"),
            ("transforms.move.to", "even"),
            ("transforms.move.predicate", "even"),
            ("transforms.not.type", "Refuse$Value"),
            ("transforms.not.value", "5"),
            ("transforms.not.quiet", "true"),
            ("transforms.not.predicate", "even"),
            ("transforms.not.negate", "false"));

        Assert.Equal(["2", "4", "6"], (await connect.ReadAsync("even", 3)).Select(record => record.Value));
        Assert.Equal(["1", "5"], (await connect.ReadAsync("odd", 2)).Select(record => record.Value));
        // Those that were left out count as arrived.
        await connect.WhenCommittedAsync("changed", 6);
    }

    [Fact]
    public async Task A_bad_record_ends_the_task_or_is_passed_over()
    {
        (string, string)[] settings =
        [
            ("connector.class", Source),
            ("topic", "bad"),
            ("count", "5"),
            ("transforms", "no"),
            ("transforms.no.type", "org.example.Refuse$Value"),
            ("transforms.no.value", "3"),
        ];
        await connect.CreateAsync("bad", settings);
        var status = await connect.WhenStatusAsync(
            "bad",
            status =>
            {
                var tasks = status.GetProperty("tasks");
                return tasks.GetArrayLength() == 1 && ConnectInTest.StateOf(tasks[0]) == "FAILED";
            });
        Assert.Contains(
            "3 is refused.", status.GetProperty("tasks")[0].GetProperty("trace").GetString(), StringComparison.Ordinal);

        await connect.DoAsync("PATCH", "/connectors/bad/config", """{"errors.tolerance":"all"}""");

        Assert.Equal(["1", "2", "4", "5"], (await connect.ReadAsync("bad", 4)).Select(record => record.Value));
        await connect.WhenCommittedAsync("bad", 5);
    }

    [Fact]
    public async Task Topics_are_created_as_their_group_wants()
    {
        await connect.CreateAsync(
            "creates",
            ("connector.class", Source),
            ("topic", "log-created"),
            ("topic.creation.default.partitions", "2"),
            ("topic.creation.default.replication.factor", "-1"),
            ("topic.creation.groups", "logs"),
            ("topic.creation.logs.include", "log-.*,other"),
            ("topic.creation.logs.partitions", "3"),
            ("topic.creation.logs.cleanup.policy", "compact"),
            ("producer.override.compression.type", "zstd"));
        // Reading first would create the topic, too.
        await connect.WhenCommittedAsync("creates", 10);

        var topic = await connect.Client.Admin.DescribeTopicAsync("log-created");

        Assert.Equal(3, topic.Partitions.Count);
    }

    [Fact]
    public async Task What_may_work_later_is_tried_again()
    {
        await connect.CreateAsync(
            "later", ("connector.class", Source), ("topic", "later"), ("count", "3"), ("transforms", "t"),
            ("transforms.t.type", "SecondTry"),
            ("errors.retry.timeout", "60000"), ("errors.retry.delay.max.ms", "1"));

        Assert.Equal(["1", "2", "3"], (await connect.ReadAsync("later", 3)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_source_that_is_stopped_sends_what_it_has_read_once_and_whole()
    {
        const int Stops = 5;
        await connect.CreateAsync("stops", ("connector.class", Source), ("topic", "stops"), ("count", "100000000"));
        for (var stop = 0; stop < Stops; stop++)
        {
            await connect.WhenStateAsync("stops", "RUNNING");
            await CountingSource.WhenArrivedAfterAsync("stops-0", CountingSource.Arrived.GetValueOrDefault("stops-0"));
            await connect.DoAsync("PUT", "/connectors/stops/stop");

            var last = ConnectInTest.OffsetOf(await connect.DoAsync("GET", "/connectors/stops/offsets"));
            Assert.Equal((await connect.Client.Admin.ListOffsetsAsync("stops", OffsetSpec.Latest))[0].Offset, last);
            Assert.Equal(0, last % CountingSource.BatchSize);
            await connect.DoAsync("PUT", stop == Stops - 1 ? "/connectors/stops/stop" : "/connectors/stops/resume");
        }
    }

    [Fact]
    public async Task A_connector_restarts_with_a_secret_that_changes()
    {
        const string Variable = "MILENA_TEST_COUNT";
        Environment.SetEnvironmentVariable(Variable, "2");
        await connect.CreateAsync(
            "rotated", ("connector.class", Source), ("topic", "rotated"), ("count", $"${{env:{Variable}}}"));
        await connect.CreateAsync(
            "kept",
            ("connector.class", Source),
            ("topic", "kept"),
            ("count", $"${{env:{Variable}}}"),
            ("config.action.reload", "none"));
        await connect.ReadAsync("rotated", 2);
        await connect.ReadAsync("kept", 2);

        Environment.SetEnvironmentVariable(Variable, "4");

        Assert.Equal(["1", "2", "3", "4"], (await connect.ReadAsync("rotated", 4)).Select(record => record.Value));
        Assert.Equal(2, (await connect.Client.Admin.ListOffsetsAsync("kept", OffsetSpec.Latest))[0].Offset);
    }

    [Fact]
    public async Task Metrics_have_the_names_of_Kafkas()
    {
        var sums = new ConcurrentDictionary<string, long>();
        var measured = new TestSignal();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == ConnectMetrics.Name)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            if (tags.ToArray().Any(tag => tag is { Key: "connector", Value: "measured" }))
            {
                sums.AddOrUpdate(instrument.Name, value, (_, sum) => sum + value);
                measured.Notify();
            }
        });
        listener.Start();
        await connect.CreateAsync("measured", ("connector.class", Source), ("topic", "measured"), ("count", "10"));
        await connect.ReadAsync("measured", 10);

        // A reader has the records before the worker counts them.
        var expected = new Dictionary<string, long>
        {
            ["kafka.connect.source-task.source-record-poll-total"] = 10,
            ["kafka.connect.source-task.source-record-write-total"] = 10,
            ["kafka.connect.worker.task-startup-success-total"] = 1,
        };
        await measured.WhenAsync(() => expected.All(pair => sums.GetValueOrDefault(pair.Key) == pair.Value));
    }
}
