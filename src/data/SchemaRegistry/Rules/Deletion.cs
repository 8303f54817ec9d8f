namespace Milena.SchemaRegistry.Rules;

/// <summary>Deletes versions and subjects: first softly, so that data stays readable, and then permanently.</summary>
internal static class Deletion
{
    /// <returns>The version's number.</returns>
    /// <exception cref="Http.RejectedException">
    /// The version is missing, was not soft-deleted first, or is referenced; or the subject's mode forbids the
    /// deletion.
    /// </exception>
    public static WriteDecision<int> DeleteVersion(RegistryState state, string subject, int number, bool permanent)
    {
        var version = VersionNumber.Find(state, subject, number, withDeleted: true);
        if (version.Deleted && !permanent)
        {
            throw RegistryErrors.VersionSoftDeleted(subject, version.Version);
        }

        Levels.RequireWritable(state, subject);
        RequireNoReferrers(state, version, permanent);
        if (!permanent)
        {
            var isLastLiveVersion = state.LiveVersionsOf(subject).Count() == 1;
            var settingTombstones = isLastLiveVersion ? CreateSettingTombstones(state, subject) : [];
            return new WriteDecision<int>(version.Version, [.. settingTombstones, CreateSoftDeleteRecord(version)]);
        }

        if (!version.Deleted)
        {
            throw RegistryErrors.VersionNotSoftDeleted(subject, version.Version);
        }

        return new WriteDecision<int>(version.Version, CreatePermanentDeleteRecords(state, [version]));
    }

    /// <param name="earlierAttempt">
    /// The versions from an earlier attempt of the same request. Another registry's write interrupted that attempt, and
    /// some of them are already deleted.
    /// </param>
    /// <returns>The numbers of the versions that were deleted.</returns>
    /// <inheritdoc cref="DeleteVersion" path="/exception"/>
    public static WriteDecision<IReadOnlyList<int>> DeleteSubject(
        RegistryState state, string subject, bool permanent, IReadOnlyList<int>? earlierAttempt = null)
    {
        List<SchemaVersion> versions =
            [.. permanent ? state.VersionsOf(subject).Values : state.LiveVersionsOf(subject)];
        if (versions.Count == 0 && earlierAttempt is not null)
        {
            // The other registry has deleted the rest.
            return new WriteDecision<IReadOnlyList<int>>(earlierAttempt, []);
        }

        if (state.VersionsOf(subject).IsEmpty)
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        if (versions.Count == 0)
        {
            throw RegistryErrors.SubjectSoftDeleted(subject);
        }

        Levels.RequireWritable(state, subject);
        // References within the subject do not count, because all its versions are deleted together.
        versions.ForEach(version => RequireNoReferrers(state, version, permanent, except: subject));
        if (permanent && versions.Exists(version => !version.Deleted))
        {
            throw RegistryErrors.SubjectNotSoftDeleted(subject);
        }

        List<int> numbers = [.. versions.Select(version => version.Version).Union(earlierAttempt ?? []).Order()];
        if (permanent)
        {
            return new(numbers, CreatePermanentDeleteRecords(state, versions));
        }

        return new(numbers, [.. CreateSettingTombstones(state, subject), .. versions.Select(CreateSoftDeleteRecord)]);
    }

    /// <exception cref="Http.RejectedException">Other schemas refer to the version.</exception>
    /// <remarks>
    /// Even a soft-deleted referrer blocks a permanent deletion. Existing records may still use the referrer, and
    /// reading them requires every schema that it references.
    /// </remarks>
    public static void RequireNoReferrers(
        RegistryState state, SchemaVersion version, bool permanent, string? except = null)
    {
        var referrers = state.ReferrersOf(version).Where(referrer => referrer.Subject != except);
        if (referrers.Any(referrer => permanent || !referrer.Deleted))
        {
            throw RegistryErrors.ReferenceExists(version.Subject, version.Version);
        }
    }

    private static KeyValuePair<RecordKey, byte[]?> CreateSoftDeleteRecord(SchemaVersion version) =>
        new(RecordKey.Of(version.Key), RegistryState.ToBytes(version with { Deleted = true }));

    /// <summary>
    /// Creates the records that delete versions permanently. The first record saves the highest ids. Without it, the
    /// ids of deleted schemas could be reassigned after compaction, while existing data still carries them.
    /// </summary>
    public static List<KeyValuePair<RecordKey, byte[]?>> CreatePermanentDeleteRecords(
        RegistryState state, IEnumerable<SchemaVersion> versions) =>
        [
            new(RecordKey.UsedIds, state.SerializeValue(RecordKey.UsedIds)),
            .. versions.Select(version => new KeyValuePair<RecordKey, byte[]?>(RecordKey.Of(version.Key), null))
        ];

    /// <summary>
    /// The tombstones for the settings of a deleted subject. They are written before the versions: if another registry
    /// writes in between, the deletion is retried, and must still find the versions.
    /// </summary>
    private static IEnumerable<KeyValuePair<RecordKey, byte[]?>> CreateSettingTombstones(
        RegistryState state, string subject)
    {
        if (state.Configs.ContainsKey(subject))
        {
            yield return new(new RecordKey(RecordKey.Config, subject), null);
        }

        if (state.Modes.ContainsKey(subject))
        {
            yield return new(new RecordKey(RecordKey.Mode, subject), null);
        }
    }
}
