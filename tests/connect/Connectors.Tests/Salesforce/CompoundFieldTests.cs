using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Salesforce;

/// <summary>Passes a change event with compound fields, such as an address, from the source to the sink.</summary>
public class CompoundFieldTests
{
    [Theory]
    [InlineData("""
        "Name": {"LastName": "Berg"}, "Address": {"City": "Oslo", "Country": null}, "OtherAddress": {"City": "Lima"}, "Site__c": {"Latitude": 1.5}
        """, "", "City=Oslo LastName=Berg OtherCity=Lima Site__Latitude__s=1.5")]
    [InlineData(""" "Address": null, "Name": "read-only" """, "", "City= LastName=old")]
    [InlineData(""" "Address": {"City": "Oslo", "Country": "NO"} """, "Address.Country", "City=Oslo LastName=old")]
    [InlineData(""" "Address": {"City": "Oslo", "Country": "NO"} """, "Country,City", "City=Rome LastName=old")]
    [InlineData(""" "Address": {"City": "Oslo", "Country": "NO"} """, "Address", "City=Rome LastName=old")]
    [InlineData(
        """ "Address": {"City": "Oslo", "Country": "NO"} """, "", "Lead has no field 'Country' for 'Address.Country'")]
    [InlineData(
        """ "LastName": {"diff": "--- "} """, "", "The field LastName of string cannot take a value with parts")]
    public async Task Compound_fields_are_written_by_component_or_the_record_is_rejected(
        string fields, string ignored, string outcome)
    {
        await using var salesforce = await StandIn.StartAsync();
        var id = salesforce.Save(0, "old");
        salesforce.Leads[id]["City"] = "Rome";
        salesforce.Publish("/data/LeadChangeEvent", $$"""
            {"ChangeEventHeader": {"entityName": "Lead", "recordIds": ["{{id}}"], "changeType": "UPDATE", "changedFields": ["Address.City"]},
            {{fields}} }
            """);
        await using var source = await new TestSource(
            new SalesforceCdcSourceConnector(),
            salesforce.Settings(
                ("salesforce.cdc.channel", "LeadChangeEvent"), ("salesforce.initial.start", "all"))).StartAsync();
        await using var sink = await TestSink.StartAsync(
            new SalesforceSObjectSinkConnector(),
            [
                .. salesforce.Settings(("salesforce.ignore.fields", ignored))
                    .Select(setting => (setting.Key, setting.Value!)),
            ]);

        await sink.PutAsync(TestSink.Record(0, Assert.Single(await source.ReadAsync(1)).Value));

        // The outcome is the first clause of the rejection, or the lead's fields if the record was accepted.
        var written = salesforce.Leads[id].Where(
            field => field.Key is "City" or "LastName" or "OtherCity" or "Site__Latitude__s");
        Assert.Equal(
            outcome,
            sink.Rejected.Select(
                rejection =>
                    rejection.Cause.Split([", ", ". "], StringSplitOptions.None)[0].TrimEnd('.')).SingleOrDefault()
                ?? string.Join(
                    ' ', written.Select(field => $"{field.Key}={field.Value}").Order(StringComparer.Ordinal)));
    }
}
