using Milena.Client;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class ConfigTopicReplayTests
{
    private static readonly Dictionary<string, string?> Settings = new() { ["connector.class"] = "FileStreamSource" };

    private readonly ConfigReplay _replay = new();
    private long _offset;

    /// <remarks>This happens when a connector is deleted while it is still generating its task configurations.</remarks>
    [Fact]
    public void Late_tasks_of_a_deleted_connector_do_not_run_when_it_is_made_again()
    {
        Apply(
            [
                ConfigReplay.CreateTargetRecord("shop", TargetState.Started),
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [Task("old"), Task("old")])
            ]);
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", null),
            ConfigReplay.CreateTargetRecord("shop", null),
            .. ConfigReplay.CreateTaskRecords("shop", [Task("late"), Task("late")]),
        ]);
        Assert.Empty(_replay.Connectors);

        Apply(
        [
            ConfigReplay.CreateTargetRecord("shop", TargetState.Paused),
            ConfigReplay.CreateConnectorRecord("shop", Settings),
        ]);
        Assert.Empty(_replay.Connectors["shop"].Tasks);
        Assert.Equal(TargetState.Paused, _replay.Connectors["shop"].Target);

        Apply(ConfigReplay.CreateTaskRecords("shop", [Task("new")]));
        Assert.Equal("new", Assert.Single(_replay.Connectors["shop"].Tasks)["file"]);
    }

    /// <remarks>
    /// Compaction keeps only the newest record of each key, so a connector's configuration can appear in the log
    /// after its task configurations.
    /// </remarks>
    [Fact]
    public void Tasks_without_the_settings_before_them_are_divided_again()
    {
        Apply(
        [
            .. ConfigReplay.CreateTaskRecords("shop", [Task("old")]),
            ConfigReplay.CreateConnectorRecord("shop", Settings),
        ]);

        var shop = _replay.Connectors["shop"];
        Assert.Empty(shop.Tasks);
        Assert.True(shop.TasksVersion < shop.Version);
    }

    [Fact]
    public void Half_of_a_change_does_not_run()
    {
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", Settings),
            .. ConfigReplay.CreateTaskRecords("shop", [Task("a")]),
        ]);
        Apply([ConfigReplay.CreateTaskRecords("shop", [Task("b"), Task("b")])[0]]);
        Assert.Equal("a", Assert.Single(_replay.Connectors["shop"].Tasks)["file"]);
    }

    /// <remarks>The tasks of a deleted connector may still run on a worker that the other workers consider dead.</remarks>
    [Fact]
    public void A_connector_knows_how_many_tasks_the_last_one_of_its_name_had_to_fence()
    {
        Apply(
        [
            ConfigReplay.CreateConnectorRecord("shop", Settings),
            .. ConfigReplay.CreateTaskRecords("shop", [Task("a"), Task("b")]),
        ]);
        var version = _replay.Connectors["shop"].TasksVersion;
        Apply(
            [
                ConfigReplay.CreateFencingRecord("shop", 2, version),
                ConfigReplay.CreateConnectorRecord("shop", null),
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [Task("c")])
            ]);

        var shop = _replay.Connectors["shop"];
        Assert.Equal((2, version), (shop.FencedTasks, shop.FencedVersion));
        Assert.True(shop.FencedVersion < shop.TasksVersion);
    }

    [Fact]
    public void What_Kafkas_workers_have_fenced_counts_as_well()
    {
        Apply(
            [
                ConfigReplay.CreateConnectorRecord("shop", Settings),
                .. ConfigReplay.CreateTaskRecords("shop", [Task("a")]),
                KeyValuePair.Create("tasks-fencing-shop", (byte[]?)[.. "{\"task-count\":1}"u8])
            ]);

        var shop = _replay.Connectors["shop"];
        Assert.Equal(1, shop.FencedTasks);
        Assert.True(shop.FencedVersion >= shop.TasksVersion);
    }

    private static Dictionary<string, string?> Task(string file) => new() { ["file"] = file };

    private void Apply(IEnumerable<KeyValuePair<string, byte[]?>> records)
    {
        foreach (var (key, value) in records)
        {
            _replay.Apply(new ConsumedRecord<string, byte[]>("connect-configs", 0, _offset++, default, key, value, []));
        }
    }
}
