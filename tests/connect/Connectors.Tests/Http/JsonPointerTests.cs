using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connectors.Http;

namespace Milena.Connectors.Tests.Http;

public sealed class JsonPointerTests
{
    private static readonly JsonElement Document =
        JsonElement.Parse("""{"items":[{"id":1},{"id":2}],"empty":[],"a/b~":3,"\u00fc":4}""");

    [Theory]
    [InlineData("/items/1/id", "2")]
    [InlineData("/a~1b~0", "3")]
    [InlineData("/ü", "4")]
    [InlineData("/items/2", null)]
    [InlineData("/items/id", null)]
    [InlineData("/items/0/id/more", null)]
    [InlineData("/empty/-", null)]
    public void A_pointer_finds_its_element_or_nothing(string pointer, string? expected) =>
        Assert.Equal(expected, JsonPointer.Parse(pointer).Find(Document)?.GetRawText());

    [Fact]
    public void A_bare_tilde_is_refused() =>
        Assert.Contains("~0", Assert.Throws<ConfigException>(() => JsonPointer.Parse("/a~b")).Message);
}
