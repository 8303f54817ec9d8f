namespace Milena.Schemas.Serdes;

/// <summary>Finds the versions of a subject between the writer's schema and the reader's schema.</summary>
internal static class VersionsBetween
{
    private const int MaxVersionsExamined = 1000;
    private const int FirstNotFoundCode = 40400;
    private const int FirstConflictCode = 40900;

    /// <summary>
    /// The error for a version that cannot be parsed. It is skipped, so that other versions stay readable.
    /// </summary>
    private const int InvalidSchemaCode = 42201;

    /// <param name="reader">The schema id of the reader's version; null for the newest version.</param>
    /// <returns>
    /// The versions from the writer's to the reader's, both included. Only the writer's schema if the subject lacks one
    /// of the two.
    /// </returns>
    /// <exception cref="RegistryException">The registry does not respond.</exception>
    public static async Task<IReadOnlyList<RegisteredSchema>> FindAsync(
        ISchemaRegistry registry, string subject, RegisteredSchema writer, int? reader)
    {
        // A schema that was looked up by GUID has no id, so compare the GUID too.
        bool IsWriter(RegisteredSchema version) =>
            version.Id == writer.Id || (writer.Guid is { } guid && version.Guid == guid);

        if (writer.Id == reader)
        {
            return [writer];
        }

        var latest = await FindVersionAsync(registry, subject, version: null).ConfigureAwait(false);
        if (latest is not { Version: { } latestVersion })
        {
            return [writer];
        }

        var readerId = reader ?? latest.Id;
        if (readerId == latest.Id && IsWriter(latest))
        {
            return [latest];
        }

        var newest = await FindHighestVersionAsync(registry, subject, latestVersion).ConfigureAwait(false);
        // Walk from the newest version down. Start collecting at the reader's or writer's version, and stop at the
        // other.
        var between = new List<RegisteredSchema>();
        for (var version = newest; version > 0 && version > newest - MaxVersionsExamined; version--)
        {
            // Skip permanently deleted versions. Soft-deleted versions count: data written with them may exist, and
            // needs their migration rules.
            if (await FindVersionAsync(registry, subject, version).ConfigureAwait(false) is not { } schema)
            {
                continue;
            }

            if (schema.Id == readerId && IsWriter(schema))
            {
                return [schema];
            }

            var isReaderOrWriter = schema.Id == readerId || IsWriter(schema);
            if (isReaderOrWriter || between.Count > 0)
            {
                between.Add(schema);
            }

            if (isReaderOrWriter && between.Count > 1)
            {
                if (!IsWriter(between[0]))
                {
                    between.Reverse();
                }

                return between;
            }
        }

        return [writer];
    }

    /// <summary>
    /// Finds the highest version number, including soft-deleted versions, because data written with them may still
    /// exist.
    /// </summary>
    private static async Task<int> FindHighestVersionAsync(ISchemaRegistry registry, string subject, int latestVersion)
    {
        var canReadDeletedVersions = registry is SchemaRegistryClient;
        var highest = latestVersion;
        while (canReadDeletedVersions && highest - latestVersion < MaxVersionsExamined)
        {
            var next = await FindVersionAsync(registry, subject, highest + 1).ConfigureAwait(false);
            if (next is null)
            {
                break;
            }

            highest++;
        }

        return highest;
    }

    private static async Task<RegisteredSchema?> FindVersionAsync(
        ISchemaRegistry registry, string subject, int? version)
    {
        try
        {
            if (version is { } number && registry is SchemaRegistryClient client)
            {
                return await client.GetVersionIncludingDeletedAsync(subject, number).ConfigureAwait(false);
            }

            return await registry.GetVersionAsync(subject, version).ConfigureAwait(false);
        }
        catch (RegistryException e)
            when (e.ErrorCode is (>= FirstNotFoundCode and < FirstConflictCode) or InvalidSchemaCode)
        {
            return null;
        }
    }
}
