using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class MirrorForkTests(TwoClusters clusters)
{
    private const string Setting = "milena.forks";

    private MilenaClient Target => clusters.Target.Client;

    private MilenaClient Source => clusters.Source.Client;

    [Fact]
    public async Task A_topics_forks_are_copied_kept_up_to_date_and_retained_after_the_mirror_stops()
    {
        const string Name = "forks-kept";
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(Name), Setting, "1500000000:0");
        await Source.SendAsync(Name, "a", "1");
        await clusters.StartAsync(Name, Name);
        Assert.Equal("1500000000:0", await GetForksAsync(Target, Name));

        // The source's clock is far ahead.
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(Name), Setting, "8000000000:0");
        await clusters.Source.WaitForMetadataAsync();
        await clusters.Target.RunRoundAsync(Name, RoundKinds.Topics);
        await clusters.WhenCaughtUpAsync(Name);
        await Target.Admin.SwitchMirrorAsync(Name, [Name], now: true, Wait.Timeout);
        await Target.Admin.StopMirrorAsync(Name);

        Assert.Equal("1500000000:0;8000000000:0;8000000001:1", await GetForksAsync(Target, Name));
        Assert.DoesNotContain(Setting, await Target.Admin.DescribeConfigsAsync(ConfigResource.Topic(Name)));
    }

    [Fact]
    public async Task A_fork_arrives_before_the_records_behind_it()
    {
        const string Name = "forks-first";
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.SendAsync(Name, "a", "1");
        await clusters.StartAsync(Name, Name);
        await clusters.WhenCaughtUpAsync(Name);
        await using var consumer = Target.CreateConsumer<string, string>(group: null);
        consumer.Assign(new Dictionary<TopicPartition, long> { [new(Name, 0)] = 0 });
        var shared = await consumer.NextAsync().AsTask().WaitAsync(Wait.Timeout);

        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(Name), Setting, "1500000000:1");
        await clusters.Source.WaitForMetadataAsync();
        await Source.SendAsync(Name, "b", "2");

        // The new epoch makes a reader load the fork.
        var forked = await consumer.NextAsync().AsTask().WaitAsync(Wait.Timeout);
        Assert.True(forked.LeaderEpoch > shared.LeaderEpoch);
        await Target.Admin.StopMirrorAsync(Name, deleteTopics: true);
    }

    [Fact]
    public async Task A_mirrored_topic_gets_the_log_id_of_its_source_even_if_it_began_without_one()
    {
        const string Name = "log-id";
        const string IdSetting = "milena.log.id";
        await Source.Admin.CreateTopicAsync(Name, 1);
        await clusters.StartAsync(Name, Name);
        var sourceId = Uuid.ToText((await Source.Admin.DescribeTopicAsync(Name)).Id);
        Assert.Equal(sourceId, await GetSettingAsync(Target, Name, IdSetting));

        await Target.Admin.AlterConfigsAsync(ConfigResource.Topic(Name), [ConfigChange.Reset(IdSetting)]);
        await clusters.Target.WaitForMetadataAsync();
        await clusters.Target.RunRoundAsync(Name, RoundKinds.Topics);
        await clusters.Target.WaitForMetadataAsync();

        Assert.Equal(sourceId, await GetSettingAsync(Target, Name, IdSetting));
        await Target.Admin.StopMirrorAsync(Name, deleteTopics: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_forced_cutover_creates_a_fork_and_failback_copies_it_to_the_source(bool isForced)
    {
        var name = $"forks-back-{isForced}";
        await Source.Admin.CreateTopicAsync(name, 1);
        await Source.SendAsync(name, "a", "1");
        await clusters.StartAsync(name, name);
        await clusters.WhenCaughtUpAsync(name);
        await Target.Admin.SwitchMirrorAsync(name, [name], isForced, Wait.Timeout);
        await Target.SendAsync(name, "b", "2");

        await Target.Admin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout);

        var forks = await GetForksAsync(Target, name);
        Assert.Matches(isForced ? "^[0-9]{10}:1$" : "^$", forks);
        Assert.Equal(forks, await GetForksAsync(Source, name));
        await Source.Admin.AlterConfigsAsync(ConfigResource.Topic(name), [ConfigChange.Reset(Setting)]);
        await clusters.Source.WaitForMetadataAsync();
        await clusters.Target.RunRoundAsync(name, RoundKinds.Topics);
        Assert.Equal(
            isForced,
            MirrorEvents.Describe(await clusters.Target.StatusAsync(name)).Contains(Setting, StringComparison.Ordinal));
        Assert.Equal(forks, await GetForksAsync(Target, name));
        await Target.Admin.StopMirrorAsync(name, deleteTopics: true);
    }

    [Theory]
    [InlineData(false, 3000)]
    [InlineData(true, 1599)]
    public async Task A_client_adds_and_reads_forks_also_by_the_settings_of_050(bool isRelease05, int offsetCount)
    {
        var name = $"forks-long-{isRelease05}";
        await Source.Admin.CreateTopicAsync(name, 1);
        var transport = new WatchedTransport
        {
            HiddenApis = isRelease05 ? [ApiKey.AddForks, ApiKey.DescribeLogHistories] : [],
        };
        await using var client = MilenaClient.Connect(transport, clusters.Source.BootstrapServers);
        var forks = TopicForks.None.Add(DateTimeOffset.UnixEpoch, Enumerable.Repeat(long.MaxValue, 3000));

        await client.Admin.AddForksAsync(name, forks, Wait.Token());
        await clusters.Source.WaitForMetadataAsync();

        var history = (await client.Admin.DescribeLogHistoriesAsync([name], Wait.Token()))[name];
        Assert.Equal(offsetCount, Assert.Single(history.Forks.All).StartOffsets.Length);
        Assert.Equal(forks.ToSetting(), await GetForksAsync(Source, name));
    }

    [Theory]
    [InlineData("1500000000")]
    [InlineData("7:1")]
    [InlineData("1500000000:1,-2")]
    [InlineData("1500000000:1;1500000000:2")]
    public async Task A_wrong_list_of_forks_is_refused(string value)
    {
        var error = await Assert.ThrowsAsync<ClientException>(
            () => Target.Admin.AlterConfigAsync(ConfigResource.Topic("forks-wrong"), Setting, value));

        Assert.Equal(ErrorCode.InvalidConfig, error.Code);
    }

    private static Task<string?> GetForksAsync(MilenaClient client, string topic) =>
        GetSettingAsync(client, topic, Setting);

    private static async Task<string?> GetSettingAsync(MilenaClient client, string topic, string setting) =>
        (await client.Admin.DescribeConfigsAsync([ConfigResource.Topic(topic)], [setting]))
            .Values.Single()
            .Value[setting].Value;
}
