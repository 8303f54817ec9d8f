using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Compatibility.Tests.Differential;
using Milena.Repository.Tests.Examples;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs the examples of the guides in <c>docs/develop</c>.</summary>
[Trait("Set", "Full")]
[Collection(SharedReader.Collection)]
public sealed partial class DeveloperGuideTests(SharedReader shared)
{
    private static readonly Page KafkaClients = Page.Guide("develop/clients");

    [SkippableFact]
    public void The_Java_program_reads_its_record()
    {
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        Clients.Require("javac", "apt-get install default-jdk-headless");
        var reader = shared.Reader;
        Save(reader, "java", "Books.java");
        Assert.Equal(
            "Emma\n",
            reader.Run(
                $"java {string.Join(' ', QuickJava.ClientOptions)} -cp '{KafkaProcess.Libraries}/*' Books.java"));
    }

    [SkippableFact]
    public void The_Go_program_reads_its_record()
    {
        Clients.Require("go", "apt-get install golang-go golang-github-confluentinc-confluent-kafka-go-dev");
        var reader = shared.Reader;
        var source = Save(reader, "go", "books.go");
        // With an empty cache, Go compiles the client library too.
        var output = Clients.Run(
            "env", null, ["GO111MODULE=off", "GOPATH=/usr/share/gocode", "go", "run", source], 3 * Wait.Timeout);
        Assert.Equal("Emma\n", output);
    }

    [SkippableFact]
    public void The_Python_program_reads_its_record()
    {
        Clients.RequirePythonModules("apt-get install python3-confluent-kafka", "confluent_kafka");
        var node = shared.Reader.Node;
        Assert.Equal("Emma\n", Clients.Python(KafkaClients.GetSingleBlock("python", Page.Address).At(node).Text));
    }

    [SkippableFact]
    public void A_topic_with_validation_takes_only_records_with_a_schema()
    {
        var page = Page.Guide("develop/schemas");
        var reader = shared.Reader;

        // Other guides may have registered schemas on this node. The page shows the id that a new node gives.
        var registration = page.GetSingleBlock("bash", "milena schema register");
        var registered = reader.Run(registration with { Output = null });
        registration.Output!.Verify(SchemaId().Replace(registered, "1"));

        var output = reader.Run(page.GetSingleBlock("bash", "--value-format schema"));
        Assert.EndsWith("{\"title\":\"Emma\"}\n", output, StringComparison.Ordinal);

        reader.Run(page.GetSingleBlock("bash", "milena config set"));
        reader.RunUntil(page.GetSingleBlock("bash", "--value-format text"), "names no schema", exitCode: 1);
        reader.Run("""milena produce books-catalog --value '{"title": "Ulysses"}' --value-format schema""");
    }

    [SkippableFact]
    public async Task The_delayed_delivery_examples_work_with_kcat_and_the_client()
    {
        Clients.Require("kcat", "apt-get install kcat");
        var page = Page.Guide("develop/delayed-delivery");
        var reader = shared.Reader;
        Assert.Contains(
            "order-6", reader.Run(page.GetSingleBlock("bash", "milena topic schedules")), StringComparison.Ordinal);
        Assert.Equal("not shipped yet\n", reader.Run(page.GetSingleBlock("bash", "milena consume")));
        reader.RunUntil(page.GetSingleBlock("bash", "milena produce"), @"milena\.deliver\.after", exitCode: 1);
        Assert.Equal("", await CSharpProgram.RunAsync($"""
            using Milena.Client;
            await using var client = MilenaClient.Connect("{reader.Node.Address}");
            {page.GetSingleBlock("csharp", "ScheduleAsync").Text}
            """));
    }

    [SkippableFact]
    public void The_rules_are_registered_and_reject_a_negative_price()
    {
        Clients.Require("curl", "apt-get install curl");
        Clients.Require("jq", "apt-get install jq");
        var page = Page.Guide("develop/schema-rules");
        var reader = shared.Reader;
        reader.Run(page.GetSingleBlock("bash", "message.cents"));
        var produce = page.GetSingleBlock("bash", "milena produce");
        reader.RunUntil(produce with { Text = $"! {produce.Text}" }, "Rule failed: positive");
        Assert.Contains(
            "\"version\":1", reader.Run(page.GetSingleBlock("bash", "encrypt.kek.name")), StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("/v3/clusters", "Emma")]
    [InlineData("vnd.kafka.v2", "Ulysses")]
    public void The_REST_proxy_returns_the_record_that_it_was_given(string example, string title)
    {
        Clients.Require("curl", "apt-get install curl");
        Clients.Require("jq", "apt-get install jq");
        var reader = shared.Reader;
        var output = reader.Run(Page.Guide("develop/rest-proxy").GetSingleBlock("bash", example));
        Assert.Contains($"{{\"title\":\"{title}\"}}", output, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void A_key_is_reached_by_commands_HTTP_and_SQL()
    {
        Clients.Require("curl", "apt-get install curl");
        Clients.Require("jq", "apt-get install jq");
        var page = Page.Guide("develop/event-store");
        var reader = shared.Reader;
        Assert.EndsWith(
            "{\"amount\":-30}\n{\"amount\":5}\n",
            reader.Run(page.GetSingleBlock("bash", "milena key read")),
            StringComparison.Ordinal);
        reader.RunUntil(page.GetSingleBlock("bash", "--expect 1"), "has version 2", exitCode: 1);
        Assert.StartsWith(
            """{"version":3}""", reader.Run(page.GetSingleBlock("bash", "curl")), StringComparison.Ordinal);
        Assert.Matches(@"BALANCE\W+95\W", reader.Run(SqlGuideTests.TypeIntoPrompt(page.GetSingleBlock("sql", "SUM"))));
        reader.RunUntil(page.GetSingleBlock("bash", "EXPLAIN"), "Key index lookup on ACCOUNT_EVENTS: 1 key");
    }

    [Fact]
    public void The_program_with_a_persistent_actor_compiles_with_only_its_package()
    {
        var program = Page.Guide("develop/akka-persistence").GetSingleBlock("csharp", "app.Run();");

        ExampleCompiler.AssertCompiles([program.Text], ExampleCompiler.ListLibraries("Akka.Persistence"));
    }

    /// <returns>The path of the file, in the reader's folder.</returns>
    private static string Save(ReaderOfGuide reader, string language, string file) =>
        reader.Run(
            $"cat > {file} <<'END'\n{KafkaClients.GetSingleBlock(language, Page.Address).Text}END\nrealpath {file}")
            .TrimEnd();

    [GeneratedRegex(@"^\d+$", RegexOptions.Multiline)]
    private static partial Regex SchemaId();
}
