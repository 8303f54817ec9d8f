using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Http;

namespace Milena.SchemaRegistry.Rules;

/// <summary>Changes modes and other settings. A subject of null is the default context.</summary>
internal static class SettingChanges
{
    /// <summary>The name of each setting in requests, and its name in responses and records.</summary>
    private static readonly (string InRequest, string Stored)[] SettingNames =
    [
        ("alias", "alias"),
        ("normalize", "normalize"),
        ("validateFields", "validateFields"),
        ("validateRules", "validateRules"),
        ("acceptedVersion", "acceptedVersion"),
        ("compatibility", "compatibilityLevel"),
        ("compatibilityGroup", "compatibilityGroup"),
        ("compatibilityPolicy", "compatibilityPolicy"),
        ("defaultMetadata", "defaultMetadata"),
        ("overrideMetadata", "overrideMetadata"),
        ("defaultRuleSet", "defaultRuleSet"),
        ("overrideRuleSet", "overrideRuleSet"),
    ];

    /// <summary>Settings of Confluent's registry that would change nothing here.</summary>
    private static readonly string[] UnsupportedSettings = ["aliasForDeks", "validateNewSchemas"];

    /// <param name="request">Settings that it omits stay unchanged, and those that it sets to null are removed.</param>
    /// <returns>The resulting settings.</returns>
    /// <exception cref="Http.RejectedException">A value is invalid, or the mode forbids the change.</exception>
    public static WriteDecision<SubjectConfig> SetConfig(RegistryState state, string? subject, JsonElement request)
    {
        var config = ApplyConfigRequest(
            state.Configs.GetValueOrDefault(subject ?? "") ?? new SubjectConfig(subject), request);
        if (config.CompatibilityLevel is { } level && !Levels.Compatibilities.Contains(level))
        {
            throw RegistryErrors.InvalidCompatibility(level);
        }

        if (config.CompatibilityPolicy is { } policy && !Levels.Policies.Contains(policy))
        {
            throw RegistryErrors.InvalidPolicy(policy);
        }

        ContractShape.ValidateMetadata(config.DefaultMetadata);
        ContractShape.ValidateMetadata(config.OverrideMetadata);
        ContractShape.ValidateRules(config.DefaultRuleSet);
        ContractShape.ValidateRules(config.OverrideRuleSet);
        Levels.RequireWritable(state, subject);
        return new WriteDecision<SubjectConfig>(
            config, [new(new RecordKey(RecordKey.Config, subject), RegistryState.ToBytes(config))]);
    }

    /// <summary>The settings under the names that requests use.</summary>
    public static JsonObject AsRequest(SubjectConfig config)
    {
        var stored = JsonSerializer.SerializeToNode(config, RegistryJson.Relaxed.SubjectConfig)!.AsObject();
        var request = new JsonObject();
        foreach (var (requestName, storedName) in SettingNames)
        {
            if (stored.TryGetPropertyValue(storedName, out var value))
            {
                request.Add(requestName, value?.DeepClone());
            }
        }

        return request;
    }

    /// <returns>The configuration that was deleted.</returns>
    /// <exception cref="Http.RejectedException">Nothing was set for the subject, or the mode forbids it.</exception>
    public static WriteDecision<SubjectConfig> DeleteConfig(RegistryState state, string? subject)
    {
        var previousConfig = state.Configs.GetValueOrDefault(subject ?? "");
        if (previousConfig is null && subject is not null)
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        Levels.RequireWritable(state, subject);
        if (previousConfig is null)
        {
            return new WriteDecision<SubjectConfig>(Levels.GetEffectiveConfig(state, null), []);
        }

        return new WriteDecision<SubjectConfig>(previousConfig, [new(new RecordKey(RecordKey.Config, subject), null)]);
    }

