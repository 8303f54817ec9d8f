namespace Milena.Client;

/// <summary>Administers a cluster: topics, settings, groups, brokers. Safe for any number of threads.</summary>
/// <remarks>
/// <para>The calls are extension methods of this class, one file for each area: <see cref="TopicAdministration"/>,
/// <see cref="PartitionAdministration"/>, <see cref="ConfigAdministration"/>, <see cref="GroupAdministration"/>,
/// <see cref="GroupOffsetAdministration"/>, <see cref="ClusterAdministration"/>,
/// <see cref="LogDirectoryAdministration"/>, <see cref="SecurityAdministration"/>, <see cref="TokenAdministration"/>,
/// <see cref="QuotaAdministration"/>, <see cref="TransactionAdministration"/>,
/// <see cref="MirrorAdministration"/>.</para>
/// <para>
/// A call about one entity throws a <see cref="ClientException"/> when the cluster refuses. A call about several
/// returns <see cref="Results{TKey}"/> with an error for each that failed. Both retry temporary errors until
/// <see cref="ClientOptions.CallTimeout"/>.
/// </para>
/// </remarks>
public sealed class AdminClient
{
    internal AdminClient(ClusterLink cluster) => Calls = new AdminCalls(cluster);

    internal AdminCalls Calls { get; }
}
