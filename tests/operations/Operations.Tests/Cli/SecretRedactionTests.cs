using Milena.Operations;

namespace Milena.Operations.Tests.Cli;

public sealed class SecretRedactionTests
{
    [Theory]
    [InlineData("jdbc:oracle:thin:scott/hunter2@db:1521/a")]
    [InlineData("jdbc:sqlserver://db;password={a;hunter2};b=c")]
    [InlineData("Host=db; Password = hunter2")]
    [InlineData("AccountName=a;AccountKey=hunter2==;b=c")]
    [InlineData("Endpoint=sb://a/;SharedAccessKeyName=b;SharedAccessKey=hunter2")]
    [InlineData("https://a/b?sv=1&sig=hunter2")]
    [InlineData("mongodb://me:a/hunter2@db")]
    [InlineData("redis://:a@hunter2@db")]
    [InlineData("jdbc:sqlserver://db;password=&hunter2;encrypt=true")]
    [InlineData(@"Server=db;Pwd=a\hunter2")]
    [InlineData("Password=&hunter2;Host=db")]
    [InlineData("Password=a&hunter2;Host=db")]
    [InlineData("Host=db; Password = &hunter2")]
    [InlineData("Host=db;Password=my hunter2;a=b")]
    [InlineData("Host=db;Password=my hunter2")]
    [InlineData("Host=db;  Password  =  hunter2")]
    [InlineData("Host=db;\n Password=a&hunter2;a=b")]
    [InlineData("Host=db;SSL Password=a&hunter2;a=b")]
    [InlineData("jdbc:sqlserver://db;trustStorePassword=a hunter2")]
    [InlineData("Cannot use Password=a&hunter2;Host=db")]
    [InlineData("Host=db;Password=a\"hunter2;a=b")]
    [InlineData("Host=db;Password=\"a\"\"hunter2\";a=b")]
    [InlineData("jdbc:sqlserver://db;password={a}};hunter2}")]
    [InlineData("X-Api-Key: hunter2")]
    [InlineData("Private-Token: hunter2")]
    [InlineData("Cookie: session=hunter2")]
    [InlineData("Authorization: hunter2")]
    [InlineData("Authorization: SSWS hunter2")]
    [InlineData("""{"Authorization": "Bearer hunter2"}""")]
    [InlineData("https://a/b?key=hunter2")]
    [InlineData("mqtt://me@example.com:hunter2@a")]
    [InlineData("""jdbc:oracle:thin:scott/"a hunter2"@db""")]
    [InlineData("Authorization: Token hunter2")]
    [InlineData("""{"user": "a", "password": "a \"b hunter2"}""")]
    [InlineData("""{"config":"{\"password\":\"hunter2\"}"}""")]
    [InlineData("CREATE SINK CONNECTOR a WITH ('connection.password'='it''s hunter2');")]
    [InlineData("""PlainLoginModule required user_bob="hunter2";""")]
    [InlineData("ldap.java.naming.security.credentials=hunter2")]
    [InlineData("milena.tier.aws.secret.access.key=hunter2")]
    [InlineData("delegation.token.secret.key=hunter2")]
    [InlineData("basic.auth.user.info=me:hunter2")]
    [InlineData("-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----")]
    public void A_secret_within_a_value_is_found_and_hidden(string text)
    {
        Assert.True(Secrets.IsSecret("a", text));
        Assert.DoesNotContain("hunter2", new Secrets().Hide(text), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://host:8080/users/a@b")]
    [InlineData("http://[::1]:8080/users/a@b")]
    [InlineData("jdbc:oracle:thin:@db:1521/a")]
    [InlineData("jdbc:mysql://db/a?password=${env:KEY}")]
    [InlineData("""required password="${env:KEY}";""")]
    [InlineData("SELECT * FROM a JOIN b ON a.token = b.token WHERE user_id=7")]
    [InlineData("Host=db;Password=${env:KEY};a=b")]
    [InlineData("x-api-key: {env: KEY}")]
    [InlineData("Authorization: Bearer ${env:KEY}")]
    public void Other_text_stays(string text)
    {
        Assert.False(Secrets.IsSecret("a", text));
        Assert.Equal(text, new Secrets().Hide(text));
    }

    [Theory]
    [InlineData("""{"url":"Host=db;Password=a b\\","c":1}""", """{"url":"Host=db;Password=(secret)","c":1}""")]
    [InlineData("Host=db;Password=a b;Port=1\nrefused", "Host=db;Password=(secret);Port=1\nrefused")]
    public void The_text_around_a_password_stays(string text, string shown) =>
        Assert.Equal(shown, new Secrets().Hide(text));

    [Theory]
    [InlineData("db.pass", true)]
    [InlineData("ssl.key", true)]
    [InlineData("ssl.key.location", false)]
    [InlineData("errors.bypass", false)]
    public void A_name_can_tell_a_secret(string name, bool isSecret) =>
        Assert.Equal(isSecret, Secrets.IsSecret(name, "hunter2"));
}
