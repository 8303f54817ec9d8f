using Confluent.Kafka;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Does what README.md tells its reader to do.</summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class ReadmeTests
{
    private const string StartMark = "dotnet run";

    [Fact]
    public void The_README_has_no_untested_code_blocks()
    {
        Assert.Equal(["bash", "bash", "csharp"], Page.Readme.Blocks.Select(block => block.Language));
        // The second command needs no test of its own, because it is the command that runs these tests.
        var commands = Page.Readme.GetSingleBlock("bash", StartMark).Lines.Select(line => line.Command);
        Assert.Equal(["dotnet run -c Release --project src/Node -v m", "dotnet test Cluster.sln -c Release"], commands);
    }

    [Fact]
    public async Task The_start_command_starts_a_working_node_and_prints_the_console_URL()
    {
        var command = Page.Readme.GetSingleBlock("bash", StartMark).Lines.First().Command
            .Replace("Release", Checkout.Configuration, StringComparison.Ordinal).Split(' ');
        var console = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess { WorkingDirectory = Checkout.Root };
        node.StartCommand(
        [
            .. command, "--no-build", "--",
            "--data", node.Data, "--listen", node.Address, "--cluster-listen", "127.0.0.1:0", "--console-listen",
            console,
        ]);
        node.AwaitOutput("  try ");
        Assert.Matches($"(?m)^  console +http://{console}$", node.Greeting);
        await ConfluentClient.AssertServesAsync(node.Address);
    }

    [SkippableFact]
    public void A_record_that_is_written_is_read()
    {
        Clients.Require("kcat", "apt-get install kcat");
        using var reader = new ReaderOfGuide();
        Assert.Equal("hello\n", reader.Run(Page.Readme.GetSingleBlock("bash", "kcat -b")));
    }

    [Fact]
    public async Task The_CSharp_block_compiles_and_prints_the_order()
    {
        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);
        var output = await CSharpProgram.RunAsync(Page.Readme.GetSingleBlock("csharp", Page.Address).At(node).Text);
        Assert.Equal("alice: 2 apples" + Environment.NewLine, output);
    }

    [Fact]
    public void The_bundled_librdkafka_is_loaded_instead_of_the_system_library()
    {
        Assert.StartsWith(
            typeof(Library).Assembly.GetName().Version!.ToString(2),
            ConfluentClient.NativeVersion,
            StringComparison.Ordinal);
    }
}
