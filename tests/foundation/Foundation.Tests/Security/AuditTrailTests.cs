using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Rules;

namespace Milena.Foundation.Tests.Security;

public sealed class AuditTrailTests
{
    private static readonly Principal Alice = Principal.User("alice");

    [Theory]
    [InlineData(Operation.Create, true, true)]
    [InlineData(Operation.Write, true, false)]
    [InlineData(Operation.Read, true, false)]
    [InlineData(Operation.Describe, true, false)]
    [InlineData(Operation.ClusterAction, true, false)]
    [InlineData(Operation.Describe, false, true)]
    [InlineData(Operation.Write, false, true)]
    public void Management_auditing_records_changes_and_denials(Operation operation, bool isGranted, bool isWanted) =>
        Assert.Equal(
            isWanted,
            new AuditTrail("audit", AuditedKinds.Management, TimeProvider.System)
                .Wants(Alice, operation, Resource.Topic("orders"), isGranted));

    [Fact]
    public void Routine_access_to_the_audit_topic_is_not_audited()
    {
        var trail = new AuditTrail(
            "audit", AuditedKinds.Management | AuditedKinds.Produce | AuditedKinds.Consume, TimeProvider.System);
        Assert.True(trail.Wants(Alice, Operation.Write, Resource.Topic("orders"), isGranted: true));
        Assert.False(trail.Wants(Alice, Operation.Write, Resource.Topic("audit"), isGranted: true));
        Assert.True(trail.Wants(Alice, Operation.Write, Resource.Topic("audit"), isGranted: false));
        Assert.False(trail.Wants(Alice, Operation.Read, Resource.Topic("audit"), isGranted: true));
        Assert.False(trail.Wants(AuditTrail.Writer, Operation.Create, Resource.Topic("audit"), isGranted: true));
        Assert.True(trail.Wants(Alice, Operation.Delete, Resource.Topic("audit"), isGranted: true));
        // The writer's other operations are audited, because any user who may act as a service could impersonate it.
        Assert.True(trail.Wants(AuditTrail.Writer, Operation.Delete, Resource.Topic("audit"), isGranted: true));
        Assert.True(trail.Wants(AuditTrail.Writer, Operation.Delete, Resource.Topic("orders"), isGranted: true));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30_000)]
    public void A_flood_is_counted_exactly_and_neither_fills_the_spool_nor_pushes_out_other_events(int hosts)
    {
        const int Windows = 3;
        const int EventsInWindow = 10_000;
        var random = new Random(hosts);
        var trail = new AuditTrail("audit", AuditedKinds.Management, TimeProvider.System);
        trail.SetSpooledBytes(AuditTrail.LongWindowBytes);
        for (var count = 1; count <= Windows * EventsInWindow; count++)
        {
            var host = $"host-{random.Next(hosts)}";
            trail.Add(new AuditEvent.FailedLogin(trail.Now, AuditTrail.KafkaLogin, host, "PLAIN", $"{random.Next(5_000)}"));
            trail.Add(CreateDeletion(Principal.Anonymous, $"{random.Next(5_000)}", isGranted: false) with { Host = host });
            if (count % EventsInWindow == 0)
            {
                trail.EndWindow();
            }
        }

        var change = CreateDeletion(Alice, "orders", isGranted: true);
        trail.Add(change);
        trail.Add(change);
        trail.Add(CreateDeletion(Alice, "invoices", isGranted: false));
        Assert.False(trail.IsFull);
        trail.End();

        var events = ReadAll(trail);
        Assert.InRange(events.Count, 1, hosts == 1 ? 410 : 8_010);
        Assert.Equal(Windows * EventsInWindow, events.OfType<AuditEvent.FailedLogin>().Sum(login => login.Count));
        var decisions = events.OfType<AuditEvent.Decision>().ToLookup(decision => decision.IsGranted);
        Assert.Equal((Windows * EventsInWindow) + 1, decisions[false].Sum(denial => denial.Count));
        Assert.Equal([change, change], decisions[true]);
        Assert.Equal(hosts == 1, decisions[false].Any(denial => denial.Resource.Name == "invoices"));
    }

    [Fact]
    public void Repeats_become_one_event_with_a_count_at_the_end_of_their_window()
    {
        var trail = new AuditTrail("audit", AuditedKinds.Management, TimeProvider.System);
        var denial = CreateDeletion(Alice, new string('\n', 10_000), isGranted: false);
        for (var second = 0; second < 4; second++)
        {
            trail.Add(denial with { Time = denial.Time.AddSeconds(second), CorrelationId = second });
        }

        Assert.Single(ReadAll(trail));
        trail.EndWindow();

        var json = new CloudEvents("abc").Write(Assert.Single(ReadAll(trail)));
        Assert.InRange(json.Length, 1, 3_000);
        Assert.DoesNotContain((byte)'\n', json);
        var data = JsonNode.Parse(json)!["data"]!;
        Assert.Equal((3, "1970-01-01T00:00:03.000Z"), ((int)data["count"]!, (string?)data["lastTime"]));
        trail.Add(denial);
        Assert.Equal([denial], ReadAll(trail));
    }

    [Fact]
    public async Task A_full_spool_delays_management_and_then_admits_only_administrators()
    {
        var time = new FakeTimeProvider();
        var trail = new AuditTrail("audit", AuditedKinds.Management, time);
        var authorizer = new AccessPolicy(["User:root"], AllowWithoutRule: false, "audit").AuthorizerOf(() => []);
        Task<bool> WaitAsync(Principal principal) => trail.WaitForRoomAsync(principal, "10.0.0.1", authorizer);
        trail.SetSpooledBytes(AuditTrail.FullBytes);

        Assert.True(await WaitAsync(AuditTrail.Writer));
        Task<bool>[] requests = [WaitAsync(Alice), WaitAsync(Principal.User("root"))];
        Assert.DoesNotContain(requests, request => request.IsCompleted);
        time.Advance(AuditTrail.MaxDelay);
        Assert.False(await requests[0]);
        Assert.True(await requests[1]);

        var waiting = WaitAsync(Alice);
        trail.SetSpooledBytes(0);
        Assert.True(await waiting);
    }

    private static AuditEvent.Decision CreateDeletion(Principal principal, string topic, bool isGranted) =>
        new(
            DateTimeOffset.UnixEpoch, "kafka.DeleteTopics", principal, "10.0.0.1", Operation.Delete, Resource.Topic(topic),
            isGranted);

    private static List<AuditEvent> ReadAll(AuditTrail trail)
    {
        List<AuditEvent> events = [];
        while (trail.Waiting.TryRead(out var happened))
        {
            events.Add(happened);
        }

        return events;
    }
}
