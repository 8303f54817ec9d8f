using System.Text;
using Milena.Cli;
using Milena.Platform.Text;

namespace Milena.Operations.Tests.Cli;

public sealed class PipedInputTests
{
    [Fact]
    public void A_last_line_without_a_line_break_is_withheld_after_a_signal()
    {
        using var input = OpenPipe("100205\n100", new CancellationToken(canceled: true));
        using var lines = new TextLines(input);

        Assert.Equal("100205", lines.ReadLine());
        Assert.Throws<OperationCanceledException>(lines.ReadLine);
    }

    [Theory]
    [InlineData("100205\n100", false)]
    [InlineData("100205\n100\n", true)]
    [InlineData("100205\r\n100\r\n", true)]
    public void Any_other_last_line_is_read(string text, bool isStopped)
    {
        using var input = OpenPipe(text, new CancellationToken(isStopped));
        using var lines = new TextLines(input);

        Assert.Equal("100205", lines.ReadLine());
        Assert.Equal("100", lines.ReadLine());
        Assert.Null(lines.ReadLine());
    }

    private static PipedInput OpenPipe(string text, CancellationToken stopped) =>
        new(new MemoryStream(Encoding.UTF8.GetBytes(text)), stopped);
}
