using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// Turns <c>group.consumer.assignors</c>, which may name Java classes, into the names of the built-in assignors.
/// </summary>
internal static class AssignorSettings
{
    private const string Setting = "group.consumer.assignors";
    private const string Package = "org.apache.kafka.coordinator.group.assignor.";

    /// <returns>A warning if the setting names unsupported assignors; otherwise an empty list.</returns>
    public static IReadOnlyList<string> Correct(Dictionary<string, string> kafka)
    {
        if (!kafka.TryGetValue(Setting, out var configured))
        {
            return [];
        }

        var names = SettingDefinition.SplitList(configured);
        var known = names.Select(FindBuiltInAssignor).OfType<string>().Distinct().ToList();
        kafka[Setting] = known.Count > 0 ? string.Join(',', known) : SettingTable.Broker.Find(Setting)!.Default!;
        if (names.All(name => FindBuiltInAssignor(name) is not null))
        {
            return [];
        }

        return
        [
            $"{Setting} is {kafka[Setting]} instead of {configured}: only the assignors uniform and range exist here",
        ];
    }

    private static string? FindBuiltInAssignor(string name) => name switch
    {
        "uniform" or $"{Package}UniformAssignor" => "uniform",
        "range" or $"{Package}RangeAssignor" => "range",
        _ => null,
    };
}
