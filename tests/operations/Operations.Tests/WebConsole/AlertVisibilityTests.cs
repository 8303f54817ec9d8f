using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Security;
using Milena.Support;
using Milena.Testing;
using Milena.WebConsole;
using Milena.WebConsole.Hosting;

namespace Milena.Operations.Tests.WebConsole;

public sealed class AlertVisibilityTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly Alert[] Alerts =
    [
        CreateAlert("broker", SubjectKind.Broker, "1"),
        CreateAlert("topic", SubjectKind.Topic, "orders", "orders"),
        CreateAlert("topics", SubjectKind.Topic, "orders", "orders", "salaries"),
        CreateAlert(nameof(SilentTier), SubjectKind.Topic, "orders"),
        CreateAlert("group", SubjectKind.Group, "till"),
        CreateAlert("connector", SubjectKind.Connector, "shop"),
        CreateAlert("query", SubjectKind.Query, "CTAS_1"),
    ];

    [Theory]
    [InlineData("", "HiddenAlerts")]
    [InlineData("Describe:orders Describe:till", "topic group HiddenAlerts")]
    [InlineData("Describe:orders Describe:salaries", "topic topics HiddenAlerts")]
    [InlineData("Describe:kafka-cluster", "connector HiddenAlerts")]
    [InlineData(
        "Describe:kafka-cluster DescribeConfigs:kafka-cluster", "broker topic topics SilentTier group connector query")]
    public async Task A_user_sees_the_alerts_of_what_it_may_describe(string permissions, string expected)
    {
        var clients = new ClusterClients(milena.Broker.Client, null, null, null)
        {
            User = "eve",
            Rules = (new ListedPermissions(permissions.Split(' ')), new Requester(Principal.User("eve"), "127.0.0.1")),
            Judge = (_, _) => Task.FromResult(new HealthReport(Alerts, IsCurrent: true)),
        };
        await using var session = new UserClusterSession(clients, ownsClient: false);

        var report = await session.GetHealthAsync(Wait.Timeout, Wait.Token());

        Assert.Equal(expected, string.Join(' ', report.Alerts.Select(alert => alert.Id)));
    }

    private static Alert CreateAlert(string id, SubjectKind kind, string name, params string[] topics)
    {
        var partitions = topics.Select(topic => new TopicPartition(topic, 0));
        var finding = new Finding(Danger.Warning, "A problem.", "A remedy.")
        {
            Subject = new Subject(kind, name),
            Symptoms = [.. partitions.Select(partition => new Symptom(SymptomKind.NoLeader, Partition: partition))],
        };
        return new Alert(id, finding, DateTimeOffset.UnixEpoch);
    }

    private sealed class ListedPermissions(string[] permissions) : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            permissions.Contains($"{operation}:{resource.Name}");

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => false;
    }
}
