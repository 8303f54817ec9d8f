using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Broker.Tests.Metadata.Migrations;

public sealed class StateAsSettingsTests
{
    private const string Id = "11111111000000000000000000000001";
    private const string Cutover = "33333333000000000000000000000003";

    /// <summary>Every key that 0.5.0 writes, as resource, name and value. 0.3.0 and 0.4.0 write some of them.</summary>
    private static readonly (string Resource, string Name, string Value)[] Stored =
    [
        ("orders", "milena.forks", "1700000000:5,6;1800000000:"),
        ("orders", "milena.log.id", "MkU3OEVBNTcwNTJENDM2Qg"),
        ($"mirror-epochs:{Id}", "offsets.000000", "1000004,1000005"),
        ($"mirror-truncations:{Id}", "1", "3,10,20"),
        ($"mirror-truncations:{Id}", "leader.1", "2"),
        ("mirror:west", "cluster", "source"),
        ("mirror:west", "deleted.old", "true"),
        ("mirror:west", "mark.connector:a:b", "returning"),
        ("mirror:west", "mark.connector:files", "copied"),
        ("mirror:west", "mark.connector:jdbc", "idle"),
        ("mirror:west", "mark.group.04", "aa/late/bb"),
        ("mirror:west", "mark.hidden.05", "/bb"),
        ("mirror:west", "mark.quota.02", "kept/bb"),
        ("mirror:west", "mark.rule.00", "bb"),
        ("mirror:west", "mark.rule.01", "aa/"),
        ("mirror:west", "mark.user.03", "late/bb"),
        ("mirror:west", "paused", "true"),
        ("mirror:west", "setting.topics", "orders"),
        ($"mirrored:{Id}", "epoch", "7"),
        ($"mirrored:{Id}", "forced", "true"),
        ($"mirrored:{Id}", "mark.back.0", "8,9"),
        ($"mirrored:{Id}", "mark.back.open", "1700000000123"),
        ($"mirrored:{Id}", "mark.back.set-aside.epoch", "7"),
        ($"mirrored:{Id}", "mark.back.set-aside.forks", "1900000000:1,2"),
        ($"mirrored:{Id}", $"mark.deliveries.since.{Images.Orders}", "0"),
        ($"mirrored:{Id}", $"mark.deliveries.unchecked.{Images.Payments}", "4"),
        ($"mirrored:{Id}", "mark.failover.completed", Id),
        ($"mirrored:{Id}", "mark.failover.report", "warning\tquery A\tIt is not started.\nnote\tconnector b\tIt is started."),
        ($"mirrored:{Id}", "mark.failover.request", Id),
        ($"mirrored:{Id}", "mark.partitions.first", "1"),
        ($"mirrored:{Id}", "mark.queries.paused", "A\nB"),
        ($"mirrored:{Id}", "mark.rewind.point", """{"LastCutover":null,"Offsets":{"in":{"0":5,"1":6}}}"""),
        ($"mirrored:{Id}", "mark.skipped.by", "app"),
        ($"mirrored:{Id}", "mark.source.leader.epoch", "3"),
        ($"mirrored:{Id}", "mark.source.superseded", "due"),
        ($"mirrored:{Id}", "mark.switch.at.ms", "1700000000123"),
        ($"mirrored:{Id}", "mark.switch.ends", Cutover),
        ($"mirrored:{Id}", "mark.switch.ends.0", "5:4,6:6"),
        ($"mirrored:{Id}", "mark.switch.id", Cutover),
        ($"mirrored:{Id}", "mark.switch.patience.ms", "0"),
        ($"mirrored:{Id}", "mirror", "west"),
        ($"mirrored:{Id}", "name", "orders"),
        ($"mirrored:{Id}", "note", "The source is behind."),
        ($"mirrored:{Id}", "offsets.000000", "5,6"),
        ($"mirrored:{Id}", "since", "1700000001000"),
        ($"mirrored:{Id}", "source", "22222222000000000000000000000002"),
        ($"mirrored:{Id}", "state", "4"),
    ];

    private static readonly MetadataImage Old = Images.Of(
        [
            Images.Topic("orders", Images.Orders),
            .. Stored.Select(setting => Images.Config(GetResource(setting.Resource), setting.Name, setting.Value)),
        ]);

