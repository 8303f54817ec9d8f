using System.Text.Json;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Checks a new schema against registered versions, using the subject's compatibility level.</summary>
internal sealed class Compatibility(SchemaReader reader)
{
    public const string None = "NONE";
    public const string Backward = "BACKWARD";
    public const string Forward = "FORWARD";
    public const string Full = "FULL";

    private const string Transitive = "_TRANSITIVE";

    /// <param name="previous">The earlier versions, oldest first. Non-transitive levels check only the last.</param>
    /// <returns>The incompatibilities; empty if there are none.</returns>
    public IReadOnlyList<string> FindProblems(
        RegistryState state,
        string subject,
        ParsedSchema schema,
        JsonElement? metadata,
        IEnumerable<SchemaVersion> previous)
    {
        var config = Levels.GetEffectiveConfig(state, subject);
        var level = config.CompatibilityLevel!;
        List<SchemaVersion> newestFirst = [.. previous.Reverse()];
        var problems = new List<string>();
        if (config.ValidateFields == true)
        {
            problems.AddRange(TopLevelFields.FindProblems(schema, metadata, newestFirst.FirstOrDefault()));
        }

        foreach (var version in SelectVersionsToCheck(config, metadata, newestFirst))
        {
            problems.AddRange(CompareWithVersion(state, config, schema, version));
        }

        if (problems.Count > 0)
        {
            problems.Add($"{{compatibility: '{level}'}}");
        }

        return problems;
    }

    /// <summary>Warns of changed units, which Confluent's rules count as compatible.</summary>
    /// <inheritdoc cref="FindProblems" path="/param"/>
    public IEnumerable<string> FindWarnings(
        RegistryState state,
        string subject,
        ParsedSchema schema,
        JsonElement? metadata,
        IEnumerable<SchemaVersion> previous) =>
        SelectVersionsToCheck(Levels.GetEffectiveConfig(state, subject), metadata, previous.Reverse())
            .Select(old => AvroUnitChanges.CreateWarning(reader.TryRead(state, old), $"version {old.Version}", schema))
            .OfType<string>()
            .Take(1);

    /// <summary>Selects the versions with which the level promises compatibility, the newest first.</summary>
    public static IEnumerable<SchemaVersion> SelectVersionsToCheck(
        SubjectConfig config, JsonElement? metadata, IEnumerable<SchemaVersion> newestFirst)
    {
        var level = config.CompatibilityLevel!;
        if (level == None)
        {
            return [];
        }

        if (config.CompatibilityGroup is { Length: > 0 } group)
        {
            var ownGroup = DataContract.FindProperty(metadata, group);
            newestFirst = newestFirst.Where(version => DataContract.FindProperty(version.Metadata, group) == ownGroup);
        }

        return level.EndsWith(Transitive, StringComparison.Ordinal) ? newestFirst : newestFirst.Take(1);
    }

    private List<string> CompareWithVersion(
        RegistryState state, SubjectConfig config, ParsedSchema schema, SchemaVersion version)
    {
        var oldSchema = reader.Read(state, version);
        if (oldSchema.Format != schema.Format)
        {
            return
            [
                $"The schema's type changes from {version.Type} to {SchemaTypes.GetStoredName(schema.Format) ?? SchemaTypes.Avro}",
                FormatOldVersion(version),
            ];
        }

        var level = config.CompatibilityLevel!;
        var isLenient = config.CompatibilityPolicy == Levels.Lenient;
        var isFull = level.StartsWith(Full, StringComparison.Ordinal);
        var problems = new List<string>();
        if (isFull || level.StartsWith(Backward, StringComparison.Ordinal))
        {
            problems.AddRange(schema.FindProblemsReading(oldSchema, new ReadingCheck(Lenient: isLenient)));
        }

        if (isFull || level.StartsWith(Forward, StringComparison.Ordinal))
        {
            problems.AddRange(oldSchema.FindProblemsReading(schema, new ReadingCheck(ReaderIsOlder: true, isLenient)));
        }

        if (problems.Count > 0)
        {
            problems.Add(FormatOldVersion(version));
        }

        return problems;
    }

    private static string FormatOldVersion(SchemaVersion version) => $"{{oldSchemaVersion: {version.Version}}}";
}
