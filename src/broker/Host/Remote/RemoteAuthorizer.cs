using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Host.Remote;

/// <summary>
/// Decides on a node without a broker as the brokers do, from a copy of their ACLs and their
/// <see cref="AccessReport"/>.
/// </summary>
/// <remarks>It denies everything until the first refresh, and keeps its copy while the cluster is away.</remarks>
/// <param name="directory">The users' LDAP groups; null if this node reads none.</param>
internal sealed class RemoteAuthorizer(IUserGroups? directory) : IAuthorizer
{
    /// <summary>The first two read the copy. The others let the node log in for its users and services.</summary>
    private static readonly AclOperation[] NeededOperations =
        [AclOperation.Describe, AclOperation.DescribeConfigs, AclOperation.Alter, AclOperation.ClusterAction];

    private volatile Copy? _copy;

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
    {
        if (_copy is not { } copy || !copy.Authorizer.IsAllowed(principal, host, operation, resource))
        {
            return false;
        }

        var writesTopic = operation == Operation.Write && resource.Type == ResourceType.Topic;
        if (writesTopic && copy.Report.ScheduleTargets.TryGetValue(resource.Name, out var target))
        {
            return copy.Authorizer.IsAllowed(principal, host, operation, Resource.Topic(target));
        }

        return true;
    }

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        _copy is { } copy && copy.Authorizer.IsAllowedOnAny(principal, host, operation, type);

    /// <summary>Whether the brokers keep the password of this user.</summary>
    public bool IsLocalUser(string user) => _copy is not { } copy || copy.LocalUsers.Contains(user);

    /// <param name="cluster">With the operations that this node may perform on it.</param>
    /// <exception cref="ClientException">
    /// The cluster does not respond; or, with <see cref="ErrorCode.SecurityDisabled"/>, it does not give this node what
    /// it needs.
    /// </exception>
    public async Task RefreshAsync(AdminClient admin, ClusterDescription cluster, CancellationToken cancellation)
    {
        if (cluster.AuthorizedOperations?.IsSupersetOf(NeededOperations) != true)
        {
            throw new ClientException(
                ErrorCode.SecurityDisabled,
                $"Its user needs these permissions on the cluster: {string.Join(", ", NeededOperations)}.");
        }

        var report = await ReadReportAsync(admin, cluster, cancellation);
        var rules = await admin.DescribeAclsAsync(new AclFilter(), cancellation);

        // An unchanged copy keeps its compiled rules.
        if (_copy is not { } copy || !copy.ReportJson.SequenceEqual(report) || !copy.Rules.SetEquals(rules))
        {
            _copy = new Copy(report, rules, directory);
        }
    }

    /// <exception cref="ClientException">
    /// No broker responds; or, with <see cref="ErrorCode.SecurityDisabled"/>, none has a report.
    /// </exception>
    public static async Task<byte[]> ReadReportAsync(
        AdminClient admin, ClusterDescription cluster, CancellationToken cancellation)
    {
        var request = new DescribeReportRequest { Kind = (sbyte)ReportKind.Access };
        ClientException? failure = null;
        foreach (var broker in cluster.Brokers.OrderBy(broker => broker.Id))
        {
            var results = await admin.DescribeReportsAsync([broker.Id], request, cancellation);
            if (results.Values.GetValueOrDefault(broker.Id) is { Report.IsEmpty: false } response)
            {
                return response.Report.ToArray();
            }

            failure ??= results.Errors.GetValueOrDefault(broker.Id);
        }

        throw failure ?? new ClientException(
            ErrorCode.SecurityDisabled, "It needs brokers of Milena that have ACLs turned on.");
    }

    private sealed class Copy
    {
        public Copy(byte[] reportJson, IEnumerable<AclRule> rules, IUserGroups? directory)
        {
            ReportJson = reportJson;
            Report = AccessReport.Parse(reportJson);
            Rules = [.. rules];
            LocalUsers = [.. Report.LocalUsers];

            // Without the brokers' directory, the users' groups are unknown, so that no deny for a group is missed.
            var unknownGroups = Report.HasDirectory ? new GroupsReport(Groups: null) : null;
            var policy = Report.ToPolicy() with { Directory = directory ?? unknownGroups };
            var keyedRules = Rules.Select(rule => KeyValuePair.Create(Guid.Empty, ToAccessRule(rule))).ToList();
            Authorizer = policy.AuthorizerOf(() => keyedRules);
        }

        public byte[] ReportJson { get; }

        public AccessReport Report { get; }

        public HashSet<AclRule> Rules { get; }

        public HashSet<string> LocalUsers { get; }

        public IAuthorizer Authorizer { get; }

        // The casts are safe because both the client's and the broker's enums use Kafka's protocol values.
        private static AccessRule ToAccessRule(AclRule rule) => new(
            (ResourceType)rule.ResourceType,
            rule.ResourceName,
            (RulePattern)rule.Pattern,
            rule.Principal,
            rule.Host,
            (Operation)rule.Operation,
            (RulePermission)rule.Permission);
    }
}
