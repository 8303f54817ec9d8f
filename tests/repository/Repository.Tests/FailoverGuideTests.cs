using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Carries out the runbooks for failover and failback between two nodes.</summary>
[Trait("Set", "Full")]
public sealed class FailoverGuideTests
{
    [SkippableFact]
    public void The_target_takes_over_and_sets_aside_the_extra_records_of_the_returned_source()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts nodes three times.");
        var failover = Page.Guide("operate/failover");
        using var source = new ReaderOfGuide();
        using var target = new ReaderOfGuide();
        source.Run("""
            milena topic create preorders refunds
            seq 150 | milena produce preorders
            milena group reset billing --topic preorders --to 50 --yes
            """);

        target.Run(FindStep("start first"));
        target.RunUntil(FindStep("status first\n"), MirrorGuideTests.InSync);
        target.RunUntil(FindStep("drill first"), @"billing\s+preorders\s+0\s+50\s+50\s");
        source.Node.Kill();
        target.Run(FindStep("mirror failover first"));
        target.RunUntil(FindStep("status first | sed"), @"(?s)preorders\s+switched.*refunds\s+switched");
        Assert.Matches(@"preorders\s+0\s+50\s+150\s", target.Run(FindStep("group describe billing")));

        source.Node.Start([.. NodeProcess.SmallCoordinators]);
        source.Run("seq 151 153 | milena produce preorders");
        target.Run(
            Page.Guide("operate/failback").GetSingleBlock("bash", "--set-aside")
                .With("back old", "back first")
                .WithEverywhere("status old", "status first"));

        var saved = target.Run("""
            milena consume "$(milena topic list | grep -o '^preorders.set-aside-[0-9-]*')" --from earliest --values-only
            """);
        Assert.Equal("151\n152\n153\n", saved);

        CodeBlock FindStep(string mark) =>
            failover.GetSingleBlock("bash", mark).WithEverywhere("kafka:9092", source.Node.Address);
    }
}
