using Milena.Commands;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>The completions that a shell gets when the user presses Tab.</summary>
public sealed class CompletionTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData("milena to", "topic")]
    [InlineData("milena topic de", "describe", "delete")]
    [InlineData("milena topic create new --par", "--partitions")]
    [InlineData("milena topic list --output ", "table", "json")]
    [InlineData("milena config describe ", "topic", "broker", "group", "loggers", "client-metrics")]
    [InlineData("milena schema compatibility a --set FORW", "FORWARD", "FORWARD_TRANSITIVE")]
    [InlineData("milena completion --", "")]
    [InlineData("milena nothing ", "")]
    public async Task Commands_options_and_their_values_are_completed(string line, params string[] expected)
    {
        var run = await Run.OfAsync(["complete", line]);
        Assert.Equal(expected.Where(text => text.Length > 0), run.Lines.Select(found => found.Split('\t')[0]));
    }

    [Theory]
    [InlineData("milena start --node", "--node-id")]
    [InlineData("milena sql migrations apply --n", "--next")]
    [InlineData("milena schema derive a.json --", "--type", "--name")]
    public async Task Declared_options_are_completed_outside_the_groups(string line, params string[] expected)
    {
        using var output = new StringWriter();

        await new CommandList(NodeModules.All, "").RunAsync(["complete", line], new Terminal(output, output));

        Assert.Equal(expected, output.ToString().TrimEnd().Split('\n'));
    }

    [Fact]
    public async Task Topic_names_are_completed_from_the_cluster_given_by_the_server_option()
    {
        var topic = NewName("sensors");
        await Client.SendAsync(topic, "key", "value");
        Assert.Equal([topic], (await CompleteAsync($"milena topic describe --server {Server} {topic[..12]}")).Lines);
        Assert.Equal(
            [topic], (await CompleteAsync($"milena config describe --server {Server} topic {topic[..12]}")).Lines);
    }

    [Theory]
    [InlineData("bash")]
    [InlineData("zsh")]
    [InlineData("fish")]
    [InlineData("pwsh")]
    public async Task Each_shell_has_a_script(string shell) =>
        Assert.Contains(
            "milena complete", (await Run.OfAsync(["completion", shell])).Succeeded().Replace("\"$1\"", "milena"));

    [Fact]
    public async Task The_man_page_covers_start_cluster_commands_and_module_commands()
    {
        using var output = new StringWriter();
        Assert.Equal(0, await new CommandList(NodeModules.All, "").RunAsync(["manual"], new Terminal(output, output)));
        var sections = output.ToString().Split("\n.SS milena ").ToDictionary(section => section.Split('\n')[0]);
        Assert.Contains(
            ".TP\n\\fB\\&\\-\\-registry\\-listen HOST:PORT\\fR\n\\&where the",
            sections["start"],
            StringComparison.Ordinal);
        Assert.Contains(@"\-\-partitions N\fR", sections["topic create"], StringComparison.Ordinal);
        Assert.Contains(@"tr \-d \(aq\en\(aq", sections["sql test"], StringComparison.Ordinal);
    }

    private static Task<Run> CompleteAsync(string line) => Run.OfAsync(["complete", line]);
}
