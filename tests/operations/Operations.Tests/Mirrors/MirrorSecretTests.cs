using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

public sealed class MirrorSecretTests
{
    [Theory]
    [InlineData("plain")]
    [InlineData("two words")]
    [InlineData("a/slash")]
    [InlineData("an@at")]
    public void The_password_in_an_address_is_neither_shown_nor_repeated_in_an_error(string password)
    {
        var address = $"http://ada:{password}@registry:8081";
        Assert.Equal("http://registry:8081", MirrorSettings.Shown("schemas.url", address));
        var settings = new MirrorSettings(new Dictionary<string, string> { ["schemas.url"] = address });
        Assert.Equal("http://registry:8081 does not answer.", settings.Hide($"{address} does not answer."));
    }
}
