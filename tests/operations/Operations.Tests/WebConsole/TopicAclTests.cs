using Microsoft.Playwright;
using Milena.Client;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class TopicAclTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_topic_shows_the_ACLs_for_its_name_its_prefixes_and_all_topics()
    {
        var closed = await console.GetOrStartClosedNodeAsync();
        await closed.Client.Admin.CreateTopicAsync("tess-orders");
        await closed.AllowAsync("tess", AclOperation.Read);
        (await closed.Client.Admin.CreateAclsAsync(
        [
            new AclRule(AclResourceType.Topic, "tess-orders", "User:<b>till</b>", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "tess-other", "User:till", AclOperation.Write),
            new AclRule(AclResourceType.Topic, "*", "User:toni", AclOperation.Delete, AclPermission.Deny),
        ])).ThrowIfFailed();

        var page = await closed.OpenAsync(console, "tess", "topics/tess-orders?tab=acls");

        var rows = page.Locator("tbody tr");
        await Expect(rows.Filter(new() { HasText = "User:<b>till</b>" }))
            .ToContainTextAsync("allow write on the topic 'tess-orders'");
        await Expect(rows.Filter(new() { HasText = "User:tess" }))
            .ToContainTextAsync("allow read on topics that begin with 'tess'");
        await Expect(rows.Filter(new() { HasText = "User:toni" })).ToContainTextAsync("deny delete on all topics");
        await Expect(rows.Filter(new() { HasText = "tess-other" })).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Tabpanel).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);
    }
}
