using Milena.Connect.Api;
using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;
using static Milena.Connectors.Tests.Http.TestSink;

namespace Milena.Connectors.Tests.Salesforce;

public class SalesforceSinkTests
{
    [Fact]
    public async Task The_event_type_selects_insert_update_or_delete_and_invalid_records_are_rejected()
    {
        await using var salesforce = await StandIn.StartAsync();
        var changed = salesforce.Save(0, "old");
        var deletedByEvent = salesforce.Save(0, "gone");
        var deletedByTombstone = salesforce.Save(0, "also gone");
        await using var sink = await StartAsync(salesforce);

        await sink.PutAsync(
            Record(
                0,
                CreateLead(
                    "new",
                    "created",
                    ("Score__c", (BigDecimal)1.50m),
                    ("Born__c", 10957),
                    ("Called__c", 1767225600000L),
                    ("SystemModstamp", "read-only"))),
            Record(1, CreateLead("changed", "updated", ("Id", changed))),
            Record(2, CreateLead("", "deleted", ("Id", deletedByEvent))),
            Record(3, null, deletedByTombstone),
            Record(4, CreateLead("", "created")),
            Record(5, CreateLead("x", "created", ("Unknown__c", 1L))),
            Record(6, "text"));

        Assert.Equal(["changed", "new"], salesforce.Leads.Values.Select(lead => lead["LastName"]).Order());
        var added = salesforce.Leads.Values.Single(lead => Equals(lead["LastName"], "new"));
        Assert.Equal(
            (1.5, "2000-01-01", "2026-01-01T00:00:00.000Z"), (added["Score__c"], added["Born__c"], added["Called__c"]));
        Assert.Equal([5L, 6, 4], sink.Rejected.Select(entry => entry.Offset));
        Assert.Equal(
            "Salesforce refuses the record: REQUIRED_FIELD_MISSING: Required fields are missing: [LastName] (LastName)",
            sink.Rejected[^1].Cause);
        Assert.StartsWith("Lead has no field 'Unknown__c'", sink.Rejected[0].Cause, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unsupported_value_rejects_only_its_own_record()
    {
        await using var salesforce = await StandIn.StartAsync();
        await using var sink = await StartAsync(salesforce);
        (string Field, object Value)[] values =
            [("Score__c", double.NaN), ("Born__c", int.MaxValue), ("Called__c", long.MinValue), ("Score__c", 1)];

        await sink.PutAsync(
            [.. values.Select((value, index) => Record(index, CreateLead("cut \ud83d", "created", value)))]);

        Assert.Equal(
            ["NaN", $"{int.MaxValue}", $"{long.MinValue}"], sink.Rejected.Select(entry => entry.Cause.Split(' ')[0]));
        Assert.Single(salesforce.Leads);
    }

    [Fact]
    public async Task Records_are_found_by_an_external_id()
    {
        await using var salesforce = await StandIn.StartAsync();
        (string, string)[] byKey =
            [("salesforce.use.custom.id.field", "true"), ("salesforce.custom.id.field.name", "Key__c")];
        await using (var sink =
            await StartAsync(salesforce, [.. byKey, ("salesforce.sink.object.operation", "upsert")]))
        {
            // The second 'a' must not be in one request with the first.
            await sink.PutAsync(
            [
                .. new[] { "a", "b'", "a" }.Select(
                    (key, index) => Record(index, CreateLead($"L{index}", null, ("Key__c", key)))),
            ]);
        }

        Assert.Equal(
            [("a", "L2"), ("b'", "L1")],
            salesforce.Leads.Values.Select(lead => ((string, string))(lead["Key__c"]!, lead["LastName"]!)).Order());
        await using (var sink = await StartAsync(salesforce, [.. byKey]))
        {
            await sink.PutAsync(
                Record(3, CreateLead("updated", "updated", ("Key__c", "b'"))),
                Record(4, CreateLead("x", "updated", ("Key__c", "c"))),
                Record(5, null, "a"));
            Assert.Equal("There is no Lead whose Key__c is 'c'.", Assert.Single(sink.Rejected).Cause);
        }

        Assert.Equal("updated", Assert.Single(salesforce.Leads.Values)["LastName"]);
    }

    [Fact]
    public async Task Records_are_sent_in_batches_of_200_and_a_retry_writes_no_duplicates()
    {
        await using var salesforce = await StandIn.StartAsync();
        await using var sink = await StartAsync(salesforce, ("salesforce.version", "65.0"));
        await sink.PutAsync(Record(0, CreateLead("first", "created")));
        var before = salesforce.Requests.Count;
        var records = Enumerable.Range(1, 450)
            .Select(number => Record(number, CreateLead($"L{number}", "created")))
            .ToList();
        salesforce.Errors.Enqueue((503, "SERVER_UNAVAILABLE"));

        Assert.Equal(2, await sink.PutWithRetriesAsync(records));

        Assert.Equal(451, salesforce.Leads.Count);
        // One failed request, then batches of 200, 200 and 50 records.
        Assert.Equal(4, salesforce.Requests.Count - before);
    }

    [Fact]
    public async Task An_upsert_without_an_external_id_is_refused_before_the_start()
    {
        var connector = new SalesforceSObjectSinkConnector();
        var config = connector.Config.Parse(
            new Dictionary<string, string?>
            {
                ["salesforce.object"] = "Lead",
                ["salesforce.consumer.key"] = "app",
                ["salesforce.consumer.secret"] = "s",
                ["salesforce.sink.object.operation"] = "upsert"
            });
        Assert.Contains(
            "needs salesforce.use.custom.id.field=true",
            Assert.Single(await connector.FindProblemsAsync(config, default)).Message,
            StringComparison.Ordinal);
    }

    private static Task<TestSink> StartAsync(StandIn salesforce, params (string Name, string Value)[] settings) =>
        TestSink.StartAsync(new SalesforceSObjectSinkConnector(),
            [.. salesforce.Settings(settings).Select(setting => (setting.Key, setting.Value!))]);

    private static Dictionary<object, object?> CreateLead(
        string name, string? eventType, params (string Name, object Value)[] fields)
    {
        var lead = new Dictionary<object, object?> { ["LastName"] = name };
        if (eventType is not null)
        {
            lead["_EventType"] = eventType;
            lead["_ObjectType"] = "Lead";
        }

        foreach (var (field, value) in fields)
        {
            lead[field] = value;
        }

        return lead;
    }
}
