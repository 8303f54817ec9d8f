using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>
/// No key in a node's file, options or environment is silently ignored: it is used, rejected or warned about.
/// </summary>
public sealed partial class UnknownSettingTests : IDisposable
{
    private const string Secret = "open-sesame";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-settings-");

    [Theory]
    [InlineData("ksql.servce.id", "ksql.service.id")]
    [InlineData("ksql.streams.num.stream.thread", "ksql.streams.num.stream.threads")]
    [InlineData("connect.offset.flush.intervall.ms", "connect.offset.flush.interval.ms")]
    [InlineData("connect.producer.lingr.ms", "connect.producer.linger.ms")]
    [InlineData("akka.loglevl", "akka.loglevel")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-sise", "akka.remote.dot-netty.tcp.maximum-frame-size")]
    [InlineData("akka.cluster.gossip-intervall", "akka.cluster.gossip-interval")]
    public void A_mistyped_service_key_causes_a_warning_with_a_suggestion(string key, string nearest)
    {
        string[] expected = [$"Unknown setting '{key}'. The nearest known one is '{nearest}'."];

        Assert.Equal(expected, Load(["--set", $"{key}={Secret}"]).Warnings);
        Assert.Equal(expected, Load(["--config", Write("node.conf", $"{key} = {Secret}")]).Warnings);
        Assert.Equal(expected, Load(["--config", Write("server.properties", $"{key}={Secret}")]).Warnings);
        Assert.Empty(Load(["--set", $"{nearest}=1"]).Warnings);
    }

    [Theory]
    [InlineData("milena.log-levl", "milena.log-level")]
    [InlineData("log-level", "milena.log-level")]
    [InlineData("milena.num.partitions", "num.partitions")]
    [InlineData("kafka.rest.rate.limit.enabled", "kafka.rest.rate.limit.enable")]
    public void A_mistyped_broker_key_is_rejected_with_a_suggestion(string key, string nearest) =>
        Assert.Equal(
            $"Unknown setting '{key}'. The nearest known one is '{nearest}'.",
            Assert.Throws<StartupException>(() => Load(["--set", $"{key}={Secret}"])).Message);

    [Theory]
    [InlineData("MILENA_LOG_LEVL", "MILENA_LOG_LEVEL")]
    [InlineData("milena_log_level", "MILENA_LOG_LEVEL")]
    [InlineData("MILENA_NUM_PARTITIONS", "KAFKA_NUM_PARTITIONS")]
    [InlineData("KAFKA_NUM_PARTITION", "KAFKA_NUM_PARTITIONS")]
    [InlineData("KAFKA_CFG_NUM_PARTITIONS", "KAFKA_NUM_PARTITIONS")]
    [InlineData("CONNECT_GROUP_IDD", "connect.group.id")]
    [InlineData("KSQL_SERVICE_ID", "ksql.service.id")]
    public void A_mistyped_variable_causes_a_warning_with_a_suggestion(string variable, string nearest)
    {
        var warning = Assert.Single(Load([], (variable, Secret)).Warnings);

        Assert.Contains(variable, warning, StringComparison.Ordinal);
        Assert.EndsWith($"The nearest known one is '{nearest}'.", warning, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("warn", LogLevel.Warning, 0)]
    [InlineData("warning", LogLevel.Warning, 0)]
    [InlineData("FATAL", LogLevel.Critical, 0)]
    [InlineData("off", LogLevel.None, 0)]
    [InlineData("info", LogLevel.Information, 0)]
    [InlineData("degub", LogLevel.Information, 1)]
    public void A_valid_log_level_is_applied_and_an_invalid_one_causes_a_warning(
        string name, LogLevel level, int warnings)
    {
        var configuration = Load([], ("MILENA_LOG_LEVEL", name));

        Assert.Equal((level, warnings), (configuration.Logging.Level, configuration.Warnings.Count));
    }

    [Fact]
    public void A_typo_in_any_variable_of_the_node_is_a_warning()
    {
        var random = new Random(1);
        var variables = new SettingNames(NodeModules.All).Keys.Select(SettingNames.ToVariableName).ToList();
        var typos = variables.Select(variable => Typos.Of(variable, random, "MILENA_".Length)).Except(variables)
            .Where(typo => !typo.StartsWith("MILENA_CLIENT_", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)
            .ToList();

        var warnings = Load([], [.. typos.Select(typo => (typo, Secret))]).Warnings;

        Assert.Equal(typos.Count, warnings.Count);
        Assert.All(
            typos.Zip(warnings),
            pair => Assert.StartsWith(
                $"Unknown variable '{pair.First}'. The nearest known one is 'MILENA_", pair.Second));
    }

    [Fact]
    public void Variables_of_other_programs_and_variables_referenced_by_the_file_cause_no_warning()
    {
        var file = Write("node.conf", """
            kafka {
              "broker.rack" = ${MILENA_RACK}
              "ssl.key.password" = "${env:MILENA_SECRET}"
              "config.providers" = env
              "config.providers.env.class" = EnvVarConfigProvider
            }
            akka.actor.deployment { "/my/actor" { dispatcher = mine } }
            """);

        var configuration = Load(
            ["--config", file],
            ("MILENA_RACK", "north"),
            ("MILENA_SECRET", Secret),
            ("MILENA_SERVER", "a:1"),
            ("KAFKA_HEAP_OPTS", "-Xmx1G"),
            ("KAFKA_TOPIC", "a"),
            ("MILENA_PORT", "tcp://a:9092"),
            ("MILENA_PORT_9092_TCP_ADDR", "a"),
            ("CONNECT_SERVICE_HOST", "a"),
            ("KSQL_SERVICE_PORT_HTTP", "1"));

        Assert.Empty(configuration.Warnings);
        Assert.Equal("north", configuration.Kafka.GetString("broker.rack"));
        Assert.Equal("mine", configuration.Akka.GetString("akka.actor.deployment.\"/my/actor\".dispatcher"));
    }

    [Fact]
    public void A_secret_accidentally_parsed_as_a_key_is_hidden_in_the_warning()
    {
        var file = Write(
            "server.properties",
            $"ssl.key.password\\={Secret}\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7\n");

        Assert.Equal(
            ["Unknown setting 'ssl.key.password...'.", "Unknown setting '...'."],
            Load(["--config", file]).Warnings.Select(FirstSentence));

        static string FirstSentence(string warning) => warning.Split(" The nearest")[0];
    }

    [Fact]
    public void Shipped_config_files_and_documented_keys_and_variables_cause_no_warning()
    {
        var files = Directory.GetFiles(Checkout.PathOf("config"), "*.conf", SearchOption.AllDirectories);

        // Only the program itself can start a child process. Within the test's process, that setting warns.
        const string NoChild = "milena.services.child-process=false";
        Assert.All(files, file => Assert.Empty(Load(["--config", file, "--set", NoChild]).Warnings));

        var pages = ((string[])["deploy", "docs"])
            .SelectMany(folder => Directory.GetFiles(Checkout.PathOf(folder), "*", SearchOption.AllDirectories))
            .Concat(files).Append(Checkout.PathOf("README.md"))
            .Concat(Directory.GetFiles(Checkout.InProject("Sql"), "README.md", SearchOption.AllDirectories))
            .Append(Checkout.InProject("Sql.Server", "README.md"));
        var text = string.Concat(pages.Select(File.ReadAllText));
        var keys = DocumentedKey().Matches(text).Select(match => match.Groups["key"].Value).Distinct().ToList();
        Assert.Contains("ksql.max.push.queries", keys);
        Assert.Empty(Load([.. keys.SelectMany(key => new[] { "--set", $"{key}=1" })]).Warnings);

        var variables = DocumentedVariable()
            .Matches(text)
            .Select(match => match.Value)
            .Distinct()
            .Select(name => KeyValuePair.Create(name, "1"));
        Assert.Empty(new GivenSettings(CommandLine.Parse(NodeModules.All, []), variables).Warnings);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static NodeConfiguration Load(string[] arguments, params (string Name, string Value)[] environment) =>
        NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, arguments),
            environment.Select(variable => KeyValuePair.Create(variable.Name, variable.Value)));

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>
    /// Matches service keys after "--set", and ksql keys in backticks other than those in the lookahead.
    /// </summary>
    [GeneratedRegex(
        @"--set (?<key>(ksql|connect|akka)\.[a-z._-]+)=|`(?<key>ksql\.(?!url|migrations|server\.url|auth)[a-z._]+[a-z])[`=]")]
    private static partial Regex DocumentedKey();

    [GeneratedRegex(@"\b(MILENA|KAFKA)_[A-Z0-9_]*[A-Z]\b")]
    private static partial Regex DocumentedVariable();
}