    [Fact]
    public void The_settings_of_050_become_typed_state()
    {
        Assert.Empty(Old.Configs);
        var history = Old.FindTopic("orders")!.History;
        Assert.Equal(("MkU3OEVBNTcwNTJENDM2Qg", 5), (Uuid.ToText(history.LogId), history.Forks.All[0].StartOffsets[0]));
        Assert.Equal(1000005, Old.Mirrors.FirstEpochOf(Images.Orders, partition: 1));
        Assert.Equal(new(new(3, 10, 20), LeaderId: 2), Old.Mirrors.FindTruncation(Images.Orders, partition: 1));

        var mirror = Old.Mirrors.ByName["west"];
        Assert.Equal(
            ("source", "old", "orders"), (mirror.SourceClusterId, mirror.Deleted[0], mirror.Settings.Find("topics")));
        Assert.Equal(CopiedConnectorState.Returning, mirror.Connectors["a:b"]);
        Assert.Equal(new("", "aa", CopyRetention.Default), mirror.Copies[new(CopyKind.Acl, "01")]);
        Assert.Equal(new("bb", null, CopyRetention.Kept), mirror.Copies[new(CopyKind.Quota, "02")]);
        Assert.Equal(new("bb", null, CopyRetention.Late), mirror.Copies[new(CopyKind.User, "03")]);
        Assert.Equal(new("bb", "aa", CopyRetention.Late), mirror.Copies[new(CopyKind.GroupSetting, "04")]);
        Assert.Equal(new("bb", "", CopyRetention.Default), mirror.Copies[new(CopyKind.HiddenTopicSetting, "05")]);

        var topic = Old.Mirrors.Topics[Images.Orders];
        Assert.Equal(
            (MirrorState.Returning, 7, true, false), (topic.State, topic.Epoch, topic.IsPaused, topic.IsPausedItself));
        var progress = topic.Progress;
        Assert.Equal((3, 1, 7), (progress.SourceLeaderEpoch, progress.FirstPartitionCount, progress.SetAsideEpoch));
        Assert.Equal([8, 9], progress.FailbackCheckpoints);
        Assert.Equal((5, 4), (progress.ForcedEnds[0].EndOffset, progress.ForcedEnds[0].StableOffset));
        Assert.Equal([(0L, 0), (-1L, 4)], progress.DeliveryChecks.Select(check => (check.SinceMs, check.UncheckedCount)));
        Assert.Equal((-1, 6), (progress.RewindPoint!.SwitchedAtMs, progress.RewindPoint.Inputs[1].Offset));
        Assert.Equal([true, false], progress.FailoverReport!.Select(note => note.IsWarning));
    }

    [Fact]
    public void A_snapshot_has_the_same_settings_below_level_6_and_none_from_then_on()
    {
        var written = ImageRecords.Of(Old).OfType<ConfigRecord>()
            .Select(record => (record.ResourceName, record.Name, record.Value!));

        Assert.Equal(Stored.Order(), written.Order());
        Assert.Empty(ImageRecords.Of(Old.Apply(Images.Level(6))).OfType<ConfigRecord>());
    }

    /// <remarks>A key that stays would keep the mirror alive on a node of 0.5.0.</remarks>
    [Fact]
    public void Removing_a_mirror_and_its_topic_below_level_6_removes_every_key()
    {
        var records = StateAsSettings.ForAppend(
            Old, [new RemoveTopicRecord { TopicId = Images.Orders }, new RemoveMirrorRecord { Name = "west" }]);

        var removed = records.OfType<ConfigRecord>().Where(record => record.Value is null);
        Assert.Equal(
            Stored.Where(setting => setting.Resource != "orders").Select(
                setting => (setting.Resource, setting.Name)).Order(),
            removed.Select(record => (record.ResourceName, record.Name)).Order());
        Assert.Empty(ImageRecords.Of(Old.Apply([.. records])));
    }

    private static ConfigResource GetResource(string name) =>
        new(name.Contains(':') ? ConfigResourceType.Broker : ConfigResourceType.Topic, name);
}
