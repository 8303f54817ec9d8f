using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connect.Modules;
using Milena.Connect.Runtime;
using Milena.Node;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed partial class ConnectorKeysTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string ConnectorClassKey = "connector.class";
    private const string Secret = "open-sesame";

    private static readonly PluginCatalog BuiltIn =
        new([.. NodeModules.All.OfType<ConnectModule>().Single().LoadBuiltIn()], [], NullLogger.Instance);

    private static IEnumerable<Plugin> Connectors =>
        BuiltIn.All.Where(plugin => plugin.Kind is PluginKind.Source or PluginKind.Sink);

    [Fact]
    public async Task An_unknown_key_causes_warnings_in_validation_creation_status_and_the_log_until_removed()
    {
        const string Warning = "Unknown setting 'task.max'. The nearest known one is 'tasks.max'.";
        var config = new Dictionary<string, string>
        {
            ["name"] = "typo",
            [ConnectorClassKey] = "KeepingSink",
            ["topics"] = "a",
            ["task.max"] = Secret,
        };

        var validated = await connect.DoAsync(
            "PUT", "/connector-plugins/KeepingSink/config/validate", JsonSerializer.Serialize(config));
        Assert.Equal(0, validated.GetProperty("error_count").GetInt32());
        Assert.Equal([Warning], WarningsOf(validated));
        Assert.Equal("task.max", validated.GetProperty("warnings")[0].GetProperty("name").GetString());

        var created = await connect.DoAsync(
            "POST", "/connectors", JsonSerializer.Serialize(new { name = "typo", config, initial_stat = "PAUSED" }));
        Assert.Collection(
            WarningsOf(created),
            warning =>
                Assert.StartsWith("Unknown member 'initial_stat'. The nearest known one is 'initial_state'.", warning),
            warning => Assert.Equal(Warning, warning));
        await connect.WhenStatusAsync(
            "typo", status => status.ToString().Contains("tasks.max", StringComparison.Ordinal));
        await connect.WhenLoggedAsync($"The connector typo ignores a setting. {Warning}");
        Assert.DoesNotContain(Secret, connect.Logs, StringComparison.Ordinal);

        var (code, rejected) = await connect.SendAsync("PATCH", "/connectors/typo/config", """{"topics": null}""");
        Assert.Equal(HttpStatusCode.BadRequest, code);
        Assert.EndsWith(Warning, rejected.GetProperty("message").GetString(), StringComparison.Ordinal);

        var corrected = await connect.DoAsync("PATCH", "/connectors/typo/config", """{"task.max": null}""");
        Assert.False(corrected.TryGetProperty("warnings", out _));
        await connect.WhenStatusAsync(
            "typo", status => !status.ToString().Contains("tasks.max", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("table.whitelst", "The nearest known one is 'table.whitelist'.")]
    [InlineData("topic.prefx", "The nearest known one is 'topic.prefix'.")]
    [InlineData("topic.prefix ", "The nearest known one is 'topic.prefix'.")]
    [InlineData("transforms.route.replacment", "The nearest known one is 'transforms.route.replacement'.")]
    [InlineData("transforms.mask.type", "'transforms' does not list 'mask'.")]
    [InlineData("predicates.is.patern", "The nearest known one is 'predicates.is.pattern'.")]
    [InlineData("value.converter.schemas.enabled", "The nearest known one is 'value.converter.schemas.enable'.")]
    [InlineData("producer.override.lingr.ms", "The nearest known one is 'producer.override.linger.ms'.")]
    [InlineData("producer.linger.ms", "The nearest known one is 'producer.override.linger.ms'.")]
    [InlineData("topic.creation.defalt.partitions", "The nearest known one is 'topic.creation.default.partitions'.")]
    [InlineData("errors.deadletterqueue.topic.name", "has no effect here.")]
    [InlineData("value.converter.schema.registry.url", "has no effect here.")]
    [InlineData("transforms.hide.blacklist", "The nearest known one is 'transforms.hide.exclude'.")]
    [InlineData("transforms.hide.whitelist", "The nearest known one is 'transforms.hide.include'.")]
    [InlineData("transforms.hide.columns", "Unknown setting 'transforms.hide.columns'.")]
    [InlineData("value.converter.pretty", "Unknown setting 'value.converter.pretty'.")]
    [InlineData("type.name", "Unknown setting 'type.name'.")]
    [InlineData("block.ms", "Unknown setting 'block.ms'.")]
    public void Keys_of_transforms_converters_and_clients_are_checked_too(string key, string end)
    {
        var warnings = GetWarnings(new()
        {
            [ConnectorClassKey] = "JdbcSource",
            ["transforms"] = "route,hide",
            ["transforms.hide.type"] = "ReplaceField$Value",
            ["transforms.route.type"] = "RegexRouter",
            ["transforms.route.predicate"] = "is",
            ["predicates"] = "is",
            ["predicates.is.type"] = "TopicNameMatches",
            ["topic.creation.default.cleanup.policy"] = "compact",
            [key] = Secret,
        });

        Assert.EndsWith(end, Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "MySqlConnector",
        "schema.history.internal.kafka.bootstrap.servers",
        "schema.history.internal.producer.security.protocol")]
    [InlineData(
        "MySqlConnector",
        "database.history.kafka.topic",
        "database.allowPublicKeyRetrieval",
        "incremental.snapshot.chunk.size")]
    [InlineData("PostgresConnector", "poll.interval.ms", "max.queue.size", "incremental.snapshot.chunk.size")]
    [InlineData("SqlServerConnector", "schema.history.internal", "schema.history.internal.file.filename")]
    [InlineData("S3SinkConnector", "storage.class", "schema.generator.class")]
    [InlineData("MqttSourceConnector", "confluent.license", "confluent.topic.bootstrap.servers", "task.class")]
    public void Keys_used_only_by_the_Java_connector_cause_no_warning(
        string plugin, params string[] keys) =>
        Assert.Empty(
            GetWarnings(new(keys.ToDictionary(key => key, string? (_) => "1")) { [ConnectorClassKey] = plugin }));

    [Theory]
    [InlineData("table.whitelist", "table.include.list")]
    [InlineData("column.blacklist", "column.exclude.list")]
    [InlineData("database.whitelist", "database.include.list")]
    public async Task A_deprecated_Debezium_list_setting_is_rejected_with_its_new_name(string key, string newName)
    {
        await using var connector = BuiltIn.FindConnector("MySqlConnector")!.Create<Connector>();
        var settings = new Dictionary<string, string?>
        {
            ["database.hostname"] = "db",
            ["database.user"] = "a",
            ["topic.prefix"] = "a",
            [key] = "b",
        };

        var problems = await connector.FindProblemsAsync(connector.Config.Parse(settings), default);

        Assert.Contains(problems, problem => problem.Message == $"{key} is not supported. Write {newName}.");
        Assert.NotNull(connector.Config.Find(newName));
    }

    [Fact]
    public void A_typo_in_a_built_in_connector_key_causes_a_warning_with_a_suggestion()
    {
        var random = new Random(1);
        foreach (var plugin in Connectors)
        {
            string[] keys = [.. plugin.Create<Connector>().Config.Select(key => key.Name)];
            var typos = random.GetItems(keys, TestProfile.IsNightly ? 50 : 4).Select(key => Typos.Of(key, random))
                .Except([.. keys, "topics"]).ToList();

            var warnings = GetWarnings(
                new(typos.ToDictionary(typo => typo, string? (_) => Secret))
                {
                    [ConnectorClassKey] = plugin.ClassName,
                });

            Assert.Equal(typos.Count, warnings.Count);
            Assert.All(
                warnings, warning => Assert.Matches("^Unknown setting '.*'. The nearest known one is '.*'.$", warning));
        }
    }

    [Fact]
    public void Documentation_examples_cause_no_warnings()
    {
        var pages = Checkout.ProjectsIn("src")
            .SelectMany(project => Directory.GetFiles(project, "*.md", SearchOption.AllDirectories))
            .Concat(Directory.GetFiles(Checkout.PathOf("docs"), "*.md", SearchOption.AllDirectories));
        var examples = pages.SelectMany(page => Example().Matches(File.ReadAllText(page)))
            .Select(match => JsonElement.Parse(match.Value).EnumerateObject())
            .Select(members => members.ToDictionary(member => member.Name, string? (member) => $"{member.Value}"))
            .Where(settings => BuiltIn.FindConnector(settings[ConnectorClassKey]!) is not null).ToList();

        Assert.InRange(examples.Count, 20, int.MaxValue);
        Assert.Empty(examples.SelectMany(GetWarnings));
    }

    [Fact]
    public void Every_documented_key_is_known_to_a_connector_of_its_project()
    {
        var documented =
            from project in Connectors.GroupBy(plugin => plugin.Type.Assembly.GetName().Name!["Milena.".Length..])
            from link in UserPage().Matches(File.ReadAllText(Checkout.InProject(project.Key, "README.md")))
            let page = Checkout.PathOf(link.Value)
            from table in SettingsTable().Matches(File.ReadAllText(page))
            from cell in table.Groups["first"].Captures
            from key in KeyInCell().Matches(cell.Value).Select(match => match.Groups[1].Value)
            select (Name: $"{project.Key}: {key}",
                IsKnown: project.Any(
                    plugin => GetWarnings(new() { [ConnectorClassKey] = plugin.ClassName, [key] = "" }) is []));

        var keys = documented.ToList();

        Assert.InRange(keys.Count, 200, int.MaxValue);
        Assert.Equal("", string.Join('\n', keys.Where(key => !key.IsKnown).Select(key => key.Name)));
    }

    private static List<string> GetWarnings(Dictionary<string, string?> settings)
    {
        var connector = BuiltIn.FindConnector(settings[ConnectorClassKey]!)!.Create<Connector>();
        return
        [
            .. ConnectorKeys.Check(connector, settings, BuiltIn, new ConnectOptions().Settings)
                .Select(warning => warning.Message),
        ];
    }

    private static IEnumerable<string?> WarningsOf(JsonElement response) =>
        response.GetProperty("warnings").EnumerateArray().Select(warning => warning.GetProperty("message").GetString());

    /// <summary>Matches a flat JSON object whose first member is "connector.class".</summary>
    [GeneratedRegex("""\{\s*"connector\.class"(?:"(?:[^"\\]|\\.)*"|[^"}])*\}""")]
    private static partial Regex Example();

    [GeneratedRegex(@"docs/connect/[\w-]+\.md")]
    private static partial Regex UserPage();

    /// <summary>Matches a Markdown table of settings, capturing the first cell of each row.</summary>
    [GeneratedRegex(@"^\| Setting \|.*\n(?:\|(?<first>[^|]*)\|.*\n)+", RegexOptions.Multiline)]
    private static partial Regex SettingsTable();

    [GeneratedRegex(@"`([a-z]\w*(?:\.[a-z]\w*)+)`")]
    private static partial Regex KeyInCell();
}
