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

        if (level != None)
        {
            if (config.CompatibilityGroup is { Length: > 0 } group)
            {
                newestFirst.RemoveAll(
                    version => DataContract.FindProperty(version.Metadata, group)
                        != DataContract.FindProperty(metadata, group));
            }

            var isTransitive = level.EndsWith(Transitive, StringComparison.Ordinal);
            var versionsToCheck = isTransitive ? newestFirst : newestFirst.Take(1);
            foreach (var version in versionsToCheck)
            {
                problems.AddRange(CompareWithVersion(state, config, schema, version));
            }
        }

        if (problems.Count > 0)
        {
            problems.Add($"{{compatibility: '{level}'}}");
        }

        return problems;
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
