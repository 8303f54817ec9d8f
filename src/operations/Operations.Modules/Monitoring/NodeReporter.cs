using Milena.Broker.Sharing;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Child;
using Milena.Host.Modules;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Topics;
using Milena.Replication;
using Milena.Scheduler;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Writes this node's <see cref="NodeReports"/>.</summary>
/// <param name="work">Reads connector and query states from this node's services.</param>
internal sealed class NodeReporter(
    Func<CredentialStatus> readCredentials,
    ReplicaHost replicas,
    Func<QuorumStatus> quorum,
    MembershipReporter membership,
    WorkService work,
    NodeEndpoints endpoints,
    LagLimits limits,
    UsageRecorder usage,
    DeadLetterFailures deadLetters,
    SchedulerService? scheduler,
    RecentLosses losses) : INodeReports
{
    /// <summary>A dying disk may have thousands of damaged ranges. The node's log names them all.</summary>
    private const int MaxDamageReported = 100;

    public required Func<Security.SecurityGaps> FindSecurityGaps { get; init; }

    /// <inheritdoc cref="NodeContext.Child"/>
    public required ChildServices? Child { get; init; }

    /// <inheritdoc cref="NodeReport.LacksChildProcess"/>
    public required bool LacksChildProcess { get; init; }

    public async Task<string> WriteAsync(string name) => name switch
    {
        NodeReports.Connectors => await WriteConnectorsAsync(),
        NodeReports.Queries => await WriteQueriesAsync(),
        NodeReports.Services => NodeReport.Write(endpoints.List()),
        NodeReports.Usage => NodeReport.Write(usage.ReadHistory()),
        NodeReports.Schedules => NodeReport.Write((scheduler?.ReadStatus() ?? []).Select(ToScheduleFacts)),
        _ => NodeReport.Write(CreateNodeReport()),
    };

    private async Task<string> WriteConnectorsAsync()
    {
        var connectors = await work.Reader.ConnectorsAsync(CancellationToken.None);
        var facts = connectors.Select(ConnectorFacts.Of);
        return NodeReport.Write(
            facts.Select(connector => connector with { Condition = ToCompatibleCondition(connector.Condition) }));
    }

    private async Task<string> WriteQueriesAsync()
    {
        var queries = await work.Reader.QueriesAsync(CancellationToken.None);
        var facts = queries.Select(QueryFacts.Of);
        return NodeReport.Write(
            facts.Select(query => query with { Condition = ToCompatibleCondition(query.Condition) }));
    }

    private static CertificateFacts ToCertificateFacts(CertificateStatus status) =>
        new(status.Name, status.End) { Authority = status.Authority, Problem = status.Problem };

    private static NodeTrustFacts ToTrustFacts(NodeTrustStatus trust)
    {
        var trusted = trust.Trusted.Select(
            authority => new AuthorityFacts(authority.KeyId, authority.Subject, authority.End));
        return new NodeTrustFacts(trust.Chain, [.. trusted]);
    }

    private static DamageFacts ToDamageFacts(ReplicaDamage damage)
    {
        var (from, to, reason) = damage.Range;
        return new DamageFacts(damage.Partition.ToString(), from, to, reason, damage.IsLost, damage.HasOtherReplicas)
        {
            IsMissingFromTier = damage.IsMissingFromTier,
            ConflictsWithTier = damage.ConflictsWithTier,
        };
    }

    private NodeReport CreateNodeReport()
    {
        var credentials = readCredentials();
        return new NodeReport
        {
            Certificates = [.. credentials.Certificates.Select(ToCertificateFacts)],
            Trust = credentials.Trust is { } trust ? ToTrustFacts(trust) : null,
            PasswordStep = credentials.PasswordStep,
            FullDirectories = [.. replicas.FindFullDirectories()],
            Damage = [.. replicas.Repairs.Damage.Take(MaxDamageReported).Select(ToDamageFacts)],
            AcceptsLossByRange = true,
            PartitionsAcceptingAnyLoss =
                [.. replicas.Repairs.PartitionsAcceptingAnyLoss.Select(partition => partition.ToString())],
            StalledSchedules =
            [
                .. (scheduler?.ReadUnpausedStatus() ?? [])
                    .Where(status => status.Stall > TimeSpan.Zero)
                    .Select(ToScheduleFacts),
            ],
            UnwrittenDeadLetters =
            [
                .. deadLetters.Current.DistinctBy(failure => failure.Group).Select(
                    failure => new DeadLetterFacts(failure.Group, $"{failure.Source}", failure.Topic, failure.Problem)),
            ],
            QuorumLeader = quorum() is { HasLeaderContact: true, LeaderId: { } leader } ? leader : -1,
            Membership = membership.ReadFacts(),
            HasConnectors = work.Reader.HasConnect,
            HasQueries = work.Reader.HasSql,
            Limits = limits,
            Process = usage.ReadProcess(),
            SecurityGaps = FindSecurityGaps(),
            LostLogEntries = losses.Find(),
            HeldStatement = work.FindHeldStatement(),
            ServiceWarnings = work.ListWarnings(),
            ChildProcess = Child?.SummarizeFailures() is { } failures ? ToChildProcessFacts(failures) : null,
            LacksChildProcess = LacksChildProcess,
            Clock = replicas.Time.GetUtcNow(),
        };
    }

    private static ChildProcessFacts ToChildProcessFacts(ChildFailureSummary failures) =>
        new(failures.IsDown, failures.RecentCount, failures.LastReason);

    private static ScheduleFacts ToScheduleFacts(ScheduleStatus status) =>
        new(status.Partition.Topic, status.Partition.Partition, status.Pending, status.Overdue, status.Lateness, status.Problem)
        {
            Stall = status.Stall,
        };

    /// <summary>
    /// Maps <see cref="Condition.Unknown"/>, which earlier versions cannot parse, to running. Nothing is lost: reports
    /// are used only for alerts, and whatever made the state unknown raises a separate alert.
    /// </summary>
    private static Condition ToCompatibleCondition(Condition condition) =>
        condition == Condition.Unknown ? Condition.Running : condition;
}
