using Milena.Settings;
using Milena.Support;

namespace Milena.Repository.Tests.Architecture;

/// <summary>
/// Verifies that no setting is silently ignored. Each is either listed as having no effect, or has a line in
/// <c>SettingEffects.table</c> that names the implementing code. A broker setting that only supplies the default of a
/// topic setting is covered by the topic setting's line.
/// </summary>
public sealed class SettingEffectTests
{
    private static readonly ILookup<string, string> Sources = ReadSourceFiles("src/broker", "src/foundation");
    private static readonly ILookup<string, string> Tests = ReadSourceFiles("tests/broker", "tests/cluster");

    /// <summary>The table's rows: "kind name", a file name, and optionally the text to find in that file.</summary>
    private static readonly string[][] Effects = [.. File.ReadLines(
        Checkout.InProject("Repository.Tests", "Architecture/SettingEffects.table"))
        .Where(line => !line.StartsWith('#'))
        .Select(line => line.Split(" | "))];

    [Fact]
    public void Each_setting_has_either_an_effect_or_is_listed_as_having_none()
    {
        var defaultsOfTopics = SettingTable.Topic.All.SelectMany(setting => setting.BrokerSynonyms);
        var expected = Qualified("broker", SettingTable.Broker)
            .Except(defaultsOfTopics.Select(name => $"broker {name}"))
            .Concat(Qualified("topic", SettingTable.Topic))
            .Concat(Qualified("group", SettingTable.Group))
            .Concat(Qualified("client-metrics", SettingTable.ClientMetrics));
        var explained = Effects.Select(effect => effect[0])
            .Concat(SettingsWithoutEffect.All.Select(name => $"broker {name}"));
        Assert.Equal(expected.Order(StringComparer.Ordinal), explained.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_code_referenced_by_the_effects_table_exists() => Assert.Empty(Effects
        .Where(effect => !Sources[effect[1]].Concat(Tests[effect[1]])
            .Any(source => source.Contains(
                effect.ElementAtOrDefault(2) ?? $"\"{effect[0].Split(' ')[1]}\"", StringComparison.Ordinal)))
        .Select(effect => string.Join(" | ", effect)));

    [Fact]
    public void Each_setting_with_an_effect_is_read()
    {
        // The code builds these names from the codec name, so they do not occur as literals.
        string[] composed = ["compression.gzip.level", "compression.lz4.level", "compression.zstd.level"];
        Assert.DoesNotContain(
            Effects.Select(effect => effect[0].Split(' ')[1]).Except(composed), name => !IsRead(name));
    }

    [Fact]
    public void No_setting_without_effect_is_read()
    {
        // A node checks only that these do not name several controllers.
        string[] checkedAtStart = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"];
        Assert.DoesNotContain(SettingsWithoutEffect.All.Except(checkedAtStart), IsRead);
    }

    /// <summary>Whether the name occurs as a string literal, ignoring files that only list setting names.</summary>
    private static bool IsRead(string name) => Sources
        .Where(file => file.Key is not ("DynamicBrokerSettings.cs" or "BrokerSettingRules.cs" or "ListenerSettings.cs"))
        .Where(file => file.Key is not ("IdleSettings.cs" or "SettingsWithoutEffect.cs" or "ClientKeys.cs"))
        .Any(file => file.Any(source => source.Contains($"\"{name}\"", StringComparison.Ordinal)));

    private static IEnumerable<string> Qualified(string kind, SettingTable table) =>
        table.All.Select(setting => $"{kind} {setting.Name}");

    /// <summary>The texts of all source files, by file name.</summary>
    private static ILookup<string, string> ReadSourceFiles(params string[] folders) => folders
        .SelectMany(folder => Directory.EnumerateFiles(Checkout.PathOf(folder), "*.cs", SearchOption.AllDirectories))
        .Where(
            file => !file.Contains(
                $"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal))
        .ToLookup(file => Path.GetFileName(file), File.ReadAllText);
}
