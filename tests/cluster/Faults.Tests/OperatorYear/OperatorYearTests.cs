using Milena.Faults.Nodes;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests.OperatorYear;

/// <summary>Takes one secured cluster under load through the manual's procedures, with only its commands.</summary>
/// <remarks>
/// <c>STEPS=renew,move</c> selects steps. Every run begins with one node and grows to three: of the newest release
/// if it has the step <c>upgrade</c>, and otherwise of this build. A failed run keeps its folder, with logs and disks.
/// </remarks>
[Collection(nameof(CampaignTests))]
public sealed class OperatorYearTests(ITestOutputHelper output)
{
    private const string UpgradeStep = "upgrade";

    private sealed record Step(string Name, Action Take);

    [SkippableFact]
    public void Nothing_acknowledged_is_lost_and_health_is_true_after_each_step()
    {
        Skip.IfNot(TestProfile.IsNightly, "it restarts nodes for minutes; PROFILE=nightly does");
        using var network = CreateNetworkOrSkip();
        var journal = new Journal(output);
        journal.WriteNote($"The logs are in {journal.Folder}.");
        PlayYear(network, journal);
        Directory.Delete(journal.Folder, recursive: true);
    }

    private static void PlayYear(NodeNetwork network, Journal journal)
    {
        using var site = new SecuredSite(network, journal);
        using var load = new SteadyLoad(site.PathOf(SecuredSite.LibrdkafkaFile), journal);
        var health = new SiteHealth(site);
        var nodes = new NodeSteps(site, health, load);
        var credentials = new CredentialSteps(site, health, load);
        var steps = SelectSteps(
        [
            new(UpgradeStep, nodes.Upgrade),
            new("replace-disk", nodes.ReplaceDisk),
            new("grow", nodes.GrowToFive),
            new("replace", nodes.ReplaceDeadNode),
            new("shrink", nodes.ShrinkToThree),
            new("renew", credentials.RenewCertificates),
            new("change-ca", credentials.ChangeAuthority),
            new("change-password", credentials.ChangePassword),
            new("move", nodes.MoveToNewAddresses),
            new("recover", nodes.LoseQuorumAndRecover),
        ]);

        nodes.StartOneNode(steps[0].Name == UpgradeStep ? FindReleaseOrSkip(ReleaseCache.Newest) : NodeProcess.Program);
        nodes.GrowToThree();
        foreach (var step in steps)
        {
            journal.WriteNote($"Step {step.Name} begins.");
            step.Take();
            health.ExpectHealthy();
            load.CheckRecords();
            journal.WriteNote($"Step {step.Name} has passed.");
        }
    }

    private static List<Step> SelectSteps(List<Step> all)
    {
        if (Environment.GetEnvironmentVariable("STEPS") is not { Length: > 0 } selection)
        {
            return all;
        }

        var names = selection.Split(',');
        Assert.All(names, name => Assert.Contains(name, all.Select(step => step.Name)));
        return all.FindAll(step => names.Contains(step.Name));
    }

    private static string FindReleaseOrSkip(string version)
    {
        var folder = ReleaseCache.FindOrBuild(version);
        Skip.If(folder is null, $"this clone does not reach back to {version}");
        return Path.Combine(folder, "milena");
    }

    private static NodeNetwork CreateNetworkOrSkip()
    {
        try
        {
            return new NodeNetwork(SecuredSite.Machines);
        }
        catch (InvalidOperationException e)
        {
            throw new SkipException($"network namespaces are not permitted here: {e.Message}");
        }
    }
}
