using Milena.Host.Configuration;
using Milena.Node;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Kafka's <c>config.providers</c> in a node's own file.</summary>
public sealed class ConfigProviderTests : IDisposable
{
    private const string Providers = """
        config.providers=file,dir,env
        config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
        config.providers.file.param.allowed.paths=FOLDER/secrets.properties
        config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
        config.providers.dir.param.allowed.paths=FOLDER/open
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
        config.providers.env.param.allowlist.pattern=MY_.*

        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secrets-").FullName;

    public ConfigProviderTests()
    {
        Write("secrets.properties", "store=old\nstore = hunter2\\\\ \\\n  and more\n");
        Write("open/key", "hunter2\n");
        Write("opened/key", "hunter2");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void File_directory_and_environment_providers_resolve_settings_of_all_types()
    {
        var configuration = Load("""
            ssl.keystore.password=${file:FOLDER/secrets.properties:store}
            ssl.key.password=${dir:FOLDER/open:key}
            listener.name.clients.plain.sasl.jaas.config=Module required password="${env:MY_SECRET}" other="${vault:a:b}";
            num.partitions=${env:MY_NUMBER}
            milena.node-id=${env:MY_NUMBER}
            """);
        Assert.Equal(@"hunter2\ and more", configuration.Kafka.Find("ssl.keystore.password"));
        Assert.Equal("hunter2", configuration.Kafka.Find("ssl.key.password"));
        Assert.Equal(
            """Module required password="hunter2" other="${vault:a:b}";""",
            configuration.Kafka.Find("listener.name.clients.plain.sasl.jaas.config"));
        Assert.Equal((7, 7), (configuration.Kafka.GetInt("num.partitions"), configuration.NodeId));
        Assert.Empty(configuration.Warnings);
    }

    [Theory]
    [InlineData("ssl.key.password=${file:FOLDER/secrets.properties:none}", "secrets.properties:none} is not there")]
    [InlineData("ssl.key.password=${env:MY_NOTHING}", "${env:MY_NOTHING} is not there")]
    [InlineData("ssl.key.password=${env:NOT_MY_SECRET}", "allowlist.pattern allows")]
    [InlineData("ssl.key.password=${dir:FOLDER/opened:key}", "allowed.paths allows")]
    [InlineData("ssl.key.password=${dir:FOLDER/open/../opened:key}", "allowed.paths allows")]
    [InlineData("ssl.key.password=${dir:FOLDER/open:../opened/key}", "is not there")]
    [InlineData("num.partitions=${env:MY_SECRET}", "The setting num.partitions cannot be used")]
    [InlineData("milena.log-format=${env:MY_SECRET}", "is no value for milena.log-format")]
    [InlineData("config.providers.env.class=com.example.Vault", "is no value for config.providers.env.class")]
    [InlineData("config.providers=vault", "config.providers.vault.class is missing")]
    public void An_invalid_reference_or_provider_fails_startup_without_revealing_a_secret(string line, string reason)
    {
        var message = Assert.Throws<StartupException>(() => Load(line)).Message;
        Assert.Contains(reason, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_providers_a_reference_is_kept_as_literal_text() =>
        Assert.Equal(
            "${env:MY_SECRET}",
            Load("config.providers=\nssl.key.password=${env:MY_SECRET}").Kafka.Find("ssl.key.password"));

    private NodeConfiguration Load(string lines)
    {
        var file = Write(
            "server.properties",
            (Providers + lines).Replace("FOLDER", _folder.Replace('\\', '/'), StringComparison.Ordinal));
        return NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start", "--config", file]),
            [new("MY_SECRET", "hunter2"), new("NOT_MY_SECRET", "hunter2"), new("MY_NUMBER", "7")]);
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }
}
