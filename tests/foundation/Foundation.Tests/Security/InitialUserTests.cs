using Milena.Security.Authentication;

namespace Milena.Foundation.Tests.Security;

public class InitialUserTests
{
    [Theory]
    [InlineData("SCRAM-SHA-512=[name=admin,password=secret]", "secret")]
    [InlineData("SCRAM-SHA-256=[name=admin,password=se=cret,iterations=8192]", "se=cret")]
    [InlineData("SCRAM-SHA-256=[name=\"admin\",password=\"se,cret]\"]", "se,cret]")]
    [InlineData("SCRAM-SHA-256=[name=admin,salt=\"AAEC\",password=secret]", "secret")]
    public void Parse_accepts_the_add_scram_syntax_of_Kafka(string text, string password)
    {
        var user = InitialUser.Parse(text);
        Assert.Equal(("admin", true), (user.Name, user.Credential.IsOf(user.Hash, password)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("admin:topsecret")]
    [InlineData("PLAIN=[name=admin,password=topsecret]")]
    [InlineData("SCRAM-SHA-256=[password=topsecret]")]
    [InlineData("SCRAM-SHA-256=[name=admin]")]
    [InlineData("SCRAM-SHA-256=[name=admin,password=topsecret,iterations=1]")]
    [InlineData("SCRAM-SHA-256=[name=admin,password=topsecret,extra=1]")]
    [InlineData("SCRAM-SHA-256=[name=admin,password=topsecret,password=topsecret]")]
    [InlineData("SCRAM-SHA-256=[name=admin,saltedpassword=topsecret]")]
    [InlineData("SCRAM-SHA-256=[name=admin,salt=AAEC,saltedpassword=AAEC]")]
    [InlineData("SCRAM-SHA-256=[name=admin,password=\"topsecret]")]
    public void Parse_rejects_invalid_input_without_revealing_the_password(string text) =>
        Assert.DoesNotContain("topsecret", Assert.Throws<FormatException>(() => InitialUser.Parse(text)).Message);
}
