using Microsoft.Playwright;
using Milena.Client;
using Milena.Support;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class AccessPageTests(ConsoleFixture console, AccessPageTests.OwnNode own)
    : IClassFixture<AccessPageTests.OwnNode>
{
    [SkippableFact]
    public async Task An_ACL_with_a_literal_asterisk_is_flagged_shown_as_the_denial_cause_and_replaced()
    {
        (await own.Closed.Client.Admin.CreateAclsAsync(
            [new(AclResourceType.Cluster, "kafka-cluster", "User:olga", AclOperation.All)]))
            .ThrowIfFailed();
        var page = await own.Closed.OpenAsync(console, "olga", "access");
        await ClickAsync(page, "Add ACLs");
        await FillAsync(page, ("User", "vera"), ("Topic", "orders"), ("Group", "vera*"));
        await Expect(page.GetByRole(AriaRole.Dialog))
            .ToContainTextAsync("write 'vera' with \"The names are prefixes\"");
        await ClickAsync(page, "Save");
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "on the group 'vera*'" }))
            .ToContainTextAsync("is no wildcard");

        await page.GetByRole(AriaRole.Tab, new() { Name = "Check access" }).ClickAsync();
        await Expect(page.GetByText("Why may a client use a topic")).ToBeVisibleAsync();
        await FillAsync(page, ("User", "vera"), ("Topic", "orders"), ("Group", "vera-1"));
        await ClickAsync(page, "Check");
        await Expect(page.GetByText("User:vera may not consume from the topic 'orders' with the group 'vera-1'."))
            .ToBeVisibleAsync();
        await Expect(page.GetByText("its * is no wildcard")).ToBeVisibleAsync();
        await ClickAsync(page, "Add the ACL");
        await Expect(page.GetByText("User:vera may consume from")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Tab, new() { Name = "ACLs" }).ClickAsync();
        await ClickAsync(page, "Delete the ACL: allow User:vera read on the group 'vera*'");
        await ClickAsync(page, "Delete");
        await page.WhenNoticeIsShownAsync("The ACL is deleted.");
        var remainingAcls = await own.Closed.Client.Admin.DescribeAclsAsync(new(Principal: "User:vera"));
        Assert.Equal(["orders", "vera-1"], remainingAcls.Select(rule => rule.ResourceName).Order());
    }

    [SkippableFact]
    public async Task A_read_only_user_sees_the_fix_as_a_command_and_no_edit_buttons()
    {
        await own.Closed.AllowAsync("nora");
        var page = await own.Closed.OpenAsync(console, "nora", "access?tab=why&user=nora&topic=orders");
        await Expect(page.GetByText("milena acl allow nora read --topic orders")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Add the ACL" })).ToHaveCountAsync(0);
        await page.GetByRole(AriaRole.Tab, new() { Name = "ACLs" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "User:nora" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Tabpanel).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);
        await page.GetByRole(AriaRole.Tab, new() { Name = "Quotas" }).ClickAsync();
        await Expect(page.GetByText("This needs the permission DescribeConfigs on the cluster")).ToBeVisibleAsync();
        await page.GotoAsync(new Uri(new Uri(page.Url), "topics/salaries").ToString());
        await Expect(page.GetByText("This needs the permission Describe on the topic salaries")).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_user_and_its_quotas_are_added_changed_and_deleted()
    {
        var page = await console.OpenAsync("access?tab=users");
        await ClickAsync(page, "Add user");
        await FillAsync(page, ("User", "ulla"), ("Password", "secret"), ("Password again", "secret"));
        await ClickAsync(page, "Save");
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "ulla" }))
            .ToContainTextAsync("SCRAM-SHA-256, SCRAM-SHA-512");
        await ClickAsync(page, "Delete the user ulla");
        await FillAsync(page, ("Type ulla to confirm", "ulla"));
        await ClickAsync(page, "Delete");
        await page.WhenNoticeIsShownAsync("The user ulla is deleted.");
        Assert.DoesNotContain("ulla", (await console.Client.Admin.DescribeScramUsersAsync()).Keys);

        await page.GetByRole(AriaRole.Tab, new() { Name = "Quotas" }).ClickAsync();
        await ClickAsync(page, "Set quotas");
        await FillAsync(
            page, ("User", "ulla"), ("Bytes written per second", "1000"), ("Bytes read per second", "2000"));
        await ClickAsync(page, "Save");
        await ClickAsync(page, "Change the quotas of user ulla");
        await FillAsync(page, ("Bytes written per second", ""));
        await ClickAsync(page, "Save");
        await Expect(page.GetByText("Bytes written per second: 1,000")).ToBeHiddenAsync();
        var remainingQuotas =
            Assert.Single(await console.Client.Admin.DescribeQuotasAsync(new QuotaEntity("ulla"))).Value;
        Assert.Equal([new("consumer_byte_rate", 2000)], remainingQuotas);
        await ClickAsync(page, "Delete the quotas of user ulla");
        await ClickAsync(page, "Delete");
        await Expect(page.GetByText("There are no quotas")).ToBeVisibleAsync();
    }

    private static Task ClickAsync(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    private static async Task FillAsync(IPage page, params (string Label, string Text)[] fields)
    {
        foreach (var (label, text) in fields)
        {
            await page.GetByLabel(label, new() { Exact = true }).EnterAsync(text);
        }
    }

    /// <summary>A dedicated node that requires login, so that no other test class changes its ACLs.</summary>
    public sealed class OwnNode : IAsyncLifetime
    {
        public ClosedNode Closed { get; private set; } = null!;

        public async Task InitializeAsync() =>
            Closed = await ClosedNode.StartAsync(open: $"127.0.0.1:{FreePorts.One()}");

        public async Task DisposeAsync() => await Closed.DisposeAsync();
    }
}
