using System.Net;
using System.Net.Sockets;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

/// <summary>Tests the error messages for invalid command lines, without a broker.</summary>
public sealed class UsageErrorTests
{
    [Theory]
    [InlineData("Unknown command 'topics'. Did you mean 'milena topic'? Try: milena --help", "topics")]
    [InlineData("A command is missing behind 'topic'. Try: milena topic --help", "topic")]
    [InlineData(
        "'topic drop' is no command. Did you mean 'milena topic delete'? Try: milena topic --help", "topic", "drop")]
    [InlineData("TOPIC is missing. Try: milena topic create --help", "topic", "create")]
    [InlineData("'b' is not expected. Try: milena topic list --help", "topic", "list", "a", "b")]
    [InlineData("Unknown option '--all'. Try: milena topic list --help", "topic", "list", "--all")]
    [InlineData(
        "--partitions cannot be 'many'. Try: milena topic create --help", "topic", "create", "a", "--partitions",
        "many")]
    [InlineData(
        "The option --partitions needs a value. Try: milena topic create --help", "topic", "create", "a",
        "--partitions")]
    [InlineData(
        "--output is table or json, not 'xml'. Try: milena topic list --help", "topic", "list", "--output", "xml")]
    [InlineData(
        "KEY=VALUE is expected, such as retention.ms=86400000, not 'retention.ms'.", "topic", "create", "a", "--set",
        "retention.ms")]
    [InlineData("Unknown option '--dry-run'.", "topic", "delete", "--dry-run", "--yes", "--", "a")]
    [InlineData("The option --yes takes no value.", "topic", "delete", "a", "--yes=no")]
    [InlineData("--partitions cannot be ''.", "topic", "create", "a", "--partitions=", "3")]
    [InlineData("The file none.properties cannot be read: ", "topic", "list", "--config", "none.properties")]
    [InlineData("'http:' is no address of a broker, such as localhost:9092.", "topic", "list", "--server", "http:")]
    public async Task A_usage_error_is_one_line_with_a_hint(string message, params string[] arguments)
    {
        var run = await Run.OfAsync(arguments);
        Assert.Equal((ExitCodes.Usage, ""), (run.ExitCode, run.Output));
        Assert.StartsWith($"milena: {message}", run.Errors);
        Assert.Equal(run.Errors.Length - 1, run.Errors.IndexOf('\n'));
    }

    [Fact]
    public async Task A_cluster_that_cannot_be_reached_is_reported_at_once()
    {
        // Bound and not listening: connections are refused, and no other process gets the port.
        using var unused = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        unused.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var server = $"{unused.LocalEndPoint}";
        var run = await Run.OfAsync(["topic", "list", "--server", server]);
        Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
        Assert.StartsWith($"milena: No broker responds at {server}: ", run.Errors);
        Assert.EndsWith("Start a node with 'milena start', or name a broker with --server HOST:PORT.\n", run.Errors);
    }

    /// <remarks>
    /// Simulates a suspended node: the operating system accepts the connection, but no response comes.
    /// </remarks>
    [Fact]
    public async Task An_unresponsive_broker_fails_after_the_request_timeout()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var server = $"127.0.0.1:{((IPEndPoint)silent.LocalEndpoint).Port}";
        var settings = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(settings, "request.timeout.ms=500");
            var run = await Run.OfAsync(["topic", "list", "--server", server, "--config", settings]);
            Assert.Equal(ExitCodes.Unreachable, run.ExitCode);
            Assert.StartsWith($"milena: No broker responds at {server}: nothing has come within 0.5 s. ", run.Errors);
        }
        finally
        {
            File.Delete(settings);
        }
    }

    [Fact]
    public async Task Each_command_has_a_help()
    {
        Assert.StartsWith("usage: milena topic COMMAND", (await Run.OfAsync(["topic", "--help"])).Succeeded());
        Assert.StartsWith(
            "usage: milena topic create TOPIC... [options]",
            (await Run.OfAsync(["topic", "create", "--help"])).Succeeded());
    }
}
