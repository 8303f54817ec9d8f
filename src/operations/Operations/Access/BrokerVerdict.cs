using Milena.Client;
using Milena.Model;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>What one broker says to an <see cref="AccessQuery"/>.</summary>
/// <param name="Policy">With the user's groups from that broker's directory.</param>
/// <param name="IsAllowed">The decision of the broker's authorizer; null if it is Kafka, or too old to tell.</param>
/// <param name="ScheduleTargets">The target of each schedule topic; null if the broker does not tell.</param>
internal sealed record BrokerVerdict(
    int Broker, AccessPolicy Policy, bool? IsAllowed, IReadOnlyDictionary<string, string>? ScheduleTargets)
{
    /// <summary>Asks each broker that shows its authorization settings to this client, in the order of ids.</summary>
    /// <param name="client">The client that the query is about.</param>
    public static async Task<IReadOnlyList<BrokerVerdict>> ReadAllAsync(
        AdminClient admin, AccessQuery query, Requester client, CancellationToken cancellation)
    {
        var policies = await admin.ListPoliciesAsync(cancellation).ConfigureAwait(false);
        if (policies.Count == 0)
        {
            return [];
        }

        var groupsName = GroupsReport.NameFor(client.Principal.Name);
        var decisionNames = query.NeedsWithDescribe.Select(need => CreateDecisionQuery(need, client).Name).ToList();
        var described = await admin.DescribeConfigsAsync(
            [.. policies.Select(policy => ConfigResource.Broker(policy.Broker))],
            [AccessReport.Name, groupsName, .. decisionNames],
            cancellation: cancellation).ConfigureAwait(false);
        described.ThrowIfFailed();
        return [.. policies.Select(entry => ParseVerdict(entry.Broker, entry.Policy))];

        BrokerVerdict ParseVerdict(int broker, AccessPolicy policyOfSettings)
        {
            var settings = described.Values[ConfigResource.Broker(broker)];
            string? FindReport(string name) =>
                NodeReports.Join(name, piece => settings.GetValueOrDefault(piece)?.Value);

            var report = FindReport(AccessReport.Name) is { } text ? AccessReport.Parse(text) : null;
            var policy = report?.ToPolicy() ?? policyOfSettings;
            if (client.Principal.Type == "User" && FindReport(groupsName) is { } groups)
            {
                policy = policy with { Directory = GroupsReport.Parse(groups) };
            }

            var decisions = decisionNames.ConvertAll(FindReport);
            bool? isAllowed = decisions.Contains(null) ? null : !decisions.Contains(DecisionQuery.Denied);
            return new BrokerVerdict(broker, policy, isAllowed, report?.ScheduleTargets);
        }
    }

    private static DecisionQuery CreateDecisionQuery(AclRule need, Requester client) =>
        new(client, (Operation)need.Operation, new Resource((ResourceType)need.ResourceType, need.ResourceName));
}
