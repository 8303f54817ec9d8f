using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Finds live versions that are compatible with their subject's newest, but give wrong values. Thread-safe.
/// </summary>
/// <remarks>
/// The registry cannot know whether a version is still in use. An operator says that it is not by setting
/// <see cref="SubjectConfig.AcceptedVersion"/>.
/// </remarks>
internal sealed class VersionHazards(SchemaReader reader)
{
    /// <summary>A node reports only 20 warnings, and its other services need room.</summary>
    private const int MaxWarnings = 10;

    /// <summary>The node's report waits while schemas are parsed. Later calls check the other subjects.</summary>
    private const int MaxChecksPerCall = 500;

    private readonly ConditionalWeakTable<RegistryState, List<ServiceWarning>> _byState = [];

    /// <summary>By the immutable collection of a subject's versions, which lives until the subject changes.</summary>
    private readonly ConditionalWeakTable<object, SubjectResult> _bySubject = [];

    public IReadOnlyList<ServiceWarning> List(RegistryState state)
    {
        if (_byState.TryGetValue(state, out var known))
        {
            return known;
        }

        var found = new List<ServiceWarning>();
        var checks = 0;
        foreach (var subject in state.Subjects.Keys.Where(name => NeedsCheck(state, name)))
        {
            var versions = state.VersionsOf(subject);
            var config = GetRelevantConfig(state, subject);
            if (!_bySubject.TryGetValue(versions, out var result) || result.Config != config)
            {
                checks++;
                if (checks > MaxChecksPerCall)
                {
                    continue;
                }

                result = new SubjectResult(config, CheckSubject(state, subject, config));
                _bySubject.AddOrUpdate(versions, result);
            }

            found.AddRange(result.Warnings);
        }

        var warnings = found.Take(MaxWarnings).ToList();
        if (checks <= MaxChecksPerCall)
        {
            _byState.AddOrUpdate(state, warnings);
        }

        return warnings;
    }

    private static bool NeedsCheck(RegistryState state, string subject)
    {
        if (state.LiveVersionsOf(subject).LastOrDefault() is not { } latest)
        {
            return false;
        }

        var mayChangeUnits = latest.Type == SchemaTypes.Avro
            && state.LiveVersionsOf(subject).Any(old => old.Version < latest.Version && MayHaveUnits(old));

        // Imported versions raise their alerts at their source.
        return mayChangeUnits && !Levels.IsImportMode(Levels.GetEffectiveMode(state, subject));
    }

    /// <summary>Saves parsing the schemas that cannot have a unit.</summary>
    private static bool MayHaveUnits(SchemaVersion version) =>
        version.Type == SchemaTypes.Avro
        && (version.References is { Count: > 0 } || version.Schema.Contains("logicalType", StringComparison.Ordinal));

    private static SubjectConfig GetRelevantConfig(RegistryState state, string subject)
    {
        var config = Levels.GetEffectiveConfig(state, subject);
        return new SubjectConfig(subject, config.CompatibilityLevel, CompatibilityGroup: config.CompatibilityGroup)
        {
            AcceptedVersion = config.AcceptedVersion,
        };
    }

    private static string SuggestAcceptance(SchemaVersion latest) =>
        $"Then end this alert: send the registry PUT /config/{Uri.EscapeDataString(latest.Subject)} with "
        + $"{{\"acceptedVersion\": {latest.Version}}}. Keep the older versions, because their records need them.";

    private List<ServiceWarning> CheckSubject(RegistryState state, string subject, SubjectConfig config)
    {
        var newestFirst = state.LiveVersionsOf(subject).Reverse().ToList();
        var latest = newestFirst[0];
        var older = newestFirst.Skip(1).Where(old => old.Version >= (config.AcceptedVersion ?? 0)).ToList();
        var covered = Compatibility.SelectVersionsToCheck(config, latest.Metadata, older);
        return [.. FindChangedUnits(state, latest, covered).Take(1)];
    }

    private IEnumerable<ServiceWarning> FindChangedUnits(
        RegistryState state, SchemaVersion latest, IEnumerable<SchemaVersion> older) =>
        from old in older
        where MayHaveUnits(old)
        let changes = AvroUnitChanges.Describe(reader.TryRead(state, old), reader.TryRead(state, latest))
        where changes is not null
        select new ServiceWarning(
            $"units of {latest.Subject}",
            $"Version {latest.Version} of the subject '{latest.Subject}' changes {changes}. "
                + AvroUnitChanges.Consequence,
            $"Check that its readers take the unit from each record's own schema. {SuggestAcceptance(latest)}");

    private sealed record SubjectResult(SubjectConfig Config, List<ServiceWarning> Warnings);
}
