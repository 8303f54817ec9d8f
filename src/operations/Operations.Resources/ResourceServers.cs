using Milena.Client;

namespace Milena.Operations.Resources;

/// <summary>
/// Client factories for the servers that hold resources. A factory is called only if its kind of resource is needed,
/// and may be called repeatedly.
/// </summary>
/// <param name="Registry">Returns a client whose base address is the schema registry. The caller disposes it.</param>
/// <param name="Worker">The same for a Connect worker.</param>
/// <param name="Sql">The same for an SQL server.</param>
public sealed record ResourceServers(
    Func<AdminClient> Brokers, Func<HttpClient> Registry, Func<HttpClient> Worker, Func<HttpClient> Sql)
{
    /// <summary>The kinds of resources, as files name them.</summary>
    public static IReadOnlyList<string> Kinds { get; } =
        ["cluster", "topics", "groups", "users", "rules", "quotas", "schemas", "connectors", "sql"];

    internal AdminClient Admin => Brokers();

    /// <summary>Adds what the cluster has of one kind to a set. Secrets are <see cref="Given.Withheld"/>.</summary>
    /// <param name="kind">One of <see cref="Kinds"/>.</param>
    /// <param name="secrets">Gets the secrets of connectors, so that the caller can hide them in other texts.</param>
    /// <param name="note">Receives a sentence for what is left out.</param>
    public async Task<ResourceSet> ExportAsync(
        string kind, ResourceSet set, Secrets secrets, Action<string> note, CancellationToken cancellation = default) =>
            kind switch
            {
                "cluster" => set with { Cluster = await new SettingResources(this).ExportClusterAsync(cancellation) },
                "topics" => set with { Topics = await new TopicResources(this).ExportAsync(cancellation) },
                "groups" => set with { Groups = await new SettingResources(this).ExportGroupsAsync(cancellation) },
                "users" => set with { Users = await new AccessResources(this).ExportUsersAsync(cancellation) },
                "rules" => set with { Rules = await new AccessResources(this).ExportRulesAsync(note, cancellation) },
                "quotas" => set with { Quotas = await new AccessResources(this).ExportQuotasAsync(cancellation) },
                "schemas" => await new SchemaResources(Registry()).ExportAsync(set, note, cancellation),
                "connectors" =>
                    set with { Connectors = await new ConnectorResources(this).ExportAsync(secrets, cancellation) },
                "sql" => await new SqlResources(this).ExportAsync(set, note, cancellation),
                _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "There is no such kind of resources."),
            };
}
