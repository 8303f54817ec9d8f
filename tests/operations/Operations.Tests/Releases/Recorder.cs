using Milena.Client;
using Milena.Operations.Tests.Releases.Features;

namespace Milena.Operations.Tests.Releases;

/// <summary>Runs a release's own program through the scenario, and writes its fixture into the working copy.</summary>
internal static class Recorder
{
    public static async Task RecordAsync(string release)
    {
        var program = new ReleaseProgram(release);
        await using var fixture = await Fixture.ReserveAsync(release, program);
        var scenario = new Scenario(fixture);
        var node = fixture.Node;
        await node.StartAsync();

        await CreateAsync(scenario, scenario.Features.FindAll(feature => feature.IsInBackup));
        await RemoveRetentionAsync(node.Admin);
        if (fixture.IsAtLeast(Feature.FirstReleaseWithBackups))
        {
            (await node.RunCommandAsync("backup", fixture.Backup, "--server", node.Address)).EnsureSuccess();
        }

        await CreateAsync(scenario, scenario.Features.FindAll(feature => !feature.IsInBackup));
        var facts = await scenario.ReadAsync();
        await node.StopAsync();
        await fixture.MirrorSource.StopAsync();
        fixture.Pack(facts, modified: program.GetUtcNow());
    }

    private static async Task CreateAsync(Scenario scenario, List<Feature> features)
    {
        // All services loading at once would outlast their own request timeouts on a busy machine.
        foreach (var feature in features)
        {
            await scenario.RunAsync("creating the state", [feature], _ => feature.CreateAsync());
        }

        await scenario.RunAsync("round 0", features, feature => feature.WorkAsync(round: 0));
    }

    /// <summary>Services give some of their topics a retention, which the fixture's age exceeds.</summary>
    private static async Task RemoveRetentionAsync(AdminClient admin)
    {
        foreach (var topic in await admin.ListTopicsAsync())
        {
            var resource = ConfigResource.Topic(topic.Name);
            if ((await admin.DescribeConfigsAsync(resource))["retention.ms"].Value != "-1")
            {
                await admin.AlterConfigAsync(resource, "retention.ms", "-1");
            }
        }
    }
}
