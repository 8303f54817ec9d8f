using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Operations.Tests.Cli;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>
/// Checks that reads by key and key versions match a model after a topic is copied by a mirror or a restore.
/// </summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class CopiedKeyTests(TwoClusters clusters)
{
    private const int Partitions = 2;

    private MilenaClient Source => clusters.Source.Client;

    private MilenaClient Target => clusters.Target.Client;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_mirror_serves_the_versions_of_its_source_and_takes_appends_after_the_cutover(
        int seed, bool isConditionalOnly)
    {
        var name = $"keys-mirrored-{seed}";
        var model = new KeyModel(name, seed, isConditionalOnly);
        await Source.Admin.CreateTopicAsync(name, Partitions, configs: model.Settings);
        await model.WriteAsync(Source);
        await clusters.StartAsync(name, name);
        await model.WriteAsync(Source);
        await clusters.WhenCaughtUpAsync(name);

        var refused = await Assert.ThrowsAsync<ClientException>(
            () => Target.Keys.AppendAsync(name, "key-0", KeyVersion.Any, "too early"));
        Assert.Equal(ErrorCode.PolicyViolation, refused.Code);
        await model.CheckReadsAsync(Target);

        await model.WriteAsync(Source);
        await clusters.SwitchAsync(name, name);
        await model.CheckAsync(Target);
        await model.WriteAsync(Target);
        await model.CheckAsync(Target);
        await Target.Admin.StopMirrorAsync(name);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_failback_returns_the_versions_to_the_source(int seed, bool isConditionalOnly)
    {
        var name = $"keys-returned-{seed}";
        var model = new KeyModel(name, seed, isConditionalOnly);
        await Source.Admin.CreateTopicAsync(name, Partitions, configs: model.Settings);
        await model.WriteAsync(Source);
        await clusters.StartAsync(name, name);
        await clusters.SwitchAsync(name, name);
        await model.WriteAsync(Target);

        await Target.Admin.HandBackMirrorTopicsAsync(name, [name], Wait.Timeout);

        await model.CheckAsync(Source);
        await Target.Admin.StopMirrorAsync(name, deleteTopics: true);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_restored_topic_serves_the_versions_of_its_source_and_takes_appends(
        int seed, bool isConditionalOnly)
    {
        var name = $"keys-restored-{seed}";
        var model = new KeyModel(name, seed, isConditionalOnly);
        await Source.Admin.CreateTopicAsync(name, Partitions, configs: model.Settings);
        await model.WriteAsync(Source);
        var folder = Directory.CreateTempSubdirectory("milena-key-backup-");
        try
        {
            foreach (var (command, cluster) in new[] { ("backup", clusters.Source), ("restore", clusters.Target) })
            {
                var run = await Run.OfAsync(
                    [command, folder.FullName, "--topics", name, "--server", cluster.BootstrapServers]);
                Assert.True(run.ExitCode == 0, run.Errors);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        await clusters.Target.WaitForMetadataAsync(Wait.Token());
        var settings = await Target.Admin.DescribeConfigsAsync(ConfigResource.Topic(name));
        Assert.All(model.Settings, setting => Assert.Equal(setting.Value, settings[setting.Key].Value));
        await model.CheckAsync(Target);
        await model.WriteAsync(Target);
        await model.CheckAsync(Target);
    }
}
