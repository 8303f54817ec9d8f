namespace Milena.Protocol;

/// <summary>
/// The status reports of <see cref="DescribeReportRequest"/>, for which Kafka's protocol has no request. With them, a
/// health check needs only a broker's address and login.
/// </summary>
public enum ReportKind : sbyte
{
    /// <summary>The node's certificates, full disks and services.</summary>
    Node = 0,

    /// <summary>The cluster's connectors, as the node's worker knows them.</summary>
    Connectors = 1,

    /// <summary>The cluster's persistent queries, as the node's SQL server knows them.</summary>
    Queries = 2,

    /// <summary>The node's traffic, CPU time and memory since its start.</summary>
    Usage = 3,

    /// <summary>The pending and overdue records of the schedule partitions that the node leads.</summary>
    Schedules = 4,

    /// <summary>Where the node serves HTTP. Only this report needs no permission.</summary>
    Services = 5,

    /// <summary>What the broker's authorizer depends on, besides the ACLs. A broker without ACLs has none.</summary>
    Access = 6,
}
