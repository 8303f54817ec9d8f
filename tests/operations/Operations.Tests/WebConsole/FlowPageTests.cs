using Microsoft.Playwright;
using Milena.Client.Sql;
using Milena.WebConsole.Texts;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class FlowPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task The_flow_diagram_links_to_its_nodes_zooms_and_filters()
    {
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        await sql.ExecuteAsync(
            "CREATE STREAM flows (id INT KEY, colour STRING) WITH (KAFKA_TOPIC='flows', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE STREAM flows_red AS SELECT * FROM flows WHERE colour = 'RED';");

        var page = await console.OpenAsync("flow?search=flows", width: 420);
        var picture = page.GetByRole(AriaRole.Group, new() { Name = "Flow of records" });
        await Expect(picture.GetByRole(AriaRole.Link, new() { NameRegex = new("^flows ?Topic") }))
            .ToHaveAttributeAsync("href", "topics/flows");
        await Expect(picture.GetByRole(AriaRole.Link, new() { NameRegex = new("^CSAS_FLOWS_RED") }))
            .ToHaveAttributeAsync("href", new System.Text.RegularExpressions.Regex("^sql\\?search=CSAS_FLOWS_RED"));

        const string overflow = "(flow => flow.scrollWidth - flow.clientWidth)(document.querySelector('.flow'))";
        await Expect(picture).ToHaveCSSAsync("overflow-x", "auto");
        await page.WaitForFunctionAsync($"() => {overflow} === 0");
        await page.GetByRole(AriaRole.Button, new() { Name = FlowTexts.Larger }).ClickAsync();
        await page.WaitForFunctionAsync($"() => {overflow} > 0");
        await page.GetByRole(AriaRole.Button, new() { Name = FlowTexts.Fit }).ClickAsync();
        await page.WaitForFunctionAsync($"() => {overflow} === 0");

        await picture.GetByRole(
            AriaRole.Link, new() { Name = "Show only what is connected to FLOWS_RED", Exact = true }).ClickAsync();
        await Expect(page.GetByText("Only what is connected to FLOWS_RED")).ToBeVisibleAsync();
        await Expect(picture.GetByRole(AriaRole.Link, new() { NameRegex = new("^flows ?Topic") })).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Show all" }).ClickAsync();
        await Expect(page).ToHaveURLAsync(new System.Text.RegularExpressions.Regex("/flow$"));
    }
}
