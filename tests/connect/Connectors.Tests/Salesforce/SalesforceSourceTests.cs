using System.Security.Cryptography;
using Milena.Connect.Api;
using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Salesforce;

[Trait("Set", "Full")]
public class SalesforceSourceTests
{
    private const string Change = """{"ChangeEventHeader": {"entityName": "Lead", "recordIds": [IDS], "changeType": "TYPE", "commitTimestamp": 1767225600000}, "LastName": "NAME"}""";

    [Fact]
    public async Task Each_record_is_read_once_with_typed_fields_even_when_timestamps_are_equal()
    {
        await using var salesforce = await StandIn.StartAsync();
        salesforce.PageSize = 3;
        var ids = Enumerable.Range(0, 8).Select(number => salesforce.Save(number / 5, $"L{number}")).ToList();
        await using var source =
            await new TestSource(new SalesforceQuerySourceConnector(), salesforce.Settings()).StartAsync();

        // After a restart in the middle of a paged response, the source resumes after the last delivered record.
        var first = await source.ReadAsync(3);
        await source.RestartAsync();
        var all = first.Concat(await source.ReadAsync(5)).ToList();

        Assert.Equal(ids, all.Select(record => record.Key));
        var value = (Struct)all[0].Value!;
        Assert.Equal(
            ("sf-lead", "L0", "created", "Lead", new DateTime(2026, 1, 1)),
            (all[0].Topic, value["LastName"], value["_EventType"], value["_ObjectType"], value["SystemModstamp"]));
        Assert.Empty(await source.PollAsync());

        salesforce.Save(9, "new");
        salesforce.Save(10, "changed", ids[0]);
        salesforce.Save(11, "gone", ids[1], isDeleted: true);
        await source.RestartAsync();
        Assert.Equal(
            [("new", "created"), ("changed", "updated"), ("gone", "deleted")],
            (await source.ReadAsync(3))
                .Select(
                    record => ((string, string))(((Struct)record.Value!)["LastName"]!,
                        ((Struct)record.Value!)["_EventType"]!)));
    }

    [Fact]
    public async Task The_query_applies_the_configured_fields_condition_and_start_date()
    {
        await using var salesforce = await StandIn.StartAsync();
        salesforce.Save(-5, "old");
        salesforce.Save(1, "a");
        salesforce.Save(2, "b");
        await using var source = await new TestSource(
            new SalesforceQuerySourceConnector(),
            salesforce.Settings(
                ("salesforce.fields", "lastname"),
                ("salesforce.condition", "LastName = 'b' OR LastName = 'old'"),
                ("salesforce.since", "2026-01-01"))).StartAsync();
        var value = (Struct)Assert.Single(await source.ReadAsync(1)).Value!;
        Assert.Equal(["Id", "LastName", "_ObjectType", "_EventType"], value.Schema.Fields.Select(field => field.Name));
        Assert.Equal("b", value["LastName"]);
    }

    [Theory]
    [InlineData("PASSWORD")]
    [InlineData("CLIENT_CREDENTIALS")]
    [InlineData("JWT_BEARER")]
    public async Task Each_grant_type_logs_in_and_renews_an_expired_session(string grant)
    {
        await using var salesforce = await StandIn.StartAsync();
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(
                file,
                StandIn.Key.ExportEncryptedPkcs8PrivateKeyPem(
                    "open", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000)));
            await using var source = await new TestSource(
                new SalesforceQuerySourceConnector(),
                salesforce.Settings(
                    ("salesforce.grant.type", grant),
                    ("salesforce.jwt.keystore.path", file),
                    ("salesforce.jwt.keystore.password", "open"))).StartAsync();
            salesforce.Save(1, "a");
            await source.ReadAsync(1);
            salesforce.EndSessions();
            salesforce.Save(2, "b");
            await source.ReadAsync(1);
            Assert.Equal(2, salesforce.Logins.Count);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_wrong_password_and_a_limit_that_is_reached_are_reported()
    {
        await using var salesforce = await StandIn.StartAsync();
        await using (var source = await new TestSource(
            new SalesforceQuerySourceConnector(), salesforce.Settings(("salesforce.password", "wrong"))).StartAsync())
        {
            var error = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);
            Assert.Equal(
                "No login: Salesforce responded with 400 invalid_grant: authentication failure", error.Message);
        }

