using Milena.Client;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Operations.Access;

/// <summary>What one broker says to an <see cref="AccessQuery"/>.</summary>
/// <param name="Policy">With the user's groups from that broker's directory.</param>
/// <param name="IsAllowed">The decision of the broker's authorizer; null if it is Kafka.</param>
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

        var request = new DescribeReportRequest
        {
            Kind = (sbyte)ReportKind.Access,
            Client = new()
            {
                Principal = client.Principal.ToString(),
                Groups = [.. client.Principal.Groups],
                Host = client.Host,
                Actions = [.. query.NeedsWithDescribe.Select(ToAction)],
            },
        };
        var responses = await admin.DescribeReportsAsync(policies.Select(entry => entry.Broker), request, cancellation)
            .ConfigureAwait(false);
        responses.ThrowIfFailed();
        return [.. policies.Select(entry => FromResponse(entry.Broker, entry.Policy, responses[entry.Broker]))];
    }

    private static DescribeReportRequest.RequestedAction ToAction(AclRule need) => new()
    {
        Operation = (sbyte)need.Operation,
        ResourceType = (sbyte)need.ResourceType,
        ResourceName = need.ResourceName,
    };

    private static BrokerVerdict FromResponse(
        int broker, AccessPolicy policyOfSettings, DescribeReportResponse response)
    {
        var report = response.Report.IsEmpty ? null : AccessReport.Parse(response.Report.Span);
        var policy = report?.ToPolicy() ?? policyOfSettings;
        if (response.Directory is { } entry)
        {
            policy = policy with { Directory = new GroupsReport(entry.Groups) { IsOutdated = entry.IsOutdated } };
        }

        bool? isAllowed = response.Decisions.Count == 0 ? null : !response.Decisions.Contains(false);
        return new BrokerVerdict(broker, policy, isAllowed, report?.ScheduleTargets);
    }
}
