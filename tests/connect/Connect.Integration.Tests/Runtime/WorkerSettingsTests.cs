using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Model;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>Tests worker-level settings.</summary>
public sealed class WorkerSettingsTests
{
    private static readonly Dictionary<string, string?> ConnectorOverrides = new()
    {
        ["producer.override.linger.ms"] = "7",
        ["producer.override.sasl.mechanism"] = "PLAIN"
    };

    [Fact]
    public void Connector_client_overrides_take_precedence_over_worker_settings()
    {
        var worker = new Dictionary<string, string?>
        {
            ["producer.linger.ms"] = "5",
            ["producer.compression.type"] = "zstd",
            ["consumer.max.poll.records"] = "9"
        };
        var producer = ClientSettings.ReadProducerOptions(
            new Dictionary<string, string?> { ["producer.override.linger.ms"] = "7" }, worker);
        Assert.Equal((TimeSpan.FromMilliseconds(7), CompressionCodec.Zstd), (producer.Linger, producer.Compression));
        Assert.Equal(9, ClientSettings.ReadConsumerOptions(new Dictionary<string, string?>(), worker).MaxBatchRecords);
    }

    [Theory]
    [InlineData(null, "")]
    [InlineData("All", "")]
    [InlineData("None", "linger.ms, sasl.mechanism")]
    [InlineData("org.apache.kafka.connect.connector.policy.PrincipalConnectorClientConfigOverridePolicy", "linger.ms")]
    [InlineData("Allowlist", "sasl.mechanism")]
    public void The_override_policy_determines_which_client_settings_a_connector_may_override(
        string? policy, string rejected)
    {
        var worker = new Dictionary<string, string?>
        {
            ["connector.client.config.override.policy"] = policy,
            ["connector.client.config.override.allowlist"] = "acks, linger.ms"
        };
        var problems = OverridePolicy.Of(worker).FindProblems(ConnectorOverrides);
        Assert.Equal(
            rejected,
            string.Join(
                ", ",
                problems.Select(problem => problem.Name["producer.override.".Length..]).Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void An_unknown_override_policy_is_rejected() =>
        Assert.Throws<ConfigException>(
            () => OverridePolicy.Of(
                new Dictionary<string, string?> { ["connector.client.config.override.policy"] = "Some" }));

    [Fact]
    public void A_secret_file_that_is_not_UTF_8_is_rejected_with_its_line()
    {
        var file = Path.GetTempFileName();
        var providers = new ConfigProviders(
            new Dictionary<string, string?>
            {
                ["config.providers"] = "file",
                ["config.providers.file.class"] = "FileConfigProvider",
            });
        try
        {
            File.WriteAllText(file, "# shop\r\npassword=Jürgen\r\n", System.Text.Encoding.Latin1);
            var error = Assert.Throws<ConfigException>(
                () => providers.Resolve(new Dictionary<string, string?> { ["key"] = $"${{file:{file}:password}}" }));
            Assert.Contains(
                $"{file}:password}} cannot be read: Line 2 is not in UTF-8.", error.Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <remarks>Otherwise users that may create connectors could read the node's working directory.</remarks>
    [Fact]
    public void A_secret_reference_without_a_valid_path_is_rejected()
    {
        var providers = new ConfigProviders(new Dictionary<string, string?>
        {
            ["config.providers"] = "file,directory",
            ["config.providers.file.class"] = "org.apache.kafka.common.config.provider.FileConfigProvider",
            ["config.providers.directory.class"] = "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
            ["config.providers.directory.param.allowed.paths"] = "/run/secrets",
        });
        var name = $"{Guid.NewGuid():N}.txt";
        File.WriteAllText(name, "password=hammer");
        try
        {
            foreach (var reference in new[]
            {
                $"${{directory:{name}}}",
                $"${{directory::{name}}}",
                $"${{file:{name}}}",
                "${file:\0:password}",
            })
            {
                Assert.Throws<ConfigException>(
                    () => providers.Resolve(new Dictionary<string, string?> { ["password"] = reference }));
            }
        }
        finally
        {
            File.Delete(name);
        }
    }

    [Fact]
    public void A_configuration_of_Kafkas_worker_is_understood()
    {
        var options = ConnectOptions.Of(new Dictionary<string, string?>
        {
            ["group.id"] = "shop",
            ["config.storage.topic"] = "shop-configs",
            ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
            ["offset.flush.interval.ms"] = "10000",
        });
        Assert.Equal(
            ("shop", "shop-configs", "connect-offsets", "10000"),
            (options.Group, options.ConfigTopic, options.OffsetTopic, options.Settings["offset.flush.interval.ms"]));
        // Kafka's converter writes schemas unless it is configured not to.
        Assert.False(options.Settings.ContainsKey("value.converter.schemas.enable"));
        Assert.Equal("false", options.Settings["key.converter.schemas.enable"]);
    }

    [Theory]
    [InlineData("30000", "5000", 30_000, 5000)]
    [InlineData("1", "5000", 6000, 2000)]
    [InlineData("", "", 10_000, 3000)]
    public void The_session_timeout_and_heartbeat_interval_take_effect_within_their_ranges(
        string session, string heartbeat, int sessionMs, int heartbeatMs)
    {
        var options = ConnectOptions.Of(new Dictionary<string, string?>
        {
            ["session.timeout.ms"] = session,
            ["heartbeat.interval.ms"] = heartbeat,
        });

        Assert.Equal(sessionMs, options.SessionTimeout.TotalMilliseconds);
        Assert.Equal(heartbeatMs, options.HeartbeatInterval.TotalMilliseconds);
        Assert.Null(ConnectOptions.CheckKey("connect.", "connect.session.timeout.ms"));
    }

    [Fact]
    public void A_session_timeout_that_is_no_number_is_refused()
    {
        var error = Assert.Throws<Api.ConfigException>(
            () => ConnectOptions.Of(new Dictionary<string, string?> { ["session.timeout.ms"] = "soon" }));

        Assert.Contains("session.timeout.ms", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Log_level_changes_apply_to_existing_loggers()
    {
        using var lines = new CapturedLogs();
        using var logs = new LogLevels(lines, LogLevel.Warning);
        var task = logs.CreateLogger("Milena.Connect.shop-0");
        var other = logs.CreateLogger("Milena.Http");
        Assert.Equal((false, false), (task.IsEnabled(LogLevel.Debug), other.IsEnabled(LogLevel.Debug)));

        Assert.Contains("Milena.Connect.shop-0", logs.Set("org.apache.kafka.connect", LogLevel.Debug));
        Assert.Equal((true, false), (task.IsEnabled(LogLevel.Debug), other.IsEnabled(LogLevel.Debug)));

        logs.Set("Milena.Connect.shop-0", LogLevel.Error);
        Assert.False(task.IsEnabled(LogLevel.Warning));
        logs.Set("root", LogLevel.Information);
        Assert.Equal((true, true), (task.IsEnabled(LogLevel.Information), other.IsEnabled(LogLevel.Information)));
        Assert.Null(logs.FindLoggerLevel("nothing"));
    }
}
