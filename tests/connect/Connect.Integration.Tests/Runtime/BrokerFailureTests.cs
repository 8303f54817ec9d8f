using System.Globalization;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class BrokerFailureTests
{
    [Fact]
    public async Task Nothing_is_lost_when_the_broker_crashes()
    {
        const int Count = 20_000;
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        await connect.CreateAsync(
            "crash",
            ("connector.class", "CountingSource"),
            ("topic", "crash"),
            ("count", $"{Count}"),
            ("producer.override.linger.ms", "0"));
        await connect.CreateAsync("crash-sink", ("connector.class", "KeepingSink"), ("topics", "crash"));
        await connect.ReadAsync("crash", 1);

        await connect.CrashBrokerAsync();

        await connect.WhenCommittedAsync("crash", Count);
        await connect.WhenCommittedAsync("crash-sink", Count);
        await KeepingSink.RecordsOf("crash-sink").FirstAsync(record => (long)record.Value! == Count);
        Assert.Equal(
            Enumerable.Range(1, Count).Select(number => (long)number),
            KeepingSink.RecordsOf("crash-sink").Select(record => (long)record.Value!).Distinct());
        await connect.WhenStateAsync("crash", "RUNNING");
        await connect.WhenStateAsync("crash-sink", "RUNNING");
    }

    [Fact]
    public async Task A_worker_that_may_not_read_its_topics_responds_with_the_cause()
    {
        var settings = new Dictionary<string, string>
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["allow.everyone.if.no.acl.found"] = "true",
        };
        await using var connect = new ConnectInTest { BrokerOptions = new() { Settings = settings } };
        await connect.InitializeAsync();
        await connect.CreateAsync("refused", ("connector.class", "KeepingSink"), ("topics", "refused"));
        (await connect.Client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "connect-configs", "User:other", AclOperation.All)])).ThrowIfFailed();

        var response = await connect.SendAsync("GET", "/connectors");

        Assert.Matches("cannot read its topics: .*connect-configs", response.Body.GetProperty("message").GetString());
    }

    /// <remarks>
    /// <c>errors.tolerance=all</c> may skip only invalid records, not records whose delivery timed out.
    /// </remarks>
    [SkippableFact]
    public async Task No_record_is_skipped_during_a_long_broker_outage()
    {
        Skip.IfNot(TestProfile.IsNightly, "it waits for a minute; PROFILE=nightly has it");
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        await connect.CreateAsync(
            "away",
            ("connector.class", "CountingSource"),
            ("topic", "away"),
            ("count", "100000000"),
            ("errors.tolerance", "all"),
            ("producer.override.delivery.timeout.ms", "500"));
        await connect.ReadAsync("away", 1);

        await connect.CrashBrokerAsync(logged: "away-0 has failed");

        // The source never runs out of records, so some are in flight whenever the crash happens.
        await CountingSource.WhenArrivedAfterAsync("away-0", CountingSource.Arrived.GetValueOrDefault("away-0"));
        await connect.DoAsync("PUT", "/connectors/away/stop");
        await connect.WhenStateAsync("away", "STOPPED", tasks: 0);
        var count = (await connect.DoAsync("GET", "/connectors/away/offsets"))
            .GetProperty("offsets")[0].GetProperty("offset")
            .GetProperty("number")
            .GetInt32();
        var end = (await connect.Client.Admin.ListOffsetsAsync("away", OffsetSpec.Latest))[0].Offset!.Value;
        var numbers = (await connect.ReadAsync("away", (int)end))
            .Select(record => int.Parse(record.Value!, CultureInfo.InvariantCulture))
            .ToHashSet();
        Assert.Subset(numbers, Enumerable.Range(1, count).ToHashSet());
    }
}
