using System.Text;
using System.Text.RegularExpressions;
using Milena.Cli.Resources;
using Milena.Client;
using Milena.Commands;
using Milena.Operations.Resources;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

public sealed class ResourceFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Scalars_are_read_as_text_without_YAML_type_conversion()
    {
        string[] values =
        [
            "no", "010", "1e3", "null", "~", "0x1F", "1.10", "True", "2026-01-01", "1:30", "9223372036854775807",
            "${env:KEY}",
        ];
        var set = Read(
            $"cluster:\n  settings:\n{string.Concat(values.Select((value, at) => $"    s{at}: {value}\n"))}");
        Assert.Equal(values, set.Cluster!.Settings.Values.Select(value => value.Text));
    }

    [Fact]
    public void Strings_with_YAML_special_characters_round_trip()
    {
        string[] parts =
            [
                "", " ", "\n", "\r\n", "\t", "a", "no", "010", "#", ": ", "'", "\"", "\\", "<<", "- ", "*", "!", "{",
                "---", "ü", "😀", "\u0085",
            ];
        var ends = TestProfile.IsNightly ? parts : ["", "\n"];
        var texts = parts.SelectMany(part => parts.SelectMany(two => ends.Select(end => part + two + end)))
            .Append("\u2028\0\uFEFF")
            .Distinct();
        var settings = texts.ToDictionary(text => text, text => new Given(text));
        Assert.Equal(settings, Read(ResourceWriter.TextOf(new() { Cluster = new("", settings) })).Cluster!.Settings);
    }

    [Fact]
    public void Every_kind_of_rule_is_read_back_unchanged()
    {
        AclRule[] rules =
        [
            new(AclResourceType.Cluster, "kafka-cluster", "User:CN=a,O=b:c", AclOperation.AlterConfigs),
            new(AclResourceType.Topic, "eu-", "User:*", AclOperation.Read, AclPermission.Deny, AclPattern.Prefixed, "::1"),
            new(AclResourceType.Group, "a, b]", "Service:sql", AclOperation.All),
            new(AclResourceType.TransactionalId, "*", "User:no", AclOperation.TwoPhaseCommit),
            new(AclResourceType.DelegationToken, "x", "User:a", AclOperation.Describe),
            new(AclResourceType.User, "User:b", "User:a", AclOperation.CreateTokens),
        ];
        var text = ResourceWriter.TextOf(new() { Rules = [.. rules.Select(rule => new RuleResource(rule))] });
        Assert.Equal(rules, Read(text).Rules!.Select(rule => rule.Rule));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void A_file_from_Windows_is_read(string name)
    {
        File.WriteAllText(
            _file,
            "topics:\r\n  a:\r\n    settings:\r\n      milena.note: Größe\r\nsql: |\r\n  -- b\r\n  c;\r\n",
            Encoding.GetEncoding(name));
        var set = ResourceFile.Read(_file);
        Assert.Equal("Größe", set.Topics![0].Settings["milena.note"].Text);
        Assert.Equal([new SqlResource("c;", 7)], set.Sql);
    }

    [Fact]
    public void JSON_is_read_also_with_tabs_and_escapes()
    {
        var topic = Read(
            "{\n\t\"topics\": {\n\t\t\"a\":{\"partitions\":3,\"settings\":{\"b\":\"\\ud83d\\ude00\\/\"}}\n\t}\n}").Topics![0];
        Assert.Equal((3, "😀/"), (topic.Partitions, topic.Settings["b"].Text));
    }

    [Fact]
    public void Leading_and_trailing_document_separators_are_allowed() =>
        Assert.Single(Read("---\ntopics: {a: {}}\n---\n# The end.\n").Topics!);

    [Fact]
    public void An_empty_secret_file_is_rejected()
    {
        var empty = Path.GetTempFileName();
        try
        {
            var mistake = Assert.Throws<CommandException>(
                () => Read($"connectors: {{a: {{settings: {{password: {{file: '{empty}'}}}}}}}}"));
            Assert.EndsWith("which is empty.", mistake.Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(empty);
        }
    }

    [Fact]
    public void Anchors_share_settings() => Assert.Equal(
        [(3, 2), (6, 2)],
        Read("topics:\n  a: &usual {partitions: 3, replicas: 2}\n  b: {<<: *usual, partitions: 6}").Topics!
            .Select(topic => (topic.Partitions!.Value, topic.Replicas!.Value)));

    [Theory]
    [InlineData("", 1, "empty")]
    [InlineData("topic:\n  a: {}", 1, "'topic' is unknown")]
    [InlineData("topics:\n", 1, "For none, write {}")]
    [InlineData("topics:\n  a:\n    partition: 3", 3, "'partition' is unknown")]
    [InlineData("topics:\n  a: {}\n  b: {}\n  a: {}", 4, "already stands in line 2")]
    [InlineData("topics:\n  a:\n\tpartitions: 3", 3, "tab")]
    [InlineData("topics:\n  a:\n    partitions: 1e3", 3, "whole number")]
    [InlineData("topics:\n  a:\n    replicas: 65537", 3, "at most")]
    [InlineData("topics:\n  a b: {}", 2, "topic name")]
    [InlineData("topics:\n  a:\n    partitions:\u00A03\n    replicas: 1", 3, "no-break space")]
    [InlineData("cluster:\n  settings:\n    log.cleanup.policy: [compact, delete]", 3, "as a,b")]
    [InlineData("topics: {a: [", 1, "not valid YAML")]
    [InlineData("topics: {}\n---\nusers: {}", 2, "second document")]
    [InlineData("cluster:\n  settings:\n    a: #hunter2", 3, "no value")]
    [InlineData("cluster:\n  settings:\n    a: !hunter2 b", 3, "tag")]
    [InlineData("cluster:\n  settings:\n    a: *hunter2", 3, "anchor")]
    [InlineData("cluster:\n  settings:\n    a: &hunter2 b", 3, "anchor")]
    [InlineData("users:\n  a:\n    password: hunter2", 3, "does not stand in the file")]
    [InlineData("rules:\n  - user: a\n    allow: fly\n    topics: b", 3, "'fly'")]
    [InlineData("quotas:\n  - {user: a, limits: {}}\n  - {user: a, limits: {}}", 3, "Line 2 already")]
    [InlineData("schemas:\n  a:\n    schema: {type: string}", 3, "Put JSON in quotes")]
    [InlineData(
        "schemas:\n  a:\n    type: PROTOBUF\n    schema: >\n      message A {} // a\n      message B {}",
        4,
        "Write 'schema: |'")]
    [InlineData("sql:\n  -- a\n  b;", 1, "Write 'sql: |'")]
    public void A_mistake_is_named_with_its_line(string text, int line, string cause)
    {
        var message = Assert.Throws<CommandException>(() => Read(text)).Message;
        Assert.StartsWith($"{_file}, line {line}: ", message, StringComparison.Ordinal);
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Fact]
    public void SQL_in_any_YAML_scalar_style_is_read_completely_or_rejected()
    {
        string[] lines = ["a;", "b", "c;", "-- d", "e; -- f", "", "/* g */", "h `--` i;", "  j;", "😀;"];
        (string Before, string After)[] styles =
            [
                ("|\n", ""), (">\n", ""), (">- # k\n", ""), (">2\n", ""), ("\n", ""), ("'\n", "'"), ("\"\n", "\""),
                ("\n- >\n", ""), ("[\"\n", "\"]"),
            ];
        var random = new Random(1);
        var rejected = 0;
        for (var round = 0; round < 600; round++)
        {
            string[] script = [random.GetItems(["a;", "-- d"], 1)[0], .. random.GetItems(lines, random.Next(5))];
            var (before, after) = styles[round % styles.Length];
            var file =
                $"# 😀\nsql: {before}{string.Join('\n', script.Select(line => $"  {line}"))}{after}\ntopics: {{}}\n";
            try
            {
                var read = Read(file.ReplaceLineEndings(random.GetItems(["\n", "\r\n", "\r"], 1)[0])).Sql!;
                Assert.Equal(
                    StripCommentsAndWhitespace(string.Join('\n', script)),
                    StripCommentsAndWhitespace(string.Join('\n', read.Select(statement => statement.Statement))));
            }
            catch (CommandException e)
            {
                // Only styles that fold lines may be rejected, and only if a comment could swallow the next line.
                Assert.True(
                    before[0] != '|' && e.Message.EndsWith("Write 'sql: |'.", StringComparison.Ordinal),
                    $"{e.Message}\n{file}");
                Assert.Contains(script.SkipLast(1), line => line.Contains("-- ", StringComparison.Ordinal));
                rejected++;
            }
        }

        Assert.InRange(rejected, 100, 500);

        static string StripCommentsAndWhitespace(string sql) => Regex.Replace(sql, @"-- .*|/\* g \*/|\s", "");
    }

    [Fact]
    public void A_script_whose_lines_end_with_carriage_returns_is_read()
    {
        var script = $"{_file}.sql";
        File.WriteAllText(script, "-- a\rb;\r");
        try
        {
            Assert.Equal("b;", Assert.Single(Read($"sql: {{file: '{script}'}}").Sql!).Statement);
        }
        finally
        {
            File.Delete(script);
        }
    }

    [Fact]
    public void A_Latin1_file_is_rejected()
    {
        File.WriteAllText(_file, "topics:\n  a: {settings: {b: Größe}}", Encoding.Latin1);
        var mistake = Assert.Throws<CommandException>(() => ResourceFile.Read(_file));
        Assert.Contains("cannot be read: Line 2 is not in UTF-8", mistake.Message, StringComparison.Ordinal);
    }

    private ResourceSet Read(string text)
    {
        File.WriteAllText(_file, text);
        return ResourceFile.Read(_file);
    }
}
