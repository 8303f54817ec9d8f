using System.Text.Json.Nodes;
using Milena.Security;
using Milena.Security.Auditing;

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

    [Fact]
    public void Events_dropped_from_a_full_queue_are_counted_in_the_next_written_event()
    {
        var trail = new AuditTrail("audit", AuditedKinds.Management, TimeProvider.System);
        for (var count = 0; count < AuditTrail.MaxWaiting + 3; count++)
        {
            trail.Add(
                new AuditEvent.Decision(
                    trail.Now, "kafka.DeleteTopics", Alice, "10.0.0.1", Operation.Delete,
                    Resource.Topic(new string('x', 10_000)), IsGranted: true));
        }

        Assert.Equal(3, trail.Dropped);
        Assert.True(trail.Waiting.TryRead(out var first));
        var json = new CloudEvents("abc").Write(first, trail.Dropped);
        Assert.InRange(json.Length, 1, 2_000);
        var data = JsonNode.Parse(json)!["data"]!;
        Assert.Equal(
            (3, "User:alice"), ((int)data["droppedEvents"]!, (string?)data["authenticationInfo"]!["principal"]));
    }
}
