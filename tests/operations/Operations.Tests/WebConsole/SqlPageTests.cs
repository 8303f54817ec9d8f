using Microsoft.Playwright;
using Milena.Client.Sql;
using static Microsoft.Playwright.Assertions;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class SqlPageTests(ConsoleFixture console)
{
    [SkippableFact]
    public async Task A_query_is_autocompleted_corrected_streamed_and_terminated()
    {
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        await sql.ExecuteAsync(
            "CREATE STREAM asked (id INT KEY, colour STRING) WITH (KAFKA_TOPIC='asked', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE STREAM asked_red AS SELECT * FROM asked WHERE colour = 'RED';");
        await sql.InsertAsync("asked", new { Id = 1, Colour = "<b>RED</b>" });

        var page = await console.OpenAsync("sql");
        var editor = await ConsoleFixture.WaitForSqlEditorAsync(page);
        // The page loads its streams and queries asynchronously. Waiting for this button ensures that they are loaded.
        var terminate = await page.GetByRole(AriaRole.Button, new() { NameRegex = new("^Terminate CSAS_ASKED_RED") })
            .ElementHandleAsync();
        await editor.PressSequentiallyAsync("SELECT colr FROM ask");
        await Expect(page.Locator(".sql-word").First).ToBeVisibleAsync();
        await editor.PressAsync("Control+Space");
        await page.GetByRole(AriaRole.Option, new() { Name = "ASKED stream", Exact = true }).ClickAsync();
        await Expect(editor).ToHaveValueAsync("SELECT colr FROM ASKED ");

        await editor.PressAsync("Control+Enter");
        await Expect(page.GetByText("Did you mean COLOUR?")).ToBeVisibleAsync();
        await Expect(page.Locator(".sql-mistake")).ToHaveTextAsync("colr");

        await editor.FillAsync("SELECT * FROM asked EMIT CHANGES;");
        await page.GetByLabel("New queries read from the beginning").CheckAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Run", Exact = true }).ClickAsync();
        // Markup in a record stays text.
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "<b>RED</b>" })).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Stop" }).ClickAsync();
        await Expect(page.GetByText("1 row in")).ToBeVisibleAsync();

        // A stopped push query has not seen all rows.
        var download = await page.RunAndWaitForDownloadAsync(() => page.GetByLabel("Download as JSON").ClickAsync());
        Assert.Equal("result-partial.json", download.SuggestedFilename);
        Assert.Equal(
            "[\n{\"ID\":1,\"COLOUR\":\"<b>RED</b>\"}\n]\n", await File.ReadAllTextAsync(await download.PathAsync()));
        await Expect(page.GetByText("The file is only a part")).ToBeVisibleAsync();

        // The list is reloaded after each statement, but the original button element must still be attached.
        await terminate.ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);

        await dialog.GetByRole(AriaRole.Button, new() { Name = "Terminate" }).ClickAsync();
        await page.WhenNoticeIsShownAsync("has ended.");
        Assert.DoesNotContain(
            await sql.ListQueriesAsync(), query => query.Id.StartsWith("CSAS_ASKED_RED", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task Running_an_empty_editor_clears_the_results()
    {
        var page = await console.OpenAsync("sql");
        var editor = await ConsoleFixture.WaitForSqlEditorAsync(page);
        await editor.EnterAsync("SELECT * FROM never_created;");
        await editor.PressAsync("Control+Enter");
        var error = page.GetByText("does not exist");
        await Expect(error).ToBeVisibleAsync();

        await editor.EnterAsync("");
        await page.GetByRole(AriaRole.Button, new() { Name = "Run", Exact = true }).ClickAsync();

        await Expect(error).ToBeHiddenAsync();
        await Expect(editor).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task The_chosen_dialect_decides_the_result()
    {
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        await sql.ExecuteAsync(
            "CREATE STREAM tips (cents INT) WITH (KAFKA_TOPIC='tips', VALUE_FORMAT='JSON', PARTITIONS=1);"
                + "INSERT INTO tips VALUES (2000000000); INSERT INTO tips VALUES (2000000000);");
        var page = await console.OpenAsync("sql");
        var editor = await ConsoleFixture.WaitForSqlEditorAsync(page);
        await Expect(page.GetByRole(AriaRole.Radio, new() { Name = "ksqlDB" })).ToBeCheckedAsync();

        await page.GetByRole(AriaRole.Radio, new() { Name = "PostgreSQL" }).CheckAsync();
        await editor.FillAsync("SELECT sum(cents) FROM tips;");
        await page.GetByRole(AriaRole.Button, new() { Name = "Run", Exact = true }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "4000000000" })).ToBeVisibleAsync();
    }

    [SkippableFact]
    public async Task A_query_is_paused_and_resumed()
    {
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        await sql.ExecuteAsync(
            "CREATE STREAM held (n INT) WITH (KAFKA_TOPIC='held', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE STREAM held_all AS SELECT * FROM held;");
        var page = await console.OpenAsync("sql?search=held_all");

        await page.GetByLabel("Pause CSAS_HELD_ALL").ClickAsync();
        await Expect(page.Locator("td[data-label=State]")).ToHaveTextAsync("Paused");
        await Expect(page.Locator("td[data-label=Rate]")).ToHaveTextAsync("0/s");
        await page.GetByLabel("Resume CSAS_HELD_ALL").ClickAsync();
        await Expect(page.Locator("td[data-label=State]")).ToHaveTextAsync("Running");
    }
}
