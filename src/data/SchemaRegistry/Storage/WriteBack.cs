namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// The records of a deleted topic that its replacement lacks. They must be restored, because records in other topics
/// carry the ids of their schemas.
/// </summary>
/// <param name="Records">The records to write.</param>
/// <param name="Conflicts">
/// How many versions must be left out, because their number or their id means another schema now.
/// </param>
internal sealed record WriteBack(IReadOnlyList<KeyValuePair<RecordKey, byte[]?>> Records, int Conflicts)
{
    /// <param name="earlier">What the registry knew when the earlier topic was deleted.</param>
    /// <param name="present">What the topic holds now. It wins if both have an entry.</param>
    public static WriteBack Compute(RegistryState earlier, RegistryState present)
    {
        var versions = earlier.Subjects.Values.SelectMany(subject => subject.Values)
            .ToLookup(version => GetPresence(version, present));
        var keys = new List<RecordKey>();
        if (earlier.HighestIds.Any(id => id.Value > present.HighestIds.GetValueOrDefault(id.Key)))
        {
            keys.Add(RecordKey.UsedIds);
        }

        var missingConfigs = earlier.Configs.Keys.Except(present.Configs.Keys);
        var missingModes = earlier.Modes.Keys.Except(present.Modes.Keys);
        var missingEncryptionKeys = earlier.Keys.All.Except(present.Keys.All);
        keys.AddRange(versions[Presence.Missing].Select(version => RecordKey.Of(version.Key)));
        keys.AddRange(missingConfigs.Select(level => RecordKey.ForLevel(RecordKey.Config, level)));
        keys.AddRange(missingModes.Select(level => RecordKey.ForLevel(RecordKey.Mode, level)));
        keys.AddRange(missingEncryptionKeys);

        var records = keys.ConvertAll(key => KeyValuePair.Create(key, earlier.SerializeValue(key)));
        return new WriteBack(records, versions[Presence.Conflicting].Count());
    }

    private static Presence GetPresence(SchemaVersion version, RegistryState present)
    {
        var hasId = present.ById.TryGetValue(
            new ContextId(SubjectName.ContextOf(version.Subject), version.Id), out var versionsWithId);
        var isIdTaken = hasId && SchemaFingerprint.Of(versionsWithId![0]) != SchemaFingerprint.Of(version);
        var existing = present.VersionsOf(version.Subject).GetValueOrDefault(version.Version);
        var isNumberTaken = existing is not null && existing.Id != version.Id;
        if (isIdTaken || isNumberTaken)
        {
            return Presence.Conflicting;
        }

        return existing is null ? Presence.Missing : Presence.Present;
    }

    private enum Presence
    {
        Missing,
        Present,
        Conflicting,
    }
}
