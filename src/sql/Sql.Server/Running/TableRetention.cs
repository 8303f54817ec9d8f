using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Warns of tables whose topic deletes rows that nobody has deleted.</summary>
internal static class TableRetention
{
    private const string Policy = "cleanup.policy";

    private static readonly string[] Limits = ["retention.ms", "retention.bytes"];

    /// <summary>Checks the table that a statement has created, or the tables that its query reads.</summary>
    /// <param name="warnings">The statement's other warnings, one per line; null for none.</param>
    /// <returns>These with a line for each table. None is added for a topic whose settings cannot be read.</returns>
    public static async Task<string?> AddWarningsAsync(
        string? warnings, AdminClient admin, Change change, CancellationToken cancellation)
    {
        var tables = ListSources(change)
            .Where(AppliesTo)
            .DistinctBy(table => table.Topic)
            .ToDictionary(table => ConfigResource.Topic(table.Topic));
        if (tables.Count == 0)
        {
            return warnings;
        }

        var expiring = await FindExpiringTopicsAsync(admin, [.. tables.Keys], cancellation);
        var lines = expiring.Select(topic => FormatWarning(tables[topic])).Prepend(warnings).OfType<string>().ToList();
        return lines.Count == 0 ? null : string.Join('\n', lines);
    }

    /// <summary>Windows are meant to expire, and so are the rows of a view with retention_ms.</summary>
    public static bool AppliesTo(Source source) => source is { IsTable: true, Window: null, IsMaintained: false };

    /// <returns>Those of the topics that are known to delete records by their age or size.</returns>
    public static async Task<IEnumerable<ConfigResource>> FindExpiringTopicsAsync(
        AdminClient admin, List<ConfigResource> topics, CancellationToken cancellation)
    {
        try
        {
            var found = await admin.DescribeConfigsAsync(topics, [Policy, .. Limits], cancellation: cancellation);
            return found.Values.Where(topic => DeletesRecords(name => topic.Value.GetValueOrDefault(name)?.Value))
                .Select(topic => topic.Key);
        }
        catch (ClientException)
        {
            // A warning is not worth failing its statement, which may be applied already.
            return [];
        }
    }

    private static IEnumerable<Source> ListSources(Change change) => change switch
    {
        // A captured table has a warning of its own, because its statement tries to compact the topic.
        AddSource { Source.IsCaptured: false } add => [add.Source],
        AddQuery { PlannedView: { } planned } => planned.View.Sources,
        AddQuery { Planned: { } planned } => planned.From.Sources,
        _ => [],
    };

    private static bool DeletesRecords(Func<string, string?> getSetting) =>
        getSetting(Policy)?.Contains("delete", StringComparison.OrdinalIgnoreCase) == true
        && Limits.Any(limit => getSetting(limit) is not (null or "-1"));

    private static string FormatWarning(Source table) =>
        $"The table {table.Name} loses each row that is not written again within the retention of its topic, "
        + "while running views and queries keep such rows. To keep the latest row of each key, run: "
        + $"milena topic alter {table.Topic} --set {Policy}=compact";
}
