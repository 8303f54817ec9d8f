using Milena.Connect.Api;

namespace Milena.Data.Integration.Tests.RoundTrips;

public sealed class ConnectDecimalTests
{
    [Theory]
    [InlineData("1E-2147483648")]
    [InlineData("1E2147483647")]
    [InlineData(".-5")]
    public void A_text_that_is_no_number_or_has_too_many_digits_is_refused(string text) =>
        Assert.False(BigDecimal.TryParse(text, out _));
}
