using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Cli.Clusters;

/// <param name="HeldBackBy">The brokers that run an earlier release than others; null for Kafka's features.</param>
internal sealed record FeatureRow(
    string Name, short Level, short Lowest, short Highest, IReadOnlyList<int>? HeldBackBy);

/// <summary>Reads the rows of <c>milena cluster features</c>.</summary>
internal static class FeatureTable
{
    public static async Task<List<FeatureRow>> ReadAsync(AdminClient admin)
    {
        var features = await admin.DescribeFeaturesAsync().ConfigureAwait(false);
        var rows = features.Supported.Select(feature =>
        {
            var level = features.Finalized.TryGetValue(feature.Key, out var finalized) ? finalized.Highest : (short)0;
            return new FeatureRow(feature.Key, level, feature.Value.Lowest, feature.Value.Highest, HeldBackBy: null);
        }).ToList();
        if (await FindReleaseLevelAsync(admin).ConfigureAwait(false) is { } release)
        {
            rows.Add(release);
        }

        return [.. rows.OrderBy(row => row.Name, StringComparer.Ordinal)];
    }

    /// <returns>Null on Kafka, or if the user may not describe brokers' settings.</returns>
    private static async Task<FeatureRow?> FindReleaseLevelAsync(AdminClient admin)
    {
        string[] names = [ReleaseLevels.Feature, ReleaseLevels.BrokersSetting];
        var cluster = await admin.DescribeClusterAsync().ConfigureAwait(false);
        var asked = cluster.Brokers.Take(1).Select(broker => ConfigResource.Broker(broker.Id));
        var results = await admin.DescribeConfigsAsync(asked, names).ConfigureAwait(false);
        var settings = results.Values.Values.FirstOrDefault();
        if (settings?.GetValueOrDefault(ReleaseLevels.Feature)?.Value is not { } level)
        {
            return null;
        }

        var brokers = ReleaseLevels.ParseBrokerLevels(settings[ReleaseLevels.BrokersSetting].Value!);
        var highest = brokers.Max(registered => registered.Level);
        return new FeatureRow(
            ReleaseLevels.Feature,
            short.Parse(level, CultureInfo.InvariantCulture),
            ReleaseLevels.None,
            highest,
            [.. brokers.Where(registered => registered.Level < highest).Select(earlier => earlier.BrokerId)]);
    }
}
