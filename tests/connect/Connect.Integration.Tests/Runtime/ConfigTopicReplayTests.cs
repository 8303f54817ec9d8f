using Milena.Client;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class ConfigTopicReplayTests
{
    private static readonly Dictionary<string, string?> Settings = new() { ["connector.class"] = "FileStreamSource" };

    private readonly ConfigReplay _replay = new();
    private long _offset;

    /// <remarks>
    /// This happens when a connector is deleted while it is still generating its task configurations.
    /// </remarks>
    [Fact]
    public void Task_configs_written_after_a_deletion_are_ignored_when_the_connector_is_recreated()
    {
        Apply(
            [
                ConfigReplay.CreateTargetRecord("shop", TargetState.Started),
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("old"), TaskConfig("old")])
            ]);
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", null),
            ConfigReplay.CreateTargetRecord("shop", null),
            .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("late"), TaskConfig("late")]),
        ]);
        Assert.Empty(_replay.Connectors);

        Apply(
        [
            ConfigReplay.CreateTargetRecord("shop", TargetState.Paused),
            ConfigReplay.CreateConnectorRecord("shop", Settings),
        ]);
        Assert.Empty(_replay.Connectors["shop"].Tasks);
        Assert.Equal(TargetState.Paused, _replay.Connectors["shop"].Target);

        Apply(ConfigReplay.CreateTaskRecords("shop", [TaskConfig("new")]));
        Assert.Equal("new", Assert.Single(_replay.Connectors["shop"].Tasks)["file"]);
    }

    /// <remarks>
    /// Compaction keeps only the newest record of each key, so a connector's configuration can appear in the log
    /// after its task configurations.
    /// </remarks>
    [Fact]
    public void Task_configs_that_precede_the_connector_config_must_be_regenerated()
    {
        Apply(
        [
            .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("old")]),
            ConfigReplay.CreateConnectorRecord("shop", Settings),
        ]);

        var shop = _replay.Connectors["shop"];
        Assert.Empty(shop.Tasks);
        Assert.True(shop.TasksVersion < shop.Version);
    }

    [Fact]
    public void A_partially_written_set_of_task_configs_is_ignored()
    {
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", Settings),
            .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("a")]),
        ]);
        Apply([ConfigReplay.CreateTaskRecords("shop", [TaskConfig("b"), TaskConfig("b")])[0]]);
        Assert.Equal("a", Assert.Single(_replay.Connectors["shop"].Tasks)["file"]);
    }

    /// <remarks>
    /// The tasks of a deleted connector may still run on a worker that the other workers consider dead.
    /// </remarks>
    [Fact]
    public void A_recreated_connector_keeps_the_fenced_task_count_of_its_predecessor()
    {
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", Settings),
            .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("a"), TaskConfig("b")]),
        ]);
        var version = _replay.Connectors["shop"].TasksVersion;
        Apply(
            [
                ConfigReplay.CreateFencingRecord("shop", 2, version),
                ConfigReplay.CreateConnectorRecord("shop", null),
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("c")])
            ]);

        var shop = _replay.Connectors["shop"];
        Assert.Equal((2, version), (shop.FencedTasks, shop.FencedVersion));
        Assert.True(shop.FencedVersion < shop.TasksVersion);
    }

    [Fact]
    public void Fencing_records_written_by_Kafka_Connect_are_honored()
    {
        Apply(
            [
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [TaskConfig("a")]),
                KeyValuePair.Create("tasks-fencing-shop", (byte[]?)[.. "{\"task-count\":1}"u8])
            ]);

        var shop = _replay.Connectors["shop"];
        Assert.Equal(1, shop.FencedTasks);
        Assert.True(shop.FencedVersion >= shop.TasksVersion);
    }

    private static Dictionary<string, string?> TaskConfig(string file) => new() { ["file"] = file };

    private void Apply(IEnumerable<KeyValuePair<string, byte[]?>> records)
    {
        foreach (var (key, value) in records)
        {
            _replay.Apply(new ConsumedRecord<string, byte[]>("connect-configs", 0, _offset++, default, key, value, []));
        }
    }
}
