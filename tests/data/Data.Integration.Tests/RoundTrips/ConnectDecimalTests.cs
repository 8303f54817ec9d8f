using Milena.Connect.Api;

namespace Milena.Data.Integration.Tests.RoundTrips;

public sealed class ConnectDecimalTests
{
    [Theory]
    [InlineData("1E-2147483648")]
    [InlineData("1E2147483647")]
    [InlineData(".-5")]
    public void TryParse_rejects_malformed_numbers_and_extreme_exponents(string text) =>
        Assert.False(BigDecimal.TryParse(text, out _));
}
