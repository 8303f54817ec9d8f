using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Does what the guides in <c>docs</c> tell their reader to do.</summary>
[Trait("Set", "Full")]
[Collection(SharedReader.Collection)]
public sealed class GuideTests(SharedReader shared)
{
    private static readonly Page GettingStartedPage = Page.Guide("start");

    /// <summary>
    /// The output assertion for each command of the guide's kcat tour, keyed by the command's comment.
    /// </summary>
    private static readonly Dictionary<string, Action<string>> Tour = new()
    {
        ["produce: the topic is made on the way"] = output => Assert.Equal("", output),
        ["consume from the beginning to the end"] = output => Assert.Equal("100000\n", output),
        ["from an offset"] = output => Assert.Equal(Numbers(99_991, 100_000), output),
        ["with a key"] = output => Assert.Equal("", output),
        ["as a member of a group"] = output => Assert.Equal(Numbers(1, 10), output),
        ["brokers, topics and leaders"] = output =>
            Assert.Contains("topic \"numbers\" with 1 partitions", output, StringComparison.Ordinal),
    };

    [Fact]
    public void The_getting_started_page_has_no_untested_code_blocks() =>
        Assert.Equal(["bash", "bash", "sql", "bash"], GettingStartedPage.Blocks.Select(block => block.Language));

    [Fact]
    public void The_tutorial_has_only_a_diagram_and_requests_besides_the_sample_files() =>
        Assert.Equal(
            ["text", "bash"],
            ShopSample.Tutorial.Blocks.ExceptBy(ShopSample.Files.Values, block => block.Text)
                .Select(block => block.Language));

    [Fact]
    public void The_tutorial_shows_each_file_of_the_shop_whole_and_under_its_name()
    {
        var page = File.ReadAllText(Checkout.PathOf("docs/develop/dotnet-tutorial.md")).ReplaceLineEndings("\n");
        Assert.Contains("Shop/Program.cs", ShopSample.Files.Keys);
        Assert.All(
            ShopSample.Files.Where(file => !file.Key.Contains("/Released/", StringComparison.Ordinal)),
            file => Assert.Matches(
                $@"\[`{Regex.Escape(file.Key)}`\]\S+\n\n```\w+\n{Regex.Escape(file.Value)}```", page));
    }

    [SkippableFact]
    public void The_command_line_finds_the_larger_order() => FindLargerOrder(shared.Reader);

    [SkippableFact]
    public void Each_command_of_the_kcat_tour_prints_the_expected_output()
    {
        Clients.Require("kcat", "apt-get install kcat");
        RunTour(shared.Reader.Node);
    }

    [SkippableFact]
    public void The_first_connector_loads_the_crates_and_SQL_finds_them() => LoadAndQueryCrates(shared.Reader);

    [SkippableFact]
    public async Task A_share_group_takes_the_job_and_then_has_no_lag()
    {
        var page = Page.Guide("develop/share-groups");
        var reader = shared.Reader;
        reader.Run(page.GetSingleBlock("bash", "milena produce"));
        var output = await CSharpProgram.RunAsync(page.GetSingleBlock("csharp", Page.Address).At(reader.Node).Text);
        Assert.Equal("resize a picture" + Environment.NewLine, output);
        reader.RunUntil(page.GetSingleBlock("bash", "milena group describe"), @"(?s)state\s+[Ee]mpty.*lag\s+0");
    }

    [Fact]
    public void Each_command_for_troubleshooting_has_its_help()
    {
        var commands = Page.Guide("operate/troubleshooting").InlineCode.Select(text => text.Split(' '))
            .Where(words => words is ["milena", _])
            .Select(words => words[1])
            .Where(word => !word.StartsWith('-'))
            .Distinct()
            .ToList();
        Assert.Contains("doctor", commands);
        Assert.All(commands, command =>
            Assert.Matches(
                $@"usage: milena \[?{command}\b", Clients.Run(NodeProcess.Program, null, [command, "--help"])));
    }

    [Fact]
    public void Each_path_mentioned_in_the_guides_exists()
    {
        string[] folders = ["src/", "tests/", "config/", "deploy/"];
        Page[] pages =
        [
            Page.Readme,
            GettingStartedPage,
            Page.Guide("connect/README"),
            Page.Guide("operate/deploy"),
            Page.Guide("operate/migrate"),
        ];
        var paths = pages.SelectMany(page => page.InlineCode).Select(text => text.Split(' ')[0])
            .Where(text => folders.Any(folder => text.StartsWith(folder, StringComparison.Ordinal))).ToList();
        Assert.Contains("config/node.conf", paths);
        Assert.All(
            paths,
            path => Assert.True(Path.Exists(Checkout.PathOf(path)), $"A page names {path}, which does not exist."));
    }

    internal static void FindLargerOrder(ReaderOfGuide reader)
    {
        var output = reader.Run(GettingStartedPage.GetSingleBlock("bash", "milena produce")).ReplaceLineEndings("\n");
        Assert.EndsWith("{\"apples\": 7}\n", output, StringComparison.Ordinal);
        Assert.DoesNotContain("{\"apples\": 2}", output, StringComparison.Ordinal);
    }

    internal static void RunTour(NodeProcess node)
    {
        var lines = GettingStartedPage.GetSingleBlock("bash", "kcat -b").At(node).Lines.ToList();
        Assert.Equal(Tour.Keys, lines.Select(line => line.Comment));
        foreach (var line in lines)
        {
            Tour[line.Comment](
                Clients.Run("bash", null, ["-o", "pipefail", "-c", $"{Clients.KcatFunction}\n{line.Command}"]));
        }

        Assert.Equal(("alice", "hello"), ConfluentClient.ReadFirst(node.Address, "chat"));
    }

    internal static void LoadAndQueryCrates(ReaderOfGuide reader)
    {
        var load = GettingStartedPage.GetSingleBlock("bash", "milena connect");
        Assert.Contains("""{"fruit":"apple","origin":"Poland","kg":25}""", reader.Run(load), StringComparison.Ordinal);

        var statements = GettingStartedPage.GetSingleBlock("sql", "crates");
        Assert.Matches(
            @"(?s)apple\W+65\W+pear\W+15\W.*CSAS_HEAVY_CRATES_.*apple\W+Italy\W+40\W",
            reader.Run(SqlGuideTests.TypeIntoPrompt(statements)));
    }

    private static string Numbers(int first, int last) =>
        string.Concat(Enumerable.Range(first, last - first + 1).Select(number => $"{number}\n"));
}
