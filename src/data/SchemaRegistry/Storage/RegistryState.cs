using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Milena.SchemaRegistry.Keys;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Everything that the registry knows at one offset of its topic. Immutable, so that a request sees one state from
/// beginning to end.
/// </summary>
internal sealed record RegistryState
{
    private static readonly ImmutableSortedDictionary<int, SchemaVersion> NoVersions =
        ImmutableSortedDictionary<int, SchemaVersion>.Empty;

    /// <summary>Stands for the newest version of a subject.</summary>
    public const int LatestVersion = -1;

    /// <summary>The offset that the next record will have.</summary>
    public long NextOffset { get; init; }

    public ImmutableSortedDictionary<string, ImmutableSortedDictionary<int, SchemaVersion>> Subjects { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<int, SchemaVersion>>(StringComparer.Ordinal);

    /// <summary>
    /// The versions by schema id, including soft-deleted ones. Versions with one id share one schema.
    /// </summary>
    public ImmutableDictionary<ContextId, ImmutableList<SchemaVersion>> ById { get; init; } =
        ImmutableDictionary<ContextId, ImmutableList<SchemaVersion>>.Empty;

    /// <summary>The id of each schema.</summary>
    public ImmutableDictionary<SchemaFingerprint, int> Ids { get; init; } =
        ImmutableDictionary<SchemaFingerprint, int>.Empty;

    /// <summary>The highest schema id ever used, by context.</summary>
    public ImmutableDictionary<string, int> HighestIds { get; init; } = ImmutableDictionary<string, int>.Empty;

    public LostIds LostIds { get; init; } = new();

    /// <inheritdoc cref="UsedIds.HasDataKeys"/>
    public bool HasDataKeys { get; init; }

    /// <summary>
    /// Keyed by subject, by context (<c>:.context:</c>), or by the empty string for the default context.
    /// </summary>
    public ImmutableDictionary<string, SubjectConfig> Configs { get; init; } =
        ImmutableDictionary<string, SubjectConfig>.Empty;

    /// <summary>Keyed in the same way as <see cref="Configs"/>.</summary>
    public ImmutableDictionary<string, SubjectMode> Modes { get; init; } =
        ImmutableDictionary<string, SubjectMode>.Empty;

    /// <summary>The encryption keys. They have a separate topic, so a state holds either keys or schemas.</summary>
    public KeyState Keys { get; init; } = KeyState.Empty;

    /// <summary>Whether the state has nothing to persist.</summary>
    public bool IsEmpty =>
        Subjects.IsEmpty && HighestIds.IsEmpty && Configs.IsEmpty && Modes.IsEmpty && Keys.Keks.IsEmpty;

    public ImmutableSortedDictionary<int, SchemaVersion> VersionsOf(string subject) =>
        Subjects.GetValueOrDefault(subject, NoVersions);

    public IEnumerable<SchemaVersion> LiveVersionsOf(string subject) =>
        VersionsOf(subject).Values.Where(version => !version.Deleted);

    /// <summary>The versions that reference the given one, including deleted ones.</summary>
    public IEnumerable<SchemaVersion> ReferrersOf(SchemaVersion version) =>
        Subjects.Values.SelectMany(versions => versions.Values)
            .Where(
                other => ReferencesOf(other)
                    .Any(reference => reference.Subject == version.Subject && reference.Version == version.Version));

    /// <summary>A version's references, with fully qualified subjects, and numbers in place of "latest".</summary>
    public IEnumerable<SchemaReference> ReferencesOf(SchemaVersion version) =>
        (version.References ?? [])
            .Select(reference =>
                PinReferenceVersion(version.Subject, reference) with
                {
                    Subject = SubjectName.ResolveRelativeTo(version.Subject, reference.Subject),
                });

    /// <summary>
    /// Replaces "latest" in a reference by the current version number. Otherwise the meaning of a schema would change
    /// later, and references could form a cycle.
    /// </summary>
    /// <param name="subject">The subject of the referencing schema.</param>
    public SchemaReference PinReferenceVersion(string subject, SchemaReference reference)
    {
        if (reference.Version != LatestVersion)
        {
            return reference;
        }

        var latest = LiveVersionsOf(SubjectName.ResolveRelativeTo(subject, reference.Subject)).LastOrDefault();
        return reference with { Version = latest?.Version ?? LatestVersion };
    }

    /// <summary>The context and id of a schema. The default context is preferred.</summary>
    public ContextId? FindId(Guid guid) =>
        FindId(guid, SubjectName.DefaultContext) ?? FindIds(guid).Cast<ContextId?>().FirstOrDefault();

    /// <summary>The id of a schema in each context that has it.</summary>
    public IEnumerable<ContextId> FindIds(Guid guid) =>
        HighestIds.Keys.Order(StringComparer.Ordinal).Select(context => FindId(guid, context)).OfType<ContextId>();

    public int NextId(string context) => HighestIds.GetValueOrDefault(context) + 1;

    /// <summary>A setting for a subject, from the nearest level that has a value.</summary>
    public T? FindNearestSetting<T>(string? subject, Func<string, T?> getSetting)
    {
        foreach (var level in SubjectName.LevelsOf(subject ?? ""))
        {
            if (getSetting(level) is { } found)
            {
                return found;
            }
        }

        return default;
    }

    /// <summary>
    /// Returns the target of the subject's <c>alias</c> setting, or the subject itself if it has no alias.
    /// </summary>
    public string ResolveAlias(string subject)
    {
        if (Configs.TryGetValue(subject, out var config) && config.Alias is { Length: > 0 } alias)
        {
            return SubjectName.ResolveRelativeTo(subject, alias);
        }

        return subject;
    }

    /// <summary>Serializes this state's current value for a record key; null means a tombstone.</summary>
    public byte[]? SerializeValue(RecordKey key) => key.KeyType switch
    {
        RecordKey.Schema when VersionsOf(key.Subject!).TryGetValue(key.Version!.Value, out var version) =>
            ToBytes(version),
        RecordKey.Config when Configs.TryGetValue(key.Subject ?? "", out var config) => ToBytes(config),
        RecordKey.Mode when Modes.TryGetValue(key.Subject ?? "", out var mode) => ToBytes(mode),
        RecordKey.Noop => ToBytes(new UsedIds(HighestIds) { HasDataKeys = HasDataKeys }),
        RecordKey.Kek or RecordKey.Dek or RecordKey.Erasure => Keys.SerializeValue(key),
        _ => null,
    };

    public static byte[] ToBytes(SchemaVersion version) =>
        JsonSerializer.SerializeToUtf8Bytes(version, RegistryJson.Relaxed.SchemaVersion);

    public static byte[] ToBytes(SubjectConfig config) =>
        JsonSerializer.SerializeToUtf8Bytes(config, RegistryJson.Relaxed.SubjectConfig);

    public static byte[] ToBytes(SubjectMode mode) =>
        JsonSerializer.SerializeToUtf8Bytes(mode, RegistryJson.Relaxed.SubjectMode);

    public static byte[] ToBytes(UsedIds ids) => JsonSerializer.SerializeToUtf8Bytes(ids, RegistryJson.Relaxed.UsedIds);

    /// <summary>The state after one more record.</summary>
    /// <exception cref="JsonException">The value is not what its key says.</exception>
    public RegistryState ApplyRecord(RecordKey key, byte[]? value) => key.KeyType switch
    {
        RecordKey.Schema when key is { Subject: { } subject, Version: { } version } =>
            ApplySchemaRecord(new SubjectVersion(subject, version), value),
        RecordKey.Config =>
            this with { Configs = ApplySettingRecord(Configs, key, value, RegistryJson.Relaxed.SubjectConfig) },
        RecordKey.Mode =>
            this with { Modes = ApplySettingRecord(Modes, key, value, RegistryJson.Relaxed.SubjectMode) },
        RecordKey.DeleteSubject when value is not null =>
            SoftDeleteVersions(DeserializeValue(value, RegistryJson.Relaxed.DeletedSubject)),
        RecordKey.Noop when value is { Length: > 0 } =>
            RaiseHighestIds(DeserializeValue(value, RegistryJson.Relaxed.UsedIds)),
        RecordKey.Kek or RecordKey.Dek or RecordKey.Erasure => this with { Keys = Keys.ApplyRecord(key, value) },
        _ => this,
    };

    private ContextId? FindId(Guid guid, string context)
    {
        for (var i = 0; i < SchemaTypes.All.Count; i++)
        {
            if (Ids.TryGetValue(new SchemaFingerprint(context, SchemaTypes.All[i], guid), out var id))
            {
                return new ContextId(context, id);
            }
        }

        return null;
    }

    private static T DeserializeValue<T>(byte[] value, JsonTypeInfo<T> type)
        where T : class => JsonSerializer.Deserialize(value, type) ?? throw new JsonException("It is null.");

    private static ImmutableDictionary<string, T> ApplySettingRecord<T>(
        ImmutableDictionary<string, T> levels, RecordKey key, byte[]? value, JsonTypeInfo<T> type)
        where T : class
    {
        var level = key.Subject ?? "";
        return value is null ? levels.Remove(level) : levels.SetItem(level, DeserializeValue(value, type));
    }

    private RegistryState ApplySchemaRecord(SubjectVersion key, byte[]? value)
    {
        var state = RemoveVersion(key);
        if (value is null)
        {
            return state;
        }

        var version = DeserializeValue(value, RegistryJson.Relaxed.SchemaVersion);
        return state.AddVersion(version with { Subject = key.Subject, Version = key.Version });
    }

    private RegistryState AddVersion(SchemaVersion version)
    {
        var context = SubjectName.ContextOf(version.Subject);
        var id = new ContextId(context, version.Id);
        if (ById.GetValueOrDefault(id) is [var first, ..] && first.Schema != version.Schema)
        {
            // Two nodes of Confluent's registry may have written at once. Keep the first schema, as that registry does.
            throw new JsonException($"The id {version.Id} belongs to another schema.");
        }

        // A deleted version is a later record than the one that gave its id.
        var assignsId = !version.Deleted && version.Id > HighestIds.GetValueOrDefault(context);
        return this with
        {
            LostIds = assignsId ? LostIds.AddAssignment(context, NextOffset) : LostIds,
            Subjects = Subjects.SetItem(version.Subject, VersionsOf(version.Subject).SetItem(version.Version, version)),
            ById = ById.SetItem(id, ById.GetValueOrDefault(id, []).Add(version)),
            Ids = Ids.SetItem(SchemaFingerprint.Of(version), version.Id),
            HighestIds = HighestIds.SetItem(context, Math.Max(version.Id, HighestIds.GetValueOrDefault(context))),
        };
    }

    private RegistryState RemoveVersion(SubjectVersion key)
    {
        if (!VersionsOf(key.Subject).TryGetValue(key.Version, out var version))
        {
            return this;
        }

        var versions = VersionsOf(key.Subject).Remove(key.Version);
        var subjects = versions.IsEmpty ? Subjects.Remove(key.Subject) : Subjects.SetItem(key.Subject, versions);

        var id = new ContextId(SubjectName.ContextOf(key.Subject), version.Id);
        var versionsWithId = ById[id].RemoveAll(other => other.Key == key);
        var byId = versionsWithId.IsEmpty ? ById.Remove(id) : ById.SetItem(id, versionsWithId);

        var fingerprint = SchemaFingerprint.Of(version);
        var isSchemaStillUsed = versionsWithId.Exists(other => SchemaFingerprint.Of(other) == fingerprint);
        var ids = isSchemaStillUsed ? Ids : Ids.Remove(fingerprint);
        return this with { Subjects = subjects, ById = byId, Ids = ids };
    }

    private RegistryState SoftDeleteVersions(DeletedSubject deleted)
    {
        var state = this;
        foreach (var version in LiveVersionsOf(deleted.Subject).Where(version => version.Version <= deleted.Version))
        {
            state = state.RemoveVersion(version.Key).AddVersion(version with { Deleted = true });
        }

        return state;
    }

    private RegistryState RaiseHighestIds(UsedIds used)
    {
        var highestIds = HighestIds;
        foreach (var (context, id) in used.HighestIds)
        {
            highestIds = highestIds.SetItem(context, Math.Max(id, HighestIds.GetValueOrDefault(context)));
        }

        return this with { HighestIds = highestIds, HasDataKeys = HasDataKeys || used.HasDataKeys };
    }
}

internal readonly record struct ContextId(string Context, int Id);
