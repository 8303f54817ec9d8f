using Milena.Schemas.Serdes;

namespace Milena.Schemas.Build.Checking;

/// <summary>
/// Compares files with the versions of their subjects, at each subject's level. It only reads from the registry.
/// </summary>
/// <remarks>
/// The registry could compare them itself, but only after the files that a schema imports were registered.
/// </remarks>
internal static class RegistryCheck
{
    private const int NoSuchSubject = 40401;
    private const int NoSuchVersion = 40402;

    public static async Task RunAsync(
        string urls,
        SchemaRegistryOptions? options,
        IReadOnlyList<(SchemaFile File, string Subject)> files,
        BuildLog log)
    {
        foreach (var (file, subject) in files)
        {
            try
            {
                using var registry = new SchemaRegistryClient(urls, options);
                await CompareWithSubjectAsync(registry, file, subject, log);
            }
            catch (RegistryException e) when (e.ErrorCode == NoSuchSubject)
            {
                log.Warning(
                    Finding.NothingCompared,
                    file.Path,
                    $"The registry has no subject '{subject}' yet, so nothing there was compared.");
            }
            catch (Exception e) when (e is RegistryException or FormatException)
            {
                log.Error(
                    Finding.RegistryFailed,
                    file.Path,
                    $"{e.Message} To build without the registry, add -p:MilenaSchemaRegistry=");
                return;
            }
        }
    }

    private static async Task CompareWithSubjectAsync(
        SchemaRegistryClient registry, SchemaFile file, string subject, BuildLog log)
    {
        var versions = new List<EarlierVersion>();
        var latest = await registry.GetVersionAsync(subject);
        for (var number = latest.Version ?? 0; number > 0; number--)
        {
            if (await FindVersionAsync(registry, subject, number) is not { } schema)
            {
                continue;
            }

            // A registry accepts any schema that the subject already has, so an old source branch must still build.
            // Equal texts can import different files, so also check that each schema can read the other's data.
            if (schema.NormalizedText == file.Schema.NormalizedText
                && file.Schema.FindProblemsReading(schema).Count + schema.FindProblemsReading(file.Schema).Count == 0)
            {
                return;
            }

            versions.Add(new EarlierVersion($"version {number} of '{subject}'", schema));
        }

        var config = await registry.GetConfigAsync(subject);
        var level = Level.Parse(config.CompatibilityLevel)
            ?? throw new RegistryException(
                0, $"The registry has the unknown level '{config.CompatibilityLevel}' for '{subject}'.");
        var isLenient = "LENIENT".Equals(config.CompatibilityPolicy, StringComparison.OrdinalIgnoreCase);
        level = level with { IsLenient = isLenient };
        level.Compare(file, versions, log);
    }

    /// <returns>Null for a version that was deleted.</returns>
    private static async Task<ParsedSchema?> FindVersionAsync(
        SchemaRegistryClient registry, string subject, int version)
    {
        try
        {
            return (await registry.GetVersionAsync(subject, version)).Schema;
        }
        catch (RegistryException e) when (e.ErrorCode == NoSuchVersion)
        {
            return null;
        }
    }
}
