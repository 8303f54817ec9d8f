using Microsoft.Playwright;
using Milena.Client;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class PermissionTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_user_without_permissions_sees_an_explanation_and_no_actions()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.AllowAsync("nora");
        await closed.Client.Admin.CreateTopicAsync("hidden");
        var page = await closed.OpenAsync(console, "nora", "topics");
        await Expect(page.GetByText("You may see no topic.")).ToBeVisibleAsync();
        await Expect(Button(page, "Create topic")).ToHaveCountAsync(0);

        await page.GotoAsync(new Uri(closed.Console, "brokers/1?tab=configuration").AbsoluteUri);
        await Expect(page.GetByText("This needs the permission DescribeConfigs on the cluster")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_user_sees_only_the_actions_that_prefixed_ACLs_allow()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.AllowAsync(
            "vera", AclOperation.Create, AclOperation.Alter, AclOperation.Write, AclOperation.DescribeConfigs);
        await closed.Client.Admin.CreateTopicAsync("vera-orders");
        var page = await closed.OpenAsync(console, "vera", "topics");
        await Expect(Button(page, "Create topic")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "vera-orders" }).ClickAsync();
        await Expect(page.GetByText("This needs the permission Read on the topic vera-orders")).ToBeVisibleAsync();
        await Expect(Button(page, "Produce")).ToBeVisibleAsync();
        await Expect(Button(page, "Add partitions")).ToBeVisibleAsync();
        await Expect(Button(page, "Delete")).ToHaveCountAsync(0);

        await page.GetByRole(AriaRole.Tab, new() { Name = "Configuration" }).ClickAsync();
        await Expect(page.GetByText("retention.ms", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(Button(page, "Change retention.ms")).ToHaveCountAsync(0);
    }

    [SkippableFact]
    public async Task After_a_logout_the_browser_has_no_password_in_any_tab()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.AllowAsync("lena");
        var page = await closed.OpenAsync(console, "lena", "brokers");
        var other = await page.Context.NewPageAsync();
        await other.GotoAsync(new Uri(closed.Console, "topics").AbsoluteUri);
        await Expect(other.GetByRole(AriaRole.Banner).First).ToContainTextAsync("lena");

        await Button(page, "Log out").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "You have logged out" })).ToBeVisibleAsync();
        await Expect(other.GetByRole(AriaRole.Heading, new() { Name = "You have logged out" })).ToBeVisibleAsync();
        var response = await page.RunAndWaitForResponseAsync(
            () => page.EvaluateAsync("location.assign('/')"), closed.Console.AbsoluteUri);
        Assert.Equal(401, response.Status);
    }

    private static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });
}
