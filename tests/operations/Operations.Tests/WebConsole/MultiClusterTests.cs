using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class MultiClusterTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task Only_operators_can_open_a_cluster_without_authentication()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await console.Client.SendAsync("elsewhere", "key", """{"card":"4711"}""");
        await closed.AllowAsync("tina");
        var page = await closed.OpenAsync(console, "tina", "clusters/open/topics");
        await Expect(page.GetByText("The cluster open has no authentication")).ToBeVisibleAsync();

        page = await closed.OpenAsync(console, ClosedNode.Operator, "brokers");
        await page.GetByRole(AriaRole.Button, new() { Name = "This cluster" }).ClickAsync();
        await page.GetByText("open", new() { Exact = true }).ClickAsync();
        await Expect(page).ToHaveURLAsync(new Regex("/clusters/open/$"));
        await page.GetByRole(AriaRole.Navigation)
            .GetByRole(AriaRole.Link, new() { Name = "Topics", Exact = true })
            .ClickAsync();
        await page.GetByLabel("Search by name").EnterAsync("elsewhere");
        await Expect(page).ToHaveURLAsync(new Regex("/clusters/open/topics\\?q=elsewhere$"));
        await page.GetByRole(AriaRole.Link, new() { Name = "elsewhere" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "card" }))
            .ToContainTextAsync(new Regex("card\\W+•••"));
        await Expect(page.GetByText("Read-only", new() { Exact = true })).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_user_has_the_rights_of_its_login_at_the_other_cluster()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.Client.Admin.CreateTopicAsync("rita-orders");
        await closed.AllowAsync("rita", AclOperation.Alter);
        var page = await closed.OpenAsync(console, ClosedNode.Operator, "clusters/closed/topics/rita-orders");
        await LogInAsync("guessed");
        await Expect(page.GetByText("wrong user name or password")).ToBeVisibleAsync();
        await LogInAsync(ClosedNode.Password);
        await Expect(page.GetByText("This needs the permission Read on the topic rita-orders")).ToBeVisibleAsync();

        // The login survives a reload of its tab, but is not shared with the user's other windows.
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Add partitions" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Delete" })).ToHaveCountAsync(0);
        var other = await closed.OpenAsync(console, ClosedNode.Operator, "clusters/closed/topics");
        await Expect(other.GetByRole(AriaRole.Heading, new() { Name = "Log in to closed" })).ToBeVisibleAsync();

        async Task LogInAsync(string password)
        {
            await page.GetByLabel("User", new() { Exact = true }).EnterAsync("rita");
            await page.GetByLabel("Password").EnterAsync(password);
            await page.GetByRole(AriaRole.Button, new() { Name = "Log in" }).ClickAsync();
        }
    }

    [Fact]
    public void A_cluster_file_with_shared_credentials_is_rejected()
    {
        using var node = new NodeProcess();
        var file = Path.Combine(node.Data, "shared.properties");
        File.WriteAllText(file, $"bootstrap.servers={console.Address}\nsasl.password=secret");
        var (_, error) = NodeProcess.RunToFailure(
            "start", "--data", node.Data, "--set", $"milena.console.clusters={file}");
        Assert.Contains(
            "All users of the console would share the credentials in sasl.password", error, StringComparison.Ordinal);
    }
}
