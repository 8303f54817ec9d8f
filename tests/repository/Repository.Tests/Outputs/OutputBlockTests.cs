using Milena.Support;

namespace Milena.Repository.Tests.Outputs;

public sealed class OutputBlockTests : IDisposable
{
    private const string TwoCommands = """
        ```bash
        first kafka:9092
        ```

        ```output
        one
        ```

        ```bash
        silent
        ```

        ```bash
        second
        ```

        ```output
        ```

        """;

    private readonly string _file = Path.GetTempFileName();

    public OutputBlockTests() => File.WriteAllText(_file, TwoCommands);

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void An_output_block_belongs_to_the_block_before_it() =>
        Assert.Equal(["one\n", null, ""], new Page(_file).Blocks.Select(block => block.Output?.Text));

    [Fact]
    public void Writing_replaces_one_block_and_wraps_only_prose()
    {
        var prose = string.Join(' ', Enumerable.Repeat("word", 40));
        var row = $"name  {prose}";
        var printed = $"{prose}\n{row}\n";

        new Page(_file).Blocks[2].Output!.Write(printed);

        var blocks = new Page(_file).Blocks;
        var written = blocks[2].Output!;
        Assert.Equal("one\n", blocks[0].Output!.Text);
        Assert.Equal([139, 59, row.Length, 0], written.Text.Split('\n').Select(line => line.Length));
        Assert.True(written.Matches(printed));
    }

    [SkippableFact]
    public void A_command_that_prints_something_else_fails()
    {
        Skip.If(OutputBlock.IsUpdating, "An update accepts any output.");
        var block = new Page(_file).Blocks[0];
        using var right = new GuideShell("first() { echo one; }");
        using var warning = new GuideShell("first() { echo one; echo careful >&2; }");

        Assert.Equal("one\n", right.Run(block));
        var error = Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => warning.Run(block));
        Assert.Contains("careful", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Output_names_the_documented_address_instead_of_that_of_the_test()
    {
        var block = new Page(_file).Blocks[0].With("kafka:9092", "127.0.0.1:21000");

        Assert.Equal("source  kafka:9092", block.RestoreShownValues("source  127.0.0.1:21000"));
        Assert.Equal("kafka:9092       2", block.RestoreShownValues("127.0.0.1:21000  2"));
    }

    [Fact]
    public void No_output_block_of_the_manual_is_empty()
    {
        var outputs = Page.ListFilesBelow(Checkout.PathOf("docs"))
            .SelectMany(file => new Page(file).Blocks)
            .Select(block => block.Output)
            .OfType<OutputBlock>()
            .ToList();

        Assert.NotEmpty(outputs);
        Assert.DoesNotContain(outputs, output => output.Text.Length == 0);
    }
}
