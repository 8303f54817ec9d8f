using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Finds live versions that are compatible with their subject's newest, but give wrong values or leave data in clear.
/// </summary>
/// <remarks>
/// The registry cannot know whether a version is still in use. An operator says that it is not by deleting it.
/// </remarks>
internal sealed class VersionHazards(SchemaReader reader)
{
    /// <summary>A node reports only 20 warnings, and its other services need room.</summary>
    private const int MaxWarnings = 10;

    private readonly ConditionalWeakTable<RegistryState, List<ServiceWarning>> _warnings = [];

    public IReadOnlyList<ServiceWarning> List(RegistryState state) => _warnings.GetValue(state, FindWarnings);

    private static string SuggestDeletion(SchemaVersion old) =>
        $"Then delete version {old.Version}, whose records stay readable: milena schema delete SUBJECT:{old.Version}";

    /// <summary>Saves parsing the schemas that cannot have a unit.</summary>
    private static bool MayHaveUnits(SchemaVersion version) =>
        version.Type == SchemaTypes.Avro
        && (version.References is { Count: > 0 } || version.Schema.Contains("logicalType", StringComparison.Ordinal));

    private List<ServiceWarning> FindWarnings(RegistryState state) =>
        [.. state.Subjects.Keys.SelectMany(subject => CheckSubject(state, subject)).Take(MaxWarnings)];

    private IEnumerable<ServiceWarning> CheckSubject(RegistryState state, string subject)
    {
        // Imported versions are deleted at their source.
        var newestFirst = state.LiveVersionsOf(subject).Reverse().ToList();
        if (newestFirst.Count < 2 || Levels.IsImportMode(Levels.GetEffectiveMode(state, subject)))
        {
            return [];
        }

        var latest = newestFirst[0];
        var older = newestFirst[1..];
        return FindClearData(state, latest, older).Take(1).Concat(FindChangedUnits(state, latest, older).Take(1));
    }

    private IEnumerable<ServiceWarning> FindClearData(
        RegistryState state, SchemaVersion latest, List<SchemaVersion> older) =>
        from old in older
        let data = EncryptionGuard.FindClearData(reader, state, old, latest)
        where data is not null
        select new ServiceWarning(
            $"encryption of {latest.Subject}",
            $"Version {latest.Version} of the subject '{latest.Subject}' encrypts {data}. "
                + $"Writers that still use version {old.Version} do not.",
            $"Restart all its writers with the newest version. {SuggestDeletion(old)}");

    private IEnumerable<ServiceWarning> FindChangedUnits(
        RegistryState state, SchemaVersion latest, List<SchemaVersion> older)
    {
        if (!MayHaveUnits(latest))
        {
            return [];
        }

        var config = Levels.GetEffectiveConfig(state, latest.Subject);
        return
            from old in Compatibility.SelectVersionsToCheck(config, latest.Metadata, older)
            let changes = AvroUnitChanges.Describe(reader.TryRead(state, old), reader.TryRead(state, latest))
            where changes is not null
            select new ServiceWarning(
                $"units of {latest.Subject}",
                $"Version {latest.Version} of the subject '{latest.Subject}' changes {changes}. "
                    + AvroUnitChanges.Consequence,
                $"Check that its readers take the unit from each record's own schema. {SuggestDeletion(old)}");
    }
}
