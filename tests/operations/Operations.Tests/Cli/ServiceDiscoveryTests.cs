using Milena.Cli.Services;
using Milena.Commands;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Operations.Services;

namespace Milena.Operations.Tests.Cli;

[Collection(nameof(WholeNode))]
[Trait("Set", "Full")]
public sealed class ServiceDiscoveryTests(WholeNode node)
{
    [Theory]
    [InlineData("schema", "subjects")]
    [InlineData("connect", "status")]
    [InlineData("connect", "list", "--worker", "auto")]
    [InlineData("sql", "-e", "SHOW STREAMS;")]
    public async Task A_file_that_names_only_the_brokers_finds_each_service(params string[] command)
    {
        var run = await RunAsync(command, $"bootstrap.servers={node.Server}\nbasic.auth.user.info={WholeNode.Login}");

        Assert.DoesNotContain("not found through the brokers", run.Errors);
        Assert.DoesNotContain("Nothing is installed in /", run.Errors);
        Assert.True(run.ExitCode == ExitCodes.Success, run.Errors);
    }

    [Theory]
    [InlineData("schema.registry.url", "schema", "subjects")]
    [InlineData("connect.url", "connect", "list", "--worker", "auto")]
    [InlineData("ksql.url", "sql", "-e", "SHOW STREAMS;")]
    public async Task A_URL_in_the_file_overrides_the_brokers(string setting, params string[] command)
    {
        var url = $"http://{node.UnusedAddress}";

        var run = await RunAsync(command, $"bootstrap.servers={node.Server}\n{setting}={url},{url}");

        Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
        Assert.Contains(url, run.Errors);
    }

    [Fact]
    public async Task A_plug_in_command_stays_on_this_machine_unless_it_names_a_worker()
    {
        var run = await RunAsync(["connect", "list"], $"connect.url=http://{node.UnusedAddress}");

        Assert.Equal(ExitCodes.Success, run.ExitCode);
        Assert.Contains("add --worker auto", run.Errors);
    }

    [Theory]
    [InlineData(null, "node-1.example", "https://node-1.example:8083/")]
    [InlineData(null, "2001:db8::1", "https://[2001:db8::1]:8083/")]
    [InlineData("connect.example", "node-1.example", "https://connect.example:8083/")]
    [InlineData("127.0.0.1", "localhost", "https://localhost:8083/")]
    [InlineData("127.0.0.2", "localhost", "https://127.0.0.2:8083/")]
    [InlineData("127.0.0.1", "node-1.example", null)]
    public void An_endpoint_is_addressed_as_the_client_can_reach_it(string? host, string broker, string? expected) =>
        Assert.Equal(expected, new ServiceEndpoint("connect", "https", host, 8083).ToUrl(broker)?.AbsoluteUri);

    [Theory]
    [InlineData("https://node-1.example", true, true)]
    [InlineData("https://node-1.example", false, false)]
    [InlineData("http://node-1.example", true, false)]
    [InlineData("http://127.0.0.1", false, true)]
    public void Credentials_leave_the_machine_only_over_TLS(string url, bool brokersHaveTls, bool expected) =>
        Assert.Equal(expected, ServiceUrls.MayReceiveCredentials(new Uri(url), brokersHaveTls));

    private async Task<Run> RunAsync(string[] command, string settings)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var file = node.Write(settings, $"{Guid.NewGuid():N}.properties");
        var exitCode = await new CommandList(NodeModules.All, "test")
            .RunAsync([.. command, "--config", file], new Terminal(output, errors));
        return new Run(exitCode, output.ToString(), errors.ToString());
    }
}
