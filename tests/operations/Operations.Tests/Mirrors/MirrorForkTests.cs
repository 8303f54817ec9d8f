using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class MirrorForkTests(TwoClusters clusters)
{
    private const string Setting = "milena.forks";

    private MilenaClient Own => clusters.Own.Client;

    private MilenaClient Source => clusters.Source.Client;

    [Fact]
    public async Task Forks_come_with_a_topic_follow_it_and_outlive_the_mirror()
    {
        const string Name = "forks-kept";
        await Source.Admin.CreateTopicAsync(Name, 1);
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(Name), Setting, "1500000000:0");
        await Source.SendAsync(Name, "a", "1");
        await clusters.StartAsync(Name, Name);
        Assert.Equal("1500000000:0", await GetForksAsync(Own, Name));

        // The source's clock is far ahead.
        await Source.Admin.AlterConfigAsync(ConfigResource.Topic(Name), Setting, "8000000000:0");
        await clusters.Source.WaitForMetadataAsync();
        await clusters.Own.RunRoundAsync(Name, RoundKinds.Topics);
        await clusters.WhenCaughtUpAsync(Name);
        await Own.Admin.SwitchMirrorAsync(Name, [Name], now: true, Wait.Timeout);
        await Own.Admin.StopMirrorAsync(Name);

        Assert.Equal("1500000000:0;8000000000:0;8000000001:1", await GetForksAsync(Own, Name));
        Assert.DoesNotContain(Setting, await Own.Admin.DescribeConfigsAsync(ConfigResource.Topic(Name)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_forced_switch_makes_a_fork_and_failback_takes_it_to_the_source(bool isForced)
    {
        var name = $"forks-back-{isForced}";
        await Source.Admin.CreateTopicAsync(name, 1);
        await Source.SendAsync(name, "a", "1");
        await clusters.StartAsync(name, name);
        await clusters.WhenCaughtUpAsync(name);
        await Own.Admin.SwitchMirrorAsync(name, [name], isForced, Wait.Timeout);
        await Own.SendAsync(name, "b", "2");

        await Own.Admin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout);

        var forks = await GetForksAsync(Own, name);
        Assert.Matches(isForced ? "^[0-9]{10}:1$" : "^$", forks);
        Assert.Equal(forks, await GetForksAsync(Source, name));
        await Source.Admin.AlterConfigsAsync(ConfigResource.Topic(name), [ConfigChange.Reset(Setting)]);
        await clusters.Source.WaitForMetadataAsync();
        await clusters.Own.RunRoundAsync(name, RoundKinds.Topics);
        Assert.Equal(
            isForced,
            MirrorEvents.Describe(await clusters.Own.StatusAsync(name)).Contains(Setting, StringComparison.Ordinal));
        Assert.Equal(forks, await GetForksAsync(Own, name));
        await Own.Admin.StopMirrorAsync(name, deleteTopics: true);
    }

    [Theory]
    [InlineData("1500000000")]
    [InlineData("7:1")]
    [InlineData("1500000000:1,-2")]
    [InlineData("1500000000:1;1500000000:2")]
    public async Task A_wrong_list_of_forks_is_refused(string value)
    {
        var error = await Assert.ThrowsAsync<ClientException>(
            () => Own.Admin.AlterConfigAsync(ConfigResource.Topic("forks-wrong"), Setting, value));

        Assert.Equal(ErrorCode.InvalidConfig, error.Code);
    }

    private static async Task<string?> GetForksAsync(MilenaClient client, string topic) =>
        (await client.Admin.DescribeConfigsAsync([ConfigResource.Topic(topic)], [Setting]))
            .Values.Single()
            .Value[Setting].Value;
}
