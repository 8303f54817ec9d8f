using Milena.Cli;
using Milena.Cli.Logins;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Wire;

namespace Milena.Operations.Tests.Sso;

public sealed class LoginSettingTests : IDisposable
{
    private static readonly SavedLogin Login =
        new(["a:9092", "b:9092"], HasTls: true, [new("https://a/registry/")], "https://id.example", "cli", null, null, false)
        {
            Token = "saved",
            RenewAt = DateTimeOffset.MaxValue,
        };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-login-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("B:9092", "", true)]
    [InlineData("a:9092,b:9092", "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER", true)]
    [InlineData("a:9093", "", false)]
    [InlineData("a:9092,c:9092", "", false)]
    [InlineData("a:9092", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER", false)]
    [InlineData("a:9092", "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=ada", false)]
    [InlineData("a:9092", "security.protocol=SSL", false)]
    public async Task A_saved_login_is_used_only_for_its_brokers_over_TLS_when_no_other_credentials_are_set(
        string server, string file, bool isUsed)
    {
        var store = new LoginStore(Path.Combine(_folder.FullName, "logins.json"), TimeProvider.System);
        await store.SaveAsync(Login);
        var given = new ClientSettings(UserFiles.ParseProperties(file));
        var security = given.WithLogin(store, server).Security;
        if (isUsed)
        {
            Assert.True(security.Tls is not null && await security.Sasl!.Token!(default) == "saved");
        }
        else
        {
            Assert.True(security == given.Security);
        }
    }

    [Theory]
    [InlineData("https://A:443/registry/subjects?deleted=true", true)]
    [InlineData("http://a/registry/subjects", false)]
    [InlineData("https://a:8081/registry/subjects", false)]
    [InlineData("https://a/registry-2/subjects", false)]
    [InlineData("https://a/registry/../subjects", false)]
    public void A_saved_login_applies_only_to_URLs_under_its_service_URLs(string url, bool isUsed) =>
        Assert.Equal(isUsed, Login.IsFor(new Uri(url)));

    [Theory]
    [InlineData("milena.console.oidc.issuer", "http://id.example")]
    [InlineData("milena.console.oidc.issuer", "")]
    [InlineData("milena.console.oidc.client-id", "")]
    [InlineData("milena.console.url", "https://milena.example/console")]
    [InlineData("milena.http.authentication", "none")]
    public void An_invalid_console_setting_fails_startup_with_its_key_in_the_message(string key, string value)
    {
        string[] settings =
        [
            "milena.console.oidc.issuer=https://id.example",
            "milena.console.oidc.client-id=console",
            "milena.console.url=https://milena.example",
            "milena.http.authentication=basic",
            $"{key}={value}",
        ];
        var commandLine = CommandLine.Parse(
            NodeModules.All, [.. settings.SelectMany(setting => new[] { "--set", setting })]);
        Assert.Contains(
            key,
            Assert.Throws<StartupException>(() => NodeConfiguration.Load(commandLine, [])).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a:9092", "", true)]
    [InlineData("localhost:9092", "", false)]
    [InlineData("localhost:9092", "ssl.truststore.location=ca.pem", true)]
    public async Task A_config_file_with_an_issuer_requires_login_and_a_truststore_implies_TLS(
        string server, string file, bool hasTls)
    {
        var store = new LoginStore(Path.Combine(_folder.FullName, "logins.json"), TimeProvider.System);
        var security = new ClientSettings(UserFiles.ParseProperties($"oidc.issuer=https://id.example\n{file}"))
            .WithLogin(store, server)
            .Security;
        Assert.Equal(hasTls, security.Tls is not null);
        var failure = await Assert.ThrowsAsync<LoginRefusedException>(async () => await security.Sasl!.Token!(default));
        Assert.Contains("'milena login'", failure.Message, StringComparison.Ordinal);
    }
}
