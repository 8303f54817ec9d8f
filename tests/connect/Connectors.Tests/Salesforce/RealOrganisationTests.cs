using Milena.Connect.Api;
using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;
using Milena.Support;

namespace Milena.Connectors.Tests.Salesforce;

/// <summary>
/// Runs only against the Salesforce organisation given to <c>with-a-real-server.sh</c>. Creates and deletes one lead.
/// </summary>
public sealed class RealOrganisationTests
{
    [SkippableFact]
    public async Task A_lead_that_the_sink_creates_changes_and_deletes_reaches_the_source()
    {
        Skip.If(Variable("URL") == "", "MILENA_SALESFORCE_URL names no organisation; see with-a-real-server.sh");
        var company = $"milena-test-{Guid.NewGuid():N}";
        (string Name, string Value)[] login =
        [
            ("salesforce.instance", Variable("URL")), ("salesforce.consumer.key", Variable("KEY")),
            ("salesforce.consumer.secret", Variable("SECRET")), ("salesforce.object", "Lead"),
        ];
        (string Name, string Value)[] query =
            [
                ("kafka.topic", "leads"),
                ("poll.interval.ms", "2000"),
                ("salesforce.condition", $"Company = '{company}'"),
            ];
        await using var sink = await TestSink.StartAsync(new SalesforceSObjectSinkConnector(), login);
        await using var source = await new TestSource(
            new SalesforceQuerySourceConnector(),
            login.Concat(query).ToDictionary(entry => entry.Name, entry => (string?)entry.Value)).StartAsync();
        sink.EndsOnErrors = true;

        var lead = new Dictionary<object, object?>
        {
            ["_EventType"] = "created",
            ["LastName"] = "Ä",
            ["Company"] = company,
        };
        await sink.PutAsync(TestSink.Record(0, lead));
        var id = await ExpectAsync("Ä", isDeleted: false);
        await sink.PutAsync(
            TestSink.Record(
                1, new Dictionary<object, object?> { ["_EventType"] = "updated", ["LastName"] = "B", ["Id"] = id }));
        await ExpectAsync("B", isDeleted: false);
        await sink.PutAsync(TestSink.Record(2, null, id));
        await ExpectAsync("B", isDeleted: true);

        // The organisation's own automation may change the lead in between.
        async Task<object?> ExpectAsync(string name, bool isDeleted)
        {
            SourceRecord? found = null;
            await Wait.UntilAsync(
                async () => (found = (await source.PollAsync()).FirstOrDefault(IsWanted)) is not null,
                () => $"the lead {name}");
            return found!.Key;

            bool IsWanted(SourceRecord record) =>
                record.Value is Struct read
                && Equals(read["LastName"], name)
                && Equals(read["_EventType"], "deleted") == isDeleted;
        }
    }

    private static string Variable(string name) =>
        Environment.GetEnvironmentVariable($"MILENA_SALESFORCE_{name}") ?? "";
}
