using Milena.Broker.Sharing;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Child;
using Milena.Host.Modules;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Topics;
using Milena.Protocol;
using Milena.Replication;
using Milena.Scheduler;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Writes this node's reports.</summary>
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

    public async Task<string> WriteAsync(ReportKind kind) => kind switch
    {
        ReportKind.Connectors => await WriteConnectorsAsync(),
        ReportKind.Queries => await WriteQueriesAsync(),
        ReportKind.Services => NodeReport.Write(endpoints.List()),
        ReportKind.Usage => NodeReport.Write(usage.ReadHistory()),
        ReportKind.Schedules => NodeReport.Write((scheduler?.ReadStatus() ?? []).Select(ToScheduleFacts)),
        _ => NodeReport.Write(CreateNodeReport()),
    };

    private async Task<string> WriteConnectorsAsync()
    {
        var connectors = await work.Reader.ConnectorsAsync(CancellationToken.None);
        return NodeReport.Write(connectors.Select(ConnectorFacts.Of));
    }

    private async Task<string> WriteQueriesAsync()
    {
        var queries = await work.Reader.QueriesAsync(CancellationToken.None);
        return NodeReport.Write(queries.Select(QueryFacts.Of));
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
}
