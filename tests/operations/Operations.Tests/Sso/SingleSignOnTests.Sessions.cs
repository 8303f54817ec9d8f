using Milena.Support;

namespace Milena.Operations.Tests.Sso;

public sealed partial class SingleSignOnTests
{
    [Theory]
    [InlineData("issuer", "The two must match exactly")]
    [InlineData("realm", "Check the issuer's URL")]
    [InlineData("down", "cannot be reached")]
    [InlineData("secret", "Check the id, the secret")]
    [InlineData("claim", "names no user (upn)")]
    public async Task A_mistake_in_the_settings_is_shown_and_reported(string mistake, string expected)
    {
        await using var console = new ProxiedConsole(sso);
        await console.StartAsync(
            settings => mistake switch
            {
                "issuer" => settings with { Issuer = Provider.Issuer.TrimEnd('/') },
                "realm" => settings with { Issuer = $"{Provider.Issuer}realms/none" },
                "down" => settings with { Issuer = $"http://127.0.0.1:{FreePorts.One()}" },
                "secret" => settings with { ClientSecret = "wrong" },
                _ => settings,
            },
            userClaim: "upn");
        Assert.Contains(expected, await console.LogInAsync("max"), StringComparison.Ordinal);
        Assert.Contains(expected, Assert.Single(console.Failures), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Login_behind_a_proxy_requires_the_initiating_browser_and_never_redirects_off_site()
    {
        await using var console = new ProxiedConsole(sso);
        await console.StartAsync();
        await console.GetAsync("sso/login");
        console.Cookies = new();
        Assert.Contains(
            "sticky sessions",
            await console.GetAsync($"{console.Location.AbsoluteUri}&user=nora"),
            StringComparison.Ordinal);

        Assert.Contains(
            "no groups in the claim 'groups'",
            await console.LogInAsync("nora", "//other.example/"),
            StringComparison.Ordinal);
        Assert.Equal(ProxiedConsole.Url, console.Location);
        Assert.True(Assert.Single(console.Cookies.GetCookies(ProxiedConsole.Url)) is { Secure: true, HttpOnly: true });

        // A logout request without the session's grant is ignored.
        var grant = await console.GetAsync("sso/grant");
        await console.GetAsync("sso/logout");
        Assert.Equal(grant, await console.GetAsync("sso/grant"));
        Assert.Contains(
            "You have logged out", await console.GetAsync($"sso/logout?grant={grant}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("with-refresh-token", null, 1)]
    [InlineData("without-refresh-token", "openid", 0)]
    public async Task Concurrent_requests_share_one_renewal_and_an_unrenewed_session_expires_with_its_token(
        string user, string? scopes, int renewals)
    {
        Provider.Groups[user] = ["sales"];
        await using var console = new ProxiedConsole(sso);
        await console.StartAsync(settings => settings with { Scopes = scopes });
        await console.LogInAsync(user);
        console.Time.Advance(TimeSpan.FromMinutes(6));
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => console.IsAdmittedAsync())), Assert.True);
        Assert.Equal(renewals, Provider.Events.Count(entry => entry == $"refresh_token {user}"));

        Provider.IsDown = true;
        console.Time.Advance(TimeSpan.FromMinutes(6));
        Assert.True(await console.IsAdmittedAsync());
        console.Time.Advance(TimeSpan.FromHours(2));
        Assert.False(await console.IsAdmittedAsync());
    }

    [Fact]
    public async Task A_session_ends_at_its_maximum_age_although_the_provider_would_renew_it()
    {
        Provider.Groups["otto"] = ["sales"];
        await using var console = new ProxiedConsole(sso);
        await console.StartAsync(settings => settings with { MaxSession = TimeSpan.FromMinutes(7) });
        await console.LogInAsync("otto");
        console.Time.Advance(TimeSpan.FromMinutes(6));
        Assert.True(await console.IsAdmittedAsync());
        console.Time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(await console.IsAdmittedAsync());
    }

    [Fact]
    public async Task A_user_with_hundreds_of_groups_logs_in_and_out()
    {
        Provider.Groups["greta"] = ["sales", .. Enumerable.Range(0, 300).Select(number => $"{number:D36}")];
        await using var console = new ProxiedConsole(sso);
        await console.StartAsync();
        await console.LogInAsync("greta");
        Assert.True(await console.IsAdmittedAsync());
        var grant = await console.GetAsync("sso/grant");
        Assert.Contains(
            "You have logged out", await console.GetAsync($"sso/logout?grant={grant}"), StringComparison.Ordinal);
    }
}
