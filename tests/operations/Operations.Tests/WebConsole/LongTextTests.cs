using Milena.WebConsole.Components.Pages.Connectors;

namespace Milena.Operations.Tests.WebConsole;

public sealed class LongTextTests
{
    [Fact]
    public void A_cut_does_not_split_a_surrogate_pair() =>
        Assert.DoesNotContain(LongText.Cut("a😀b", max: 2), char.IsSurrogate);
}
