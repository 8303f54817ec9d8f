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
    public void Each_block_of_code_is_one_that_a_test_runs()
    {
        Assert.Equal(["bash", "bash", "csharp"], Page.Readme.Blocks.Select(block => block.Language));
        // The second command needs no test of its own, because it is the command that runs these tests.
        var commands = Page.Readme.TheBlock("bash", StartMark).Lines.Select(line => line.Command);
        Assert.Equal(["dotnet run -c Release --project src/Node -v m", "dotnet test Cluster.sln -c Release"], commands);
    }

    [Fact]
    public async Task The_command_that_starts_a_node_starts_one_that_names_its_console_and_takes_a_client()
    {
        var command = Page.Readme.TheBlock("bash", StartMark).Lines.First().Command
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
        Clients.Need("kcat", "apt-get install kcat");
        using var reader = new ReaderOfGuide();
        Assert.Equal("hello\n", reader.Run(Page.Readme.TheBlock("bash", "kcat -b")));
    }

    [Fact]
    public async Task The_CSharp_block_compiles_and_prints_the_order()
    {
        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);
        var output = await CSharpProgram.RunAsync(Page.Readme.TheBlock("csharp", Page.Address).At(node).Text);
        Assert.Equal("alice: 2 apples" + Environment.NewLine, output);
    }

    [Fact]
    public void The_native_library_is_the_one_of_the_package_and_not_the_systems()
    {
        Assert.StartsWith(
            typeof(Library).Assembly.GetName().Version!.ToString(2),
            ConfluentClient.NativeVersion,
            StringComparison.Ordinal);
    }
}
