using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class MirroredTopicTests(TwoClusters clusters)
{
    private AdminClient Source => clusters.Source.Client.Admin;

    private AdminClient TargetAdmin => clusters.Target.Client.Admin;

    [Fact]
    public async Task Matching_topics_arrive_with_their_partitions_and_settings_and_keep_up_with_the_source()
    {
        var topic = ConfigResource.Topic("grown-a");
        await Source.CreateTopicAsync(
            topic.Name,
            2,
            configs: new Dictionary<string, string> { ["segment.ms"] = "5000000", ["min.insync.replicas"] = "2" });
        await Source.CreateTopicAsync("grown-not", 1);
        await Source.CreateTopicAsync("overgrown-a", 1);
        await clusters.StartAsync("grown", "grown-.*", ("topics.exclude", ".*-not"));
        var settings = await TargetAdmin.DescribeConfigsAsync(topic);
        Assert.Equal(("5000000", "1"), (settings["segment.ms"].Value, settings["min.insync.replicas"].Value));
        var error = await Assert.ThrowsAsync<ClientException>(() => TargetAdmin.CreatePartitionsAsync(topic.Name, 5));
        Assert.Contains("belongs to the mirror 'grown'", error.Message, StringComparison.Ordinal);

        await Source.CreatePartitionsAsync(topic.Name, 3);
        await Source.AlterConfigsAsync(
            topic, [ConfigChange.Reset("segment.ms"), ConfigChange.Set("retention.ms", "-1")]);
        await Source.CreateTopicAsync("grown-b", 1);
        var status = await clusters.Target.WhenReportedAsync(
            "grown", RoundKinds.Topics, mirrorStatus => mirrorStatus.Topics is [{ Description.PartitionCount: 3 }, _]
                && mirrorStatus.Rounds[0].Notes.Count > 0);
        Assert.Equal(["grown-a", "grown-b"], status.Topics.Select(topicStatus => topicStatus.Name));
        Assert.Contains(
            "min.insync.replicas=2 is not copied", status.Rounds[0].Notes.Single().Text, StringComparison.Ordinal);
        settings = await TargetAdmin.DescribeConfigsAsync(topic);
        Assert.Equal("-1", settings["retention.ms"].Value);
        Assert.True(settings["segment.ms"].IsDefault);

        Assert.Equal(
            ErrorCode.InvalidRequest,
            (await Assert.ThrowsAsync<ClientException>(() => TargetAdmin.StopMirrorAsync("grown"))).Code);
        Assert.Equal(["grown-a", "grown-b"], await TargetAdmin.StopMirrorAsync("grown", deleteTopics: true));
        Assert.DoesNotContain(
            await TargetAdmin.ListTopicsAsync(), listing => listing.Name.StartsWith("grown", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_name_that_a_mirror_takes_is_not_created_automatically_until_all_topics_are_cut_over()
    {
        await Source.CreateTopicAsync("early-a", 1);
        await clusters.StartAsync("early", "early-.*", ("topics.exclude", ".*-not"));
        var address = clusters.Target.BootstrapServers.Split(':');
        using var wire = new WireClient(address[0], int.Parse(address[1], CultureInfo.InvariantCulture));

        Assert.Equal(ErrorCode.LeaderNotAvailable, RequestTopic("early-b"));
        Assert.Equal(ErrorCode.None, RequestTopic("early-not"));
        await Source.CreateTopicAsync("early-b", 1);
        await clusters.Target.WhenReportedAsync("early", RoundKinds.Topics, status => status.Topics.Count == 2);

        await clusters.SwitchAsync("early", "early-a", "early-b");
        Assert.Equal(ErrorCode.None, RequestTopic("early-c"));
        await TargetAdmin.StopMirrorAsync("early");

        ErrorCode RequestTopic(string name)
        {
            var request = new MetadataRequest { AllowAutoTopicCreation = true, Topics = [new() { Name = name }] };
            return ((MetadataResponse)wire.Ask(ApiKey.Metadata, 12, request)!).Topics[0].ErrorCode;
        }
    }

    [Fact]
    public async Task Starting_a_mirror_rejects_itself_as_source_an_invalid_pattern_and_an_existing_topic()
    {
        await Source.CreateTopicAsync("taken", 1);
        await TargetAdmin.CreateTopicAsync("taken", 1);
        Assert.Contains(
            "this very cluster",
            await RejectionAsync(TwoClusters.SettingsOf(clusters.Target, "none")),
            StringComparison.Ordinal);
        Assert.Contains(
            "regular expressions",
            await RejectionAsync(TwoClusters.SettingsOf(clusters.Source, "a)|(b")),
            StringComparison.Ordinal);
        Assert.Contains(
            "same names: taken.",
            await RejectionAsync(TwoClusters.SettingsOf(clusters.Source, "taken")),
            StringComparison.Ordinal);
        Assert.DoesNotContain(await TargetAdmin.DescribeMirrorsAsync(), mirror => mirror.Name == "refused");

        async Task<string> RejectionAsync(Dictionary<string, string> settings) =>
            (await Assert.ThrowsAsync<ClientException>(() => TargetAdmin.StartMirrorAsync("refused", settings)))
                .Message;
    }

    [Fact]
    public async Task A_recreated_source_topic_or_a_local_topic_is_not_mistaken_for_the_mirrored_one()
    {
        await Source.CreateTopicAsync("again-a", 1);
        var ours = await TargetAdmin.CreateTopicAsync("again-b", 1);
        await clusters.StartAsync("again", "again-.*");
        var first = await TargetAdmin.DescribeTopicAsync("again-a");
        await Source.DeleteTopicAsync("again-a");
        var second = await Source.CreateTopicAsync("again-a", 2);
        await Source.CreateTopicAsync("again-b", 1);
        var status = await clusters.Target.WhenReportedAsync(
            "again",
            RoundKinds.Topics,
            mirrorStatus => mirrorStatus.Rounds[0].Notes.Count == 2
                && mirrorStatus.Topics[0].Problem?.Contains("created again", StringComparison.Ordinal) == true);
        Assert.Equal((MirrorHealth.Failing, null), (status.Health, status.Topics.Single().RecordsBehind));
        Assert.Equal((first.Id, 1), (status.Topics[0].Description.Id, status.Topics[0].Description.PartitionCount));
        Assert.Equal(ours.Id, (await TargetAdmin.DescribeTopicAsync("again-b")).Id);

        await TargetAdmin.DeleteTopicAsync("again-a");
        status = await clusters.Target.WhenReportedAsync(
            "again", RoundKinds.Topics,
            mirrorStatus =>
                mirrorStatus.Rounds[0].Notes.Any(note => note.Text.Contains("deleted here", StringComparison.Ordinal)));
        Assert.Empty(status.Topics);
        await TargetAdmin.ResumeMirrorAsync("again", ["again-a"]);
        status = await clusters.Target.WhenReportedAsync(
            "again", RoundKinds.Topics, mirrorStatus => mirrorStatus.Topics.Count == 1);
        Assert.Equal(second.Id, status.Topics[0].Description.SourceTopicId);
        await TargetAdmin.StopMirrorAsync("again", deleteTopics: true);
    }
}
