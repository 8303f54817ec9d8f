using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests the example configuration files and the systemd unit.</summary>
[Trait("Set", "Full")]
public sealed partial class ExampleTests
{
    private static string Configurations => Path.Combine(AppContext.BaseDirectory, "config");

    public static TheoryData<string> Examples() =>
        new(Directory.GetFiles(Configurations, "*.conf").Select(path => Path.GetFileName(path)));

    [Theory]
    [MemberData(nameof(Examples))]
    public async Task Each_example_configuration_starts_a_working_node(string file)
    {
        using var node = new NodeProcess().Start("--config", Path.Combine(Configurations, file));
        await ConfluentClient.AssertServesAsync(node.Address);
    }

    [Fact]
    public async Task A_Kafka_configuration_starts_a_node_that_warns_about_ignored_settings()
    {
        using var node = new NodeProcess();
        var file = Path.Combine(node.Data, "server.properties");
        var controller = FreePorts.One();
        await File.WriteAllTextAsync(file, $"""
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:{controller}
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://{node.Address},CONTROLLER://localhost:{controller}
            advertised.listeners=PLAINTEXT://{node.Address}
            num.io.threads=8
            zookeeper.connect=localhost:2181
            """);
        node.Start("--config", file);
        await ConfluentClient.AssertServesAsync(node.Address);
        Assert.All(
            [
                "process.roles",
                "controller.quorum.voters",
                "controller.listener.names",
                "num.io.threads",
                "zookeeper.connect",
            ],
            name => node.AwaitMatch($"Warning .*{Regex.Escape(name)}"));
    }

    [Fact]
    public void The_unit_starts_the_program_with_options_that_exist()
    {
        var command = UnitSetting("ExecStart").Split(' ');
        var help = Clients.Run(NodeProcess.Program, null, ["--help"]);
        Assert.Equal("milena", Path.GetFileName(command[0]));
        Assert.Contains($"usage: milena [{command[1]}]", help, StringComparison.Ordinal);
        var options = command.Where(word => word.StartsWith("--", StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(options);
        Assert.All(options, option => Assert.Matches($@"(?m)^\s+{Regex.Escape(option)}\s", help));
    }

    [Fact]
    public void The_unit_keeps_its_data_in_the_directory_that_systemd_makes_for_it()
    {
        var command = UnitSetting("ExecStart").Split(' ');
        Assert.Equal($"/var/lib/{UnitSetting("StateDirectory")}", command[Array.IndexOf(command, "--data") + 1]);
    }

    [Fact]
    public void The_systemd_unit_does_not_restart_after_a_configuration_error()
    {
        var (exitCode, _) = NodeProcess.RunToFailure("start", "--set", "num.partitions=many");
        Assert.Equal($"{exitCode}", UnitSetting("RestartPreventExitStatus"));
    }

    private static string UnitSetting(string name)
    {
        var unit = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "deploy", "milena.service"));
        var setting = Assert.Single(Setting().Matches(unit), match => match.Groups["name"].Value == name);
        return setting.Groups["value"].Value.Trim();
    }

    [GeneratedRegex(@"^(?<name>\w+)=(?<value>.*)$", RegexOptions.Multiline)]
    private static partial Regex Setting();
}