        await using var rateLimitedSource = await new TestSource(
            new SalesforceQuerySourceConnector(), salesforce.Settings(("salesforce.version", "65.0")))
            .StartAsync();
        salesforce.Errors.Enqueue((403, "REQUEST_LIMIT_EXCEEDED"));
        await Assert.ThrowsAsync<RetriableException>(rateLimitedSource.PollAsync);
        Assert.Contains("REQUEST_LIMIT_EXCEEDED", rateLimitedSource.Reported["Salesforce"], StringComparison.Ordinal);
        salesforce.Save(1, "a");
        await rateLimitedSource.ReadAsync(1);
        Assert.False(rateLimitedSource.Reported.ContainsKey("Salesforce"));
    }

    [Fact]
    public async Task Change_events_resume_after_a_lost_subscription_and_a_restart()
    {
        await using var salesforce = await StandIn.StartAsync();
        salesforce.Publish("/data/ChangeEvents", CreateChangeEvent("CREATE", "early", "00Q1"));
        await using var source = await new TestSource(
            new SalesforceCdcSourceConnector(),
            salesforce.Settings(
                ("salesforce.cdc.channel", "ChangeEvents"), ("salesforce.initial.start", "all"))).StartAsync();
        Assert.Equal([("00Q1", "created")], Changes(await source.ReadAsync(1)));

        salesforce.Publish("/data/ChangeEvents", CreateChangeEvent("UPDATE", "both", "00Q1", "00Q2"));
        Assert.Equal([("00Q1", "updated"), ("00Q2", "updated")], Changes(await source.ReadAsync(2)));

        salesforce.ForgetClients();
        salesforce.Publish("/data/ChangeEvents", CreateChangeEvent("DELETE", "", "00Q2"));
        await Assert.ThrowsAsync<RetriableException>(() => source.ReadAsync(1));
        Assert.Contains("403::Unknown client", source.Reported["Salesforce"], StringComparison.Ordinal);
        Assert.Equal([("00Q2", "deleted")], Changes(await source.ReadAsync(1)));

        salesforce.Publish("/data/ChangeEvents", CreateChangeEvent("CREATE", "while away", "00Q3"));
        await source.RestartAsync();
        Assert.Equal([("00Q3", "created")], Changes(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task An_expired_replay_id_is_reported_and_reading_resumes_at_the_oldest_event()
    {
        await using var salesforce = await StandIn.StartAsync();
        for (var i = 0; i < 5; i++)
        {
            salesforce.Publish(
                "/event/Login__e", $$"""{"User__c": "u{{i}}", "CreatedDate": "2026-01-01T00:00:00.000Z"}""");
        }

        salesforce.FirstEvent = 4;
        await using var source = new TestSource(
            new SalesforcePlatformEventSourceConnector(),
            salesforce.Settings(("salesforce.platform.event.name", "Login__e")));
        source.Offsets["""[{"Key":"channel","Value":"/event/Login__e"}]"""] = """{"replayId": 1}""";
        await source.StartAsync();
        var records = await source.ReadAsync(2);
        Assert.Equal(
            ["u3", "u4"], records.Select(record => ((IReadOnlyDictionary<object, object?>)record.Value!)["User__c"]));
        Assert.Equal("sf-login__e", records[0].Topic);
        Assert.StartsWith(
            "Salesforce does not keep the last event any more.", source.Reported["replay"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Notifications_of_a_PushTopic_come_with_their_types()
    {
        await using var salesforce = await StandIn.StartAsync();
        salesforce.Notify("Leads", "created", """{"Id": "00Q1", "Name": "a"}""");
        salesforce.Notify("Leads", "deleted", """{"Id": "00Q1"}""");
        await using var source = await new TestSource(
            new SalesforcePushTopicSourceConnector(),
            salesforce.Settings(
                ("salesforce.push.topic.name", "Leads"), ("salesforce.initial.start", "all"))).StartAsync();
        var records = await source.ReadAsync(2);
        Assert.Equal([("00Q1", "created"), ("00Q1", "deleted")], Changes(records));
        Assert.Equal(
            ("sf-lead", new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero)),
            (records[0].Topic, records[0].Timestamp));
    }

    [Fact]
    public async Task A_channel_that_does_not_exist_ends_the_task()
    {
        await using var salesforce = await StandIn.StartAsync();
        await using var source = await new TestSource(
            new SalesforceCdcSourceConnector(),
            salesforce.Settings(("salesforce.cdc.name", "UnknownChangeEvent"))).StartAsync();
        Assert.Contains(
            "refuses the subscription to /data/UnknownChangeEvent: 404::",
            (await Assert.ThrowsAsync<ConnectException>(() => source.ReadAsync(2))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_interruption_before_the_first_event_loses_none(bool restarts)
    {
        await using var salesforce = await StandIn.StartAsync();
        salesforce.Publish("/event/Login__e", """{"CreatedDate": "2020-01-01T00:00:00Z"}""");
        var settings = salesforce.Settings(
            ("salesforce.platform.event.name", "Login__e"), ("salesforce.version", "65.0"));
        await using var source =
            await new TestSource(new SalesforcePlatformEventSourceConnector(), settings).StartAsync();
        salesforce.Errors.Enqueue((403, "REQUEST_LIMIT_EXCEEDED"));
        await Assert.ThrowsAsync<RetriableException>(() => source.ReadAsync(2));

        var now = DateTimeOffset.UtcNow;
        salesforce.Publish("/event/Login__e", $$"""{"CreatedDate": "{{now:O}}"}""");
        if (restarts)
        {
            await source.RestartAsync();
        }

        Assert.Equal(now, Assert.Single(await source.ReadAsync(1)).Timestamp);
    }

    private static string CreateChangeEvent(string type, string name, params string[] ids) =>
        Change.Replace("IDS", string.Join(',', ids.Select(id => $"\"{id}\"")), StringComparison.Ordinal)
            .Replace("TYPE", type, StringComparison.Ordinal).Replace("NAME", name, StringComparison.Ordinal);

    private static IEnumerable<(string, string)> Changes(IEnumerable<SourceRecord> records) =>
        records.Select(
            record =>
                ((string)record.Key!, (string)((IReadOnlyDictionary<object, object?>)record.Value!)["_EventType"]!));
}