    /// <param name="force">Allows the import mode although schemas exist, whose ids may conflict.</param>
    /// <exception cref="Http.RejectedException">The mode is unknown, or existing schemas prevent it.</exception>
    public static WriteDecision<bool> SetMode(RegistryState state, string? subject, string? mode, bool force)
    {
        mode = mode?.ToUpperInvariant();
        if (mode is null || !Levels.Modes.Contains(mode))
        {
            throw RegistryErrors.UnknownMode(mode);
        }

        if (mode == Levels.Forward && subject != SubjectName.AllContexts)
        {
            throw RegistryErrors.InvalidMode("FORWARD is a mode of the whole registry. Set it without a subject.");
        }

        var modeRecord = new KeyValuePair<RecordKey, byte[]?>(
            new RecordKey(RecordKey.Mode, subject), RegistryState.ToBytes(new SubjectMode(subject, mode)));
        var startsImport = mode == Levels.Import && Levels.GetEffectiveMode(state, subject) != Levels.Import;
        if (startsImport && !force)
        {
            return new WriteDecision<bool>(true, [.. PurgeSoftDeletedForImport(state, subject), modeRecord]);
        }

        return new WriteDecision<bool>(true, [modeRecord]);
    }

    /// <param name="recursive">Whether to also delete the modes of all subjects in the context.</param>
    /// <returns>The mode that was set; null where there was none.</returns>
    /// <exception cref="Http.RejectedException">None was set for the subject.</exception>
    public static WriteDecision<string?> DeleteMode(RegistryState state, string? subject, bool recursive)
    {
        var level = subject ?? "";
        var previousMode = state.Modes.GetValueOrDefault(level)?.Mode;
        if (previousMode is null && subject is not null && !recursive)
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        if (subject is null)
        {
            previousMode ??= Levels.ReadWrite;
        }

        var deletedLevels = new List<string>();
        var isContext = SubjectName.WithoutContext(level).Length == 0;
        if (recursive && isContext)
        {
            var innerLevels = state.Modes.Keys.Where(key => key != level && SubjectName.IsWithin(key, level));
            deletedLevels.AddRange(innerLevels.Order(StringComparer.Ordinal));
        }

        // Delete the level's own mode last: another registry's write may interrupt the deletion, and the retry must
        // still find it.
        if (state.Modes.ContainsKey(level))
        {
            deletedLevels.Add(level);
        }

        var tombstones = deletedLevels.ConvertAll(
            deleted => new KeyValuePair<RecordKey, byte[]?>(RecordKey.ForLevel(RecordKey.Mode, deleted), null));
        return new WriteDecision<string?>(previousMode, tombstones);
    }

    private static SubjectConfig ApplyConfigRequest(SubjectConfig old, JsonElement request)
    {
        if (request.ValueKind != JsonValueKind.Object)
        {
            throw RegistryErrors.Malformed("settings are a JSON object");
        }

        foreach (var name in UnsupportedSettings)
        {
            if (request.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null)
            {
                throw RegistryErrors.Unsupported($"the setting '{name}'");
            }
        }

        var settings = JsonSerializer.SerializeToNode(old, RegistryJson.Relaxed.SubjectConfig)!.AsObject();
        try
        {
            foreach (var (requestName, storedName) in SettingNames)
            {
                // Also accept the name that responses and records use, because clients may send those back unchanged.
                if (request.TryGetProperty(requestName, out var value) || request.TryGetProperty(storedName, out value))
                {
                    settings[storedName] = value.Deserialize(RegistryJson.Relaxed.JsonNode);
                }
            }

            var config = settings.Deserialize(RegistryJson.Relaxed.SubjectConfig)!;
            return config with
            {
                CompatibilityLevel = config.CompatibilityLevel?.ToUpperInvariant(),
                CompatibilityPolicy = config.CompatibilityPolicy?.ToUpperInvariant()
            };
        }
        catch (JsonException e)
        {
            throw RegistryErrors.Malformed(e.InWords(RegistryJson.Relaxed.SubjectConfig), e);
        }
    }

    /// <summary>
    /// Permanently deletes soft-deleted schemas, so that imported ones can take their ids. Refuses if there are live
    /// schemas.
    /// </summary>
    private static List<KeyValuePair<RecordKey, byte[]?>> PurgeSoftDeletedForImport(
        RegistryState state, string? subject)
    {
        List<SchemaVersion> versions =
            [
                .. state.Subjects.Where(pair => subject is null || SubjectName.IsWithin(pair.Key, subject))
                    .SelectMany(pair => pair.Value.Values),
            ];
        if (versions.Exists(version => !version.Deleted))
        {
            throw RegistryErrors.NotPermitted(
                "IMPORT begins with no subjects, and there are some. Delete them, or add force=true.");
        }

        versions.ForEach(version => Deletion.RequireNoReferrers(state, version, permanent: true));
        return versions.Count == 0 ? [] : Deletion.CreatePermanentDeleteRecords(state, versions);
    }
}
