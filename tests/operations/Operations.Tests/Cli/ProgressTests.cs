using Milena.Cli;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

public sealed class ProgressTests
{
    private const int Reports = 10_000;

    [Theory]
    [InlineData(1)]
    [InlineData(Reports)]
    public void A_bar_that_has_been_full_is_not_redrawn_for_each_report(int laterTotal)
    {
        using var screen = new StringWriter();
        using var bar = new Progress(new Terminal(TextWriter.Null, screen) { HasScreen = true }, "Copying", total: 1);
        bar.Report(1);

        bar.Total = laterTotal;
        for (var done = 2; done <= Reports; done++)
        {
            bar.Report(done);
        }

        var drawn = screen.ToString().Split('\r', StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(drawn.Length, 1, Reports / 2);
        Assert.Contains("100", drawn[^1], StringComparison.Ordinal);
    }
}
