using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs the examples of the guides in <c>docs/connect</c>.</summary>
[Trait("Set", "Full")]
[Collection(SharedReader.Collection)]
public sealed class ConnectGuideTests(SharedReader shared)
{
    /// <summary>Matches the row of a running task in <c>milena connect status</c>.</summary>
    internal const string RunningTask = @"0\s+running";

    [SkippableFact]
    public void The_first_connectors_bring_data_in_and_out() => RunFirstConnectors(shared.Reader, comparesOutput: true);

    [SkippableFact]
    public void A_bad_record_is_counted_and_becomes_a_dead_letter()
    {
        Clients.Require("jq", "apt-get install jq");
        var page = Page.Guide("connect/delivery");
        var reader = shared.Reader;

        reader.Run(page.GetSingleBlock("bash", "milena connect apply"));

        reader.RunUntil(page.GetSingleBlock("bash", "milena connect status"), $@"{RunningTask}\s+\S+\s+1\s");
        reader.RunUntil(page.GetSingleBlock("bash", "milena consume"), "(?s)^Emma.*VALUE_CONVERTER");
        // The dropped record raises an alert, which other guides on this node must not see.
        reader.Run("milena connect delete returns-file --yes");
    }

    [SkippableFact]
    public void The_preview_shows_the_transformed_record()
    {
        var page = Page.Guide("connect/converters");
        using var shell = new GuideShell();
        File.WriteAllText(Path.Combine(shell.Folder, "signups.json"), page.GetSingleBlock("json", "transforms").Text);

        var output = shell.Run(page.GetSingleBlock("bash", "milena connect preview"));

        Assert.Contains("""{"id":1,"email":"hidden","quantity":2}""", output, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void The_REST_API_creates_checks_and_deletes_a_connector()
    {
        Clients.Require("curl", "apt-get install curl");
        Clients.Require("jq", "apt-get install jq");
        var page = Page.Guide("connect/rest-api");
        var reader = shared.Reader;

        reader.Run(page.GetSingleBlock("bash", "-X PUT"));

        reader.RunUntil(page.GetSingleBlock("bash", "/status"), @"RUNNING.*\[""RUNNING""\]");
        Assert.Equal("204\n", reader.Run(page.GetSingleBlock("bash", "-X DELETE")));
    }

    [SkippableFact]
    public void A_webhook_turns_a_request_into_a_record()
    {
        Clients.Require("curl", "apt-get install curl");
        const string shownAddress = "127.0.0.1:8089";
        var address = $"127.0.0.1:{FreePorts.One()}";
        var page = Page.Guide("connect/http");
        var reader = shared.Reader;
        var settings = page.GetSingleBlock("json", "WebhookSourceConnector").With(shownAddress, address);
        File.WriteAllText(Path.Combine(reader.Run("pwd").TrimEnd(), "hooks.json"), settings.Text);
        reader.Run(page.GetSingleBlock("bash", "milena connect apply"));
        reader.RunUntil(new CodeBlock("bash", "milena connect status shipments-hooks"), RunningTask);

        var printed = reader.Run(page.GetSingleBlock("bash", "curl").With(shownAddress, address));

        Assert.Contains("""{"id":1}""", printed, StringComparison.Ordinal);
        reader.Run("milena connect delete shipments-hooks --yes");
    }

    [SkippableFact]
    public void A_standalone_worker_reads_a_file_into_a_topic()
    {
        var page = Page.Guide("connect/standalone");
        var reader = shared.Reader;
        reader.Run(page.GetSingleBlock("bash", "listeners=").With("127.0.0.1:8084", $"127.0.0.1:{FreePorts.One()}"));
        var script = $$"""
            cd '{{reader.Run("pwd").TrimEnd()}}'
            milena() { exec '{{NodeProcess.Program}}' "$@"; }
            {{page.GetSingleBlock("bash", "milena connect standalone").Text}}
            """;

        using var worker = new RunningProgram("bash", "-e", "-c", script.ReplaceLineEndings("\n"));

        worker.AwaitOutput("The worker runs.");
        Assert.Equal("Monday: rain\n", reader.Run(page.GetSingleBlock("bash", "milena consume")));
    }

    /// <summary>Follows <c>connect/README</c> from its first block to its last.</summary>
    internal static void RunFirstConnectors(ReaderOfGuide reader, bool comparesOutput)
    {
        Clients.Require("sqlite3", "apt-get install sqlite3");
        var steps = new Queue<CodeBlock>(
            Page.Guide("connect/README").Blocks.Select(block => comparesOutput ? block : block with { Output = null }));

        Assert.Contains(
            """{"id":2,"title":"Ulysses","copies":5}""", reader.Run(steps.Dequeue()), StringComparison.Ordinal);

        reader.Run(steps.Dequeue());
        reader.RunUntil(steps.Dequeue(), @"Dracula.*\}");

        reader.Run(steps.Dequeue());
        reader.RunUntil(steps.Dequeue(), @"1\|Alice");

        reader.RunUntil(steps.Dequeue(), RunningTask);
        Assert.Contains("Deleted the connector", reader.Run(steps.Dequeue()), StringComparison.Ordinal);
        Assert.Empty(steps);
    }
}
