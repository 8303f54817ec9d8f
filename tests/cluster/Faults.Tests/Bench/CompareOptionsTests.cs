using Milena.Bench;
using Milena.Bench.Compare;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

public sealed class CompareOptionsTests
{
    [Theory]
    [InlineData("--write")]
    [InlineData("--write --nodes 3")]
    [InlineData("--write --nodes 3 --systems kafka,milena")]
    [InlineData("--write --rows durable,tls")]
    [InlineData("--write --rows reads,node --nodes 3")]
    [InlineData("--rounds 5 --seconds=10 --warm-up 60 --baseline old --write")]
    public void Write_is_allowed_for_a_run_of_at_least_the_default_length(string arguments) =>
        Assert.True(CompareOptions.Parse(arguments.Split(' ')).WritesPages);

    [Fact]
    public void A_release_can_be_the_baseline()
    {
        var last = CompareOptions.Parse(["--baseline", "last"]);

        Assert.Equal(ReleaseCache.Commits.Keys.Last(), last.BaselineRelease);
        Assert.Contains(SystemNames.Baseline, last.Systems);
        Assert.Equal("0.3.0", CompareOptions.Parse(["--baseline", "0.3.0"]).BaselineRelease);
    }

    [Theory]
    [InlineData("--write --rounds 2", "--write needs")]
    [InlineData("--write --seconds 1", "--write needs")]
    [InlineData("--write --warm-up 5 --nodes 3", "--write needs")]
    [InlineData("--write --scale 0.5", "--write needs")]
    [InlineData("--write --systems milena", "--write needs")]
    [InlineData("--write --milena other", "only this working copy's build")]
    [InlineData("--rows durable,fetch", "not 'fetch'")]
    [InlineData("--systems baseline", "not 'baseline'")]
    [InlineData("--rows commits --systems floor", "cannot measure")]
    [InlineData("--rows compaction --nodes 3", "cannot measure")]
    [InlineData("--rows partitions --nodes 3", "cannot measure")]
    [InlineData("--rows durable --systems floor --nodes 3", "cannot measure")]
    [InlineData("--rows libraries --nodes 3", "cannot measure")]
    [InlineData("--nodes 2", "1 or 3")]
    [InlineData("--rounds 0", "whole numbers")]
    [InlineData("--baseline=", "needs a value")]
    [InlineData("--json", "needs a value")]
    [InlineData("--bogus", "Unknown option '--bogus'")]
    public void Unusable_arguments_are_rejected(string arguments, string reason)
    {
        var error = Assert.Throws<BenchException>(() => CompareOptions.Parse(arguments.Split(' ')));
        Assert.Contains(reason, error.Message);
        Assert.Equal(BenchException.Unusable, error.ExitCode);
    }
}
