using Microsoft.Playwright;
using Milena.Operations.Tests.WebConsole;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.Sso;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed partial class SingleSignOnTests(ConsoleFixture browser, SsoFixture sso)
    : IClassFixture<SsoFixture>, IDisposable
{
    private const string SsoLoginText = "Log in with single sign-on";

    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("milena-login-");

    private IdentityProvider Provider => sso.Provider;

    public void Dispose()
    {
        Provider.IsDown = false;
        _home.Delete(recursive: true);
    }

    [SkippableFact]
    public async Task An_open_page_renews_its_token_applies_group_changes_and_logs_out_on_revocation()
    {
        var page = await LogInAsync("ada");
        await Expect(page.GetByText("stock-events")).ToHaveCountAsync(0);
        await page.EvaluateAsync("window.isFirstLoad = true");
        var before = Provider.Events.Count;
        await Provider.Events.WhenAsync(
            events => events.Skip(before).Count(entry => entry == "refresh_token ada") >= 2);
        Assert.True(await page.EvaluateAsync<bool>("window.isFirstLoad"));

        Provider.Groups["ada"] = ["stock"];
        await Expect(page.GetByText("stock-events")).ToBeVisibleAsync();
        await Expect(page.GetByText("sales-events")).ToHaveCountAsync(0);

        await Provider.RevokeAsync("ada");
        await Expect(page.GetByText(SsoLoginText)).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_page_that_reconnects_automatically_does_not_keep_stale_groups()
    {
        Skip.IfNot(TestProfile.IsNightly, "Runs with PROFILE=nightly.");
        var page = await LogInAsync("bea");
        await page.RouteAsync("**/sso/grant", route => route.AbortAsync());
        Provider.Groups["bea"] = ["stock"];
        await Expect(page.GetByText("stock-events")).ToBeVisibleAsync();
        await Expect(page.GetByText("sales-events")).ToHaveCountAsync(0);
    }

    [SkippableFact]
    public async Task A_logout_reaches_the_provider_and_all_tabs_and_a_password_still_logs_in()
    {
        var page = await LogInAsync("lena");
        var other = await page.Context.NewPageAsync();
        await other.GotoAsync($"{sso.Console}topics");
        await Expect(other.Locator(".console-user")).ToHaveTextAsync("lena");

        await page.GetByRole(AriaRole.Button, new() { Name = "Log out" }).ClickAsync();
        await Expect(page.GetByText("You have logged out")).ToBeVisibleAsync();
        await Expect(other.GetByText("You have logged out")).ToBeVisibleAsync();
        Assert.Superset(new HashSet<string> { "revoke lena", "logout lena" }, Provider.Events.ToHashSet());

        await page.GotoAsync($"{sso.Console}logout");
        await page.GetByText("Log in").ClickAsync();
        var link = await page.GetByText("Log in with a password").GetAttributeAsync("href");
        await page.GotoAsync($"http://olga:wonder@{sso.Console.Authority}{link}logout");
        await page.GotoAsync($"{sso.Console}topics");
        await Expect(page.Locator(".console-user")).ToHaveTextAsync("olga");
    }

    private async Task<IPage> LogInAsync(string user)
    {
        Provider.Groups[user] = ["sales", "staff"];
        var page = await browser.OpenAsync($"{sso.Node.Console}topics");
        await page.GetByText(SsoLoginText).ClickAsync();
        await SsoFixture.ConfirmAsync(page, user);
        await Expect(page.GetByText("sales-events")).ToBeVisibleAsync();
        return page;
    }
}
