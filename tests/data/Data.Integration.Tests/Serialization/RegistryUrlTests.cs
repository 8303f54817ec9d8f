using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

public sealed class RegistryUrlTests
{
    [Fact]
    public void The_error_for_a_malformed_url_omits_its_password()
    {
        var error = Assert.Throws<FormatException>(() => new SchemaRegistryClient("htp://name:hunter2@127.0.0.1"));

        Assert.DoesNotContain("hunter2", error.Message, StringComparison.Ordinal);
    }
}
