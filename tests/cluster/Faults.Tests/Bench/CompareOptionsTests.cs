using Milena.Bench;
using Milena.Bench.Compare;

namespace Milena.Faults.Tests.Bench;

public sealed class CompareOptionsTests
{
    [Theory]
    [InlineData("--write")]
    [InlineData("--write --nodes 3")]
    [InlineData("--rounds 5 --seconds=10 --warm-up 60 --baseline old --write")]
    public void Write_is_allowed_for_a_run_of_at_least_the_default_length(string arguments) =>
        Assert.True(CompareOptions.Parse(arguments.Split(' ')).WritesPages);

    [Theory]
    [InlineData("--write --rounds 2", "--write needs")]
    [InlineData("--write --seconds 1", "--write needs")]
    [InlineData("--write --warm-up 30 --nodes 3", "--write needs")]
    [InlineData("--write --scale 0.5", "--write needs")]
    [InlineData("--write --rows durable", "--write needs")]
    [InlineData("--write --systems milena", "--write needs")]
    [InlineData("--rows durable,fetch", "not 'fetch'")]
    [InlineData("--systems baseline", "not 'baseline'")]
    [InlineData("--rows commits --systems floor", "cannot measure")]
    [InlineData("--rows compaction --nodes 3", "cannot measure")]
    [InlineData("--nodes 2", "1 or 3")]
    [InlineData("--rounds 0", "whole numbers")]
    [InlineData("--baseline=", "needs a value")]
    public void Unusable_arguments_are_rejected(string arguments, string reason)
    {
        var error = Assert.Throws<BenchException>(() => CompareOptions.Parse(arguments.Split(' ')));
        Assert.Contains(reason, error.Message);
        Assert.Equal(BenchException.Unusable, error.ExitCode);
    }
}
