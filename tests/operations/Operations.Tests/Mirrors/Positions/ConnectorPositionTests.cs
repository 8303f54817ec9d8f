using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Positions;

/// <summary>
/// The mirror, its topic and the connector have one name. The topic is paused, so none of its records arrives.
/// </summary>
public sealed class ConnectorPositionTests : IAsyncLifetime
{
    private const string Name = "lines";

    private readonly MilenaSite _source = new([ConnectModule.Port]);
    private readonly MilenaSite _target = new([ConnectModule.Port]);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-positions-");

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_source.StartAsync(), _target.StartAsync());
        await _source.Admin.CreateTopicAsync(Name, partitions: 1);
        await _target.Admin.StartMirrorAsync(Name, new Dictionary<string, string>
        {
            ["bootstrap.servers"] = _source.Address,
            ["topics"] = Name,
            ["groups"] = "*",
            ["connect.url"] = $"{_source.UrlOf(ConnectModule.Port)}",
        });
        await Wait.WhenAsync(
            () => _target.RunRoundAsync(Name),
            () => _target.Admin.DescribeMirrorsAsync(Name),
            mirrors => mirrors[0].Topics.Count == 1);
        await _target.Admin.PauseMirrorAsync(Name, [Name]);
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_offsets_of_a_source_connector_wait_for_all_topics_if_its_worker_lists_none()
    {
        await SendAsync(count: 3);
        await CreateStoppedAsync(
            "FileStreamSource",
            "topic",
            partition: new() { ["filename"] = "file" },
            offset: new() { ["position"] = 30 });

        await _target.RunRoundAsync(Name);

        Assert.Empty(
            (await _target.SendAsync(
                ConnectModule.Port, HttpMethod.Get, $"connectors/{Name}/offsets"))!["offsets"]!.AsArray());
    }

    [Fact]
    public async Task The_drill_names_the_records_that_a_sink_has_written_and_this_cluster_lacks()
    {
        await SendAsync(count: 3);
        await CreateStoppedAsync(
            "FileStreamSink",
            "topics",
            partition: new() { ["kafka_topic"] = Name, ["kafka_partition"] = 0 },
            offset: new() { ["kafka_offset"] = 3 });
        await using var client = _target.Connect();

        await Wait.WhenAsync(
            () => _target.RunRoundAsync(Name),
            () => MirrorDrill.RunAsync(client, Name),
            found => found.Positions is [{ Kind: "connector", SourceOffset: 3 }]);
        await _target.RunRoundAsync(Name);

        var drill = await MirrorDrill.RunAsync(client, Name);
        Assert.Equal(new("connector", Name, new(Name, 0), 3, 0, null, new(0, 2)), Assert.Single(drill.Positions));
    }

    [Fact]
    public async Task The_logs_that_a_sink_has_read_are_copied_also_for_topics_that_are_not_mirrored()
    {
        const string LogsPath = $"connectors/{Name}/log-ids";
        await CreateStoppedAsync(
            "FileStreamSink",
            "topics",
            partition: new() { ["kafka_topic"] = Name, ["kafka_partition"] = 0 },
            offset: new() { ["kafka_offset"] = 0 });
        var logs = JsonNode.Parse("""
            {"offsets": [
              {"partition": {"kafka_topic": "lines", "kafka_partition": 0},
               "offset": {"log": "MkU3OEVBNTcwNTJENDM2Qg", "own_fork": 1800000000, "last_fork": 1800000000}},
              {"partition": {"kafka_topic": "unmirrored", "kafka_partition": 0},
               "offset": {"log": "NkU3OEVBNTcwNTJENDM2Qg", "own_fork": 0, "last_fork": 0}}]}
            """)!.AsObject();
        await _source.SendAsync(ConnectModule.Port, HttpMethod.Patch, LogsPath, logs);

        await _target.RunRoundAsync(Name);

        var copied = await _target.SendAsync(ConnectModule.Port, HttpMethod.Get, LogsPath);
        Assert.True(JsonNode.DeepEquals(logs, copied), $"{copied}");
    }

    private async Task SendAsync(int count)
    {
        await using var client = _source.Connect();
        for (var i = 0; i < count; i++)
        {
            await client.SendAsync(Name, "key", "value");
        }
    }

    private async Task CreateStoppedAsync(string type, string topicSetting, JsonObject partition, JsonObject offset)
    {
        var settings = new JsonObject
        {
            ["connector.class"] = type,
            ["file"] = Path.Combine(_folder.FullName, "data"),
            [topicSetting] = Name,
        };
        var connector = new JsonObject { ["name"] = Name, ["config"] = settings, ["initial_state"] = "STOPPED" };
        await _source.SendAsync(ConnectModule.Port, HttpMethod.Post, "connectors", connector);
        var offsets = new JsonObject
        {
            ["offsets"] = new JsonArray(new JsonObject { ["partition"] = partition, ["offset"] = offset }),
        };
        await _source.SendAsync(ConnectModule.Port, HttpMethod.Patch, $"connectors/{Name}/offsets", offsets);
    }
}
