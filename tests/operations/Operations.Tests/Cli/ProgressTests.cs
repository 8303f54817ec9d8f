using Milena.Cli;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

public sealed class ProgressTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_bar_is_drawn_only_on_a_screen_and_its_label_is_no_markup(bool hasScreen)
    {
        using var errors = new StringWriter();
        using (var bar = new Progress(new Terminal(TextWriter.Null, errors) { HasScreen = hasScreen }, "[red]"))
        {
            bar.Report(1, total: 1);
            bar.Hide();
            bar.Report(1, total: 4);
        }

        Assert.Equal(hasScreen, errors.ToString().Contains("[red]", StringComparison.Ordinal));
    }
}
