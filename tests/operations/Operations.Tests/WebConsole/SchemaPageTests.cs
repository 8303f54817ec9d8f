using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Milena.Operations.Schemas;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class SchemaPageTests(ConsoleFixture console)
{
    private const string InitialSchema = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}""";
    private const string IncompatibleSchema =
        """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string"}]}""";
    private const string CompatibleSchema = """{"type":"record","name":"User","fields":[{"name":"id","type":"int"},{"name":"mail","type":"string","default":""}]}""";

    [SkippableFact]
    public async Task The_fields_of_a_referenced_schema_are_listed_and_markup_stays_text()
    {
        using var http = new HttpClient();
        var registry = new SubjectRegistry(http, console.Registry);
        await registry.RegisterAsync("outlined-user", "AVRO", InitialSchema, []);
        await registry.RegisterAsync(
            "outlined/order",
            "AVRO",
            """{"type":"record","name":"Order","fields":[{"name":"buyer","type":"User","doc":"<b>pays</b>"}]}""",
            [new("User", "outlined-user", 1)]);
        var page = await console.OpenAsync("schema?subject=outlined%2Forder");
        await Expect(page.Locator(".schema-field")).ToHaveTextAsync(["buyer", "id"]);
        await Expect(page.Locator(".schema-description").First).ToHaveTextAsync("<b>pays</b>");
        await Expect(page.Locator(".syntax-string").Last).ToHaveTextAsync("\"<b>pays</b>\"");
    }

    [SkippableFact]
    public async Task An_incompatible_line_is_annotated_and_the_corrected_schema_is_registered()
    {
        var page = await console.OpenAsync("schemas");
        await page.GetByRole(AriaRole.Link, new() { Name = "New schema" }).ClickAsync();
        await page.GetByRole(AriaRole.Textbox, new() { Name = "Subject", Exact = true }).EnterAsync("changing-value");
        await page.GetByLabel("Schema", new() { Exact = true }).EnterAsync(InitialSchema);
        await page.GetByRole(AriaRole.Button, new() { Name = "Register" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "changing-value" })).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Link, new() { Name = "New version" }).ClickAsync();
        await page.GetByLabel("Schema", new() { Exact = true }).EnterAsync(IncompatibleSchema);
        await page.GetByRole(AriaRole.Button, new() { Name = "Check" }).ClickAsync();
        await Expect(page.GetByText("The schema cannot be registered.")).ToBeVisibleAsync();
        // The reason is shown in the row below the incompatible line.
        await Expect(page.Locator("xpath=//tr[following-sibling::tr[1][contains(., 'has no default')]]"))
            .ToContainTextAsync("\"name\": \"mail\"");

        await page.GetByLabel("Schema", new() { Exact = true }).EnterAsync(CompatibleSchema);
        await page.GetByRole(AriaRole.Button, new() { Name = "Register" }).ClickAsync();
        await Expect(page.GetByText("Version 2 is compatible with version 1, as BACKWARD asks for."))
            .ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_context_is_made_by_its_first_schema_and_set_to_read_only()
    {
        var page = await console.OpenAsync("schema/edit");
        await page.GetByRole(AriaRole.Textbox, new() { Name = "Subject", Exact = true }).EnterAsync("frozen-value");
        await page.GetByRole(AriaRole.Textbox, new() { Name = "Context", Exact = true }).EnterAsync("frozen");
        await page.GetByLabel("Schema", new() { Exact = true }).EnterAsync(InitialSchema);
        await page.GetByRole(AriaRole.Button, new() { Name = "Register" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = ":.frozen:frozen-value" })).ToBeVisibleAsync();

        await page.GotoAsync(new Uri(console.Console, "schemas").AbsoluteUri);
        await ChooseAsync("Context", ".frozen");
        await ChooseAsync("Mode of this context", "READONLY");
        await page.GetByRole(AriaRole.Button, new() { Name = "Set mode" }).ClickAsync();
        await Expect(page.Locator("tbody tr"))
            .ToHaveTextAsync([new Regex(":.frozen:frozen-value.*READONLY, inherited", RegexOptions.Singleline)]);

        await page.GetByRole(AriaRole.Link, new() { Name = ":.frozen:frozen-value" }).ClickAsync();
        await ChooseAsync("Mode of this subject", "READWRITE");
        await page.WhenNoticeIsShownAsync("The mode is now READWRITE.");

        async Task ChooseAsync(string label, string value)
        {
            await page.Locator(
                ".mud-input-control.mud-select",
                new() { Has = page.GetByText(label, new() { Exact = true }) }).ClickAsync();
            await page.Locator(".mud-popover-open").GetByText(value, new() { Exact = true }).ClickAsync();
        }
    }
}
