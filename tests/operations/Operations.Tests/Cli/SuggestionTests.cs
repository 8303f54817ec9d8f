using System.CommandLine;
using System.Text.RegularExpressions;
using Milena.Cli;
using Milena.Commands;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// A mistyped command, option or value gets a "Did you mean" suggestion. These command lines fail before they need a
/// server.
/// </summary>
public sealed partial class SuggestionTests
{
    private static readonly CommandList Commands = new(NodeModules.All, "1.2.3");
    private static readonly int TyposPerName = TestProfile.IsNightly ? 20 : 1;

    private readonly Random _random = new(1);

    [Fact]
    public async Task A_statement_in_place_of_the_server_gets_the_option_for_statements()
    {
        var error = await GetUsageErrorAsync(["sql", "SELECT * FROM orders;"]);

        Assert.Contains("Statements stand behind -e", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("topics list", "milena topic list")]
    [InlineData("topic craete a", "milena topic create")]
    [InlineData("list topics", "milena topic list")]
    [InlineData("kafka-topics.sh --list", "milena topic list")]
    [InlineData("kafka-consumer-groups --describe", "milena group describe")]
    [InlineData("connector ls", "milena connect list")]
    [InlineData("health", "milena cluster health")]
    [InlineData("run", "milena start")]
    [InlineData("sql tset queries.sql", "milena sql test")]
    [InlineData("sql migrations aply", "apply")]
    [InlineData("sql migrations apply --dryrun", "--dry-run")]
    [InlineData("topic create a --replication-factor 3", "--replicas")]
    [InlineData("consume a --from-beginning", "--from")]
    [InlineData("consume a --max-messages=1", "--max")]
    [InlineData("--verison", "--version")]
    [InlineData("--data-dir=x", "--data")]
    [InlineData("topic list --output jsno", "json")]
    [InlineData("consume a --from erliest", "earliest")]
    [InlineData("group list --state stabel", "stable")]
    [InlineData("config describe topics a", "topic")]
    [InlineData("acl allow alice wirte --topic a", "write")]
    [InlineData("role grant alice DeveloperRaed --topic a", "DeveloperRead")]
    [InlineData("schema compatibility --set BACKWARDS", "BACKWARD")]
    [InlineData("connect search --type snik", "sink")]
    [InlineData("export --only topcs", "topics")]
    [InlineData("sql --output cvs", "csv")]
    [InlineData("completion bsah", "bash")]
    public async Task Common_mistakes_get_the_right_suggestion(string line, string meant) =>
        Assert.Contains(
            $"Did you mean '{meant}'?", await GetUsageErrorAsync(line.Split(' ')), StringComparison.Ordinal);

    [Theory]
    [InlineData("frobnicate", "Unknown command 'frobnicate'. Try")]
    [InlineData("topic create --topic a", "Give TOPIC without an option.")]
    [InlineData("topic create a --config retention.ms=1", "For KEY=VALUE, use --set.")]
    [InlineData("topic list --pasword=secret", "Unknown option '--pasword'.")]
    public async Task Nothing_is_suggested_without_a_similar_name(string line, string error) =>
        Assert.Contains(error, await GetUsageErrorAsync(line.Split(' ')), StringComparison.Ordinal);

    [Fact]
    public async Task A_typo_in_any_word_of_any_command_gets_a_suggestion()
    {
        var names = Commands.Tree.HelpTexts.Select(command => command.Name.Split(' ')).ToList();
        Assert.Contains(["sql", "migrations"], names);
        foreach (var words in names)
        {
            for (var index = 0; index < words.Length; index++)
            {
                var known = names.Select(name => name.ElementAtOrDefault(index))
                    .OfType<string>()
                    .Append("help")
                    .ToList();
                foreach (var typo in GenerateTypos(words[index], known))
                {
                    // A single word after 'sql' would be taken as a host name, so add another argument.
                    string[] argument = words is ["sql", _] && index == 1 ? ["argument"] : [];
                    string[] typed = [.. words[..index], typo, .. words[(index + 1)..], .. argument];
                    Assert.Contains(
                        $"Did you mean 'milena {string.Join(' ', words)}'?",
                        await GetUsageErrorAsync(typed),
                        StringComparison.Ordinal);
                }
            }
        }
    }

    [Fact]
    public async Task A_typo_in_any_option_of_any_command_gets_a_suggestion()
    {
        foreach (var (name, help) in Commands.Tree.HelpTexts)
        {
            var options = OptionInHelp().Matches(help).Select(match => match.Groups[1].Value).Distinct().ToList();
            var known = options.Concat(FindClusterCommand(name)?.Options.SelectMany(option => option.Aliases) ?? [])
                .ToList();
            foreach (var option in options)
            {
                foreach (var typo in GenerateTypos(option, known))
                {
                    Assert.Contains(
                        $"'{typo}'. Did you mean '{option}'?",
                        await GetUsageErrorAsync([.. name.Split(' '), typo]),
                        StringComparison.Ordinal);
                }
            }
        }
    }

    [Fact]
    public void A_typo_in_any_value_that_the_parser_checks_gets_a_suggestion()
    {
        var cases =
            from command in Commands.Tree.HelpTexts.Select(help => FindClusterCommand(help.Name))
                .OfType<ClusterCommand>()
            from option in command.Options.Where(option => option.Validators.Count > 0)
            let values = option.GetCompletions(System.CommandLine.Completions.CompletionContext.Empty)
                .Select(item => item.Label)
                .ToList()
            from value in values
            from typo in GenerateTypos(value, values)
            select (Value: value, Errors: command.Parse([option.Name, typo]).Errors.Select(error => error.Message));

        Assert.NotEmpty(cases);
        Assert.All(
            cases,
            typed => Assert.Contains(
                typed.Errors, error => error.EndsWith($"Did you mean '{typed.Value}'?", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("version")]
    [InlineData("--version")]
    public async Task The_version_is_a_command_and_an_option(string word)
    {
        using var output = new StringWriter();

        Assert.Equal(ExitCodes.Success, await Commands.RunAsync([word], new Terminal(output, TextWriter.Null)));
        Assert.Equal("milena 1.2.3", output.ToString().TrimEnd());
    }

    private static ClusterCommand? FindClusterCommand(string name) =>
        CommandTree.CreateGroup(name.Split(' ')[0])?.Parse(name, Arguments.Parsing).CommandResult.Command
        as ClusterCommand;

    private static async Task<string> GetUsageErrorAsync(string[] arguments)
    {
        using var errors = new StringWriter();
        Assert.Equal(ExitCodes.Usage, await Commands.RunAsync(arguments, new Terminal(TextWriter.Null, errors)));
        return $"{string.Join(' ', arguments)}: {errors}";
    }

    /// <summary>
    /// Generates typos of a name, except those that also resemble another known name. Names of up to two letters get
    /// none, because their typos resemble anything.
    /// </summary>
    private IEnumerable<string> GenerateTypos(string name, List<string> known) =>
        Enumerable.Range(0, name.Trim('-').Length > 2 ? TyposPerName : 0)
            .Select(_ => Typos.Of(name, _random))
            .Where(typo =>
                !typo.Equals(name, StringComparison.OrdinalIgnoreCase)
                    && !known.Exists(other => other != name && Typos.AreNear(typo, other)));

    [GeneratedRegex(@"^ +(?:-\w, )?(--[a-z][a-z-]*)", RegexOptions.Multiline)]
    private static partial Regex OptionInHelp();
}
