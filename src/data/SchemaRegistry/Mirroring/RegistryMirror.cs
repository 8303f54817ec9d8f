using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Http;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>A note about a subject that the mirror could not copy unchanged.</summary>
/// <param name="IsConflict">
/// Whether records with schemas of the subject cannot be read, or are read wrongly, on one side.
/// </param>
public sealed record SchemaNote(string Subject, string Text, bool IsConflict = false)
{
    internal bool IsAboutKeys { get; init; }
}

/// <summary>
/// Copies schemas from a source registry into this registry, preserving their ids, and copies local schemas back.
/// </summary>
/// <remarks>Each write is decided on the topic's newest state, so any number of nodes may copy at once.</remarks>
public sealed class RegistryMirror
{
    /// <summary>Once a cluster has had a mirror, its own schema ids start here, far above the source's ids.</summary>
    internal const int FirstLocalId = 10_000_000;

    /// <summary>
    /// The minimum distance between the highest id and a new local id. The source continues numbering from the highest
    /// id that it has imported, so the ids right after that one must stay free.
    /// </summary>
    private const int IdGap = 10_000;

    /// <summary>A local id is reported once the source's own ids have come this close to it.</summary>
    private const int IdWarningDistance = IdGap / 10;

    private static readonly string[] EncryptionRuleTypes = ["ENCRYPT", "ENCRYPT_PAYLOAD", "ENCRYPT_BY_OWNER"];

    private readonly RegistryLog _log;
    private readonly SchemaReader _reader;
    private readonly RemoteRegistry _source;
    private readonly SharedCall<bool> _sharedFetch;

    /// <summary>The source's subjects that have been checked for a leftover import mode, and are clear of it.</summary>
    private readonly HashSet<string> _subjectsOutOfImportMode = [];

    /// <param name="source">
    /// A client whose base address is the source registry's URL, with a trailing slash. The caller disposes it.
    /// </param>
    public RegistryMirror(LocalRegistry registry, HttpClient source)
    {
        _log = registry.Log;
        _reader = registry.Reader;
        _source = new RemoteRegistry(source);
        Keys = new KeyMirror(registry.Keys, new RemoteKeys(_source), source.BaseAddress?.Authority ?? "");
        _sharedFetch = new(async () =>
        {
            var (versions, _) = await _source.ReadAsync(CancellationToken.None);
            await CopyVersionsFromSourceAsync(versions, follows: _ => false, CancellationToken.None);
            return true;
        });
    }

    internal KeyMirror Keys { get; }

    /// <summary>False if the topic of the keys is itself mirrored. Nothing else may then write to it.</summary>
    internal bool CopiesKeys { get; init; } = true;

    /// <summary>
    /// Whether records of a subject are arriving from the source, so that its keys are needed. The empty name stands
    /// for any subject.
    /// </summary>
    internal Func<string, bool> FollowsKeys { get; init; } = _ => true;

    /// <summary>Copies new versions, changed settings and keys. Must not be called concurrently.</summary>
    /// <param name="follows">
    /// Whether the source is authoritative for a subject, so that its settings and deletions are copied too. New
    /// versions are copied for every subject.
    /// </param>
    /// <param name="returns">Whether a subject's versions are written to the source; null to write nothing.</param>
    /// <exception cref="HttpRequestException">
    /// The source's registry refuses to be read, or does not respond.
    /// </exception>
    public async Task<IReadOnlyList<SchemaNote>> CopyAsync(
        Func<string, bool> follows, Func<string, bool>? returns, CancellationToken cancellation)
    {
        var (versions, aliases) = await _source.ReadAsync(cancellation);
        var copy = await CopyVersionsFromSourceAsync(versions, follows, cancellation);
        var notes = new List<SchemaNote>();
        foreach (var (version, reason) in copy.Refused)
        {
            var text = $"Version {version.Version} with the id {version.Id} is not copied. {reason}";
            notes.Add(new SchemaNote(version.Subject, text, IsConflict: true));
        }

        if (returns is not null)
        {
            notes.AddRange(await CopyVersionsBackToSourceAsync(versions, returns, cancellation));
        }

        foreach (var (version, number) in copy.Renumbered)
        {
            var text = $"Version {version.Version} of the source is version {number} here, where its number was taken. "
                + "Its id is the same.";
            notes.Add(new SchemaNote(version.Subject, text));
        }

        notes.AddRange(await CopySettingsFromSourceAsync(versions, aliases, follows, returns, cancellation));
        if (CopiesKeys)
        {
            var keyNotes = await CopyKeysAsync(versions, follows, returns, cancellation);
            notes.AddRange(keyNotes.Select(note => note with { IsAboutKeys = true }));
        }

        notes.AddRange(FindPotentialIdConflicts(versions));
        return notes;
    }

    /// <summary>The end offset of this registry's log, which grows with each change.</summary>
    public async Task<long> ReadLocalEndOffsetAsync(CancellationToken cancellation) =>
        (await _log.ReadAsync(cancellation, neverFromMemory: true)).NextOffset;

    /// <summary>The id for a new schema.</summary>
    /// <remarks>
    /// Skipping <see cref="IdGap"/> ids avoids collisions with a source that assigns ids sequentially. Ending the id in
    /// four digits specific to this cluster (its slot) avoids collisions with a source that also has a mirror.
    /// </remarks>
    /// <param name="next">The highest id plus one. If all ids are used, this value and the result are negative.</param>
    internal static int NewId(int next, RegistryOptions options)
    {
        if (next < 0)
        {
            return next;
        }

        var slot = options.IdentitySlot();
        if (slot is null && options.Mirrors().Count > 0)
        {
            // The controller may not have given this cluster its slot yet.
            slot = Random.Shared.Next(IdGap);
        }

        if (slot is null)
        {
            return next;
        }

        var lowest = Math.Max(next - 1L, FirstLocalId) + IdGap;
        var distanceToSlot = (slot.Value - (lowest % IdGap) + IdGap) % IdGap;
        var id = lowest + distanceToSlot;
        return id <= int.MaxValue ? (int)id : -1;
    }

    /// <summary>Finds the source's versions whose ids mean other schemas here. Changes nothing.</summary>
    internal async Task<IEnumerable<SchemaNote>> FindIdConflictsAsync(CancellationToken cancellation)
    {
        var state = await _log.ReadAsync(cancellation);
        if (state.ById.IsEmpty)
        {
            return [];
        }

        var (versions, _) = await _source.ReadAsync(cancellation);
        var dryRun = new VersionCopy(versions, version =>
        {
            var decision = DecideVersionCopy(state, version, followsSource: _ => false);
            state = decision.Records.Aggregate(state, (before, next) => before.ApplyRecord(next.Key, next.Value));
            return Task.FromResult(decision.Result);
        });
        await dryRun.RunAsync(_ => true);
        return dryRun.Refused.Where(refused => _log.State.ById.ContainsKey(GetContextId(refused.Version)))
            .Select(refused => new SchemaNote(
                refused.Version.Subject, $"It has the id {refused.Version.Id}. {refused.Reason}", IsConflict: true));
    }

    /// <summary>Copies the versions that the source has now.</summary>
    /// <param name="path">If the source has nothing at this path, nothing is copied; null to copy in any case.</param>
    internal async Task FetchAsync(string? path, CancellationToken cancellation)
    {
        if (path is null || await _source.FindAsync(path, cancellation) is not null)
        {
            await _sharedFetch.JoinAsync().WaitAsync(cancellation);
        }
    }

    private async Task<VersionCopy> CopyVersionsFromSourceAsync(
        IReadOnlyList<SchemaVersion> versions, Func<string, bool> follows, CancellationToken cancellation)
    {
        await _log.ReadAsync(cancellation, neverFromMemory: true);
        var copy = new VersionCopy(versions, async version =>
        {
            if (DecideVersionCopy(_log.State, version, follows) is { Records.Count: 0 } decision)
            {
                return decision.Result;
            }

            version = version with { Deleted = version.Deleted && !await _source.IsLiveAsync(version, cancellation) };
            return await _log.WriteAsync(state => DecideVersionCopy(state, version, follows), cancellation);
        });
        await copy.RunAsync(_ => true);
        return copy;
    }

    /// <returns>The version number in this registry.</returns>
    /// <exception cref="RejectedException">The version's id belongs to a different schema in this registry.</exception>
    private WriteDecision<int> DecideVersionCopy(
        RegistryState state, SchemaVersion version, Func<string, bool> followsSource)
    {
        if (state.ById.GetValueOrDefault(new ContextId(SubjectName.ContextOf(version.Subject), version.Id))
            is [var localVersion, ..])
        {
            // All versions with the same id must have the same schema text.
            if (!IsSameSchema(state, version, localVersion))
            {
                throw RegistryErrors.NotPermitted(
                    $"Here that id means another schema, version {localVersion.Version} of {localVersion.Subject}, with which records of the source would be "
                    + "read. Delete that version permanently if no record needs it.");
            }

            version = localVersion with
            {
                Subject = version.Subject,
                Version = version.Version,
                Deleted = version.Deleted,
            };
        }

        var localVersions = state.VersionsOf(version.Subject);
        var (number, isAlreadyCopied) = VersionCopy.ChooseVersionNumber(version, [.. localVersions.Values]);
        if (!isAlreadyCopied)
        {
            return CreateVersionWrite(version with { Version = number });
        }

        var isNewlyDeleted = version.Deleted && number == version.Version && !localVersions[number].Deleted;
        if (isNewlyDeleted && followsSource(version.Subject))
        {
            return CreateVersionWrite(localVersions[number] with { Deleted = true });
        }

        return new WriteDecision<int>(number, []);
    }

    private static WriteDecision<int> CreateVersionWrite(SchemaVersion version) =>
        new(version.Version, [new(RecordKey.Of(version.Key), RegistryState.ToBytes(version))]);

    private bool IsSameSchema(RegistryState state, SchemaVersion left, SchemaVersion right)
    {
        if (left.Type != right.Type
            || !GetReferencedIds(left).SequenceEqual(GetReferencedIds(right))
            || !DataContract.IsSame(left, right))
        {
            return false;
        }

        if (left.Schema == right.Schema)
        {
            return true;
        }

        var normalizedText = _reader.TryRead(state, left)?.NormalizedText;
        return normalizedText is not null && normalizedText == _reader.TryRead(state, right)?.NormalizedText;

        IEnumerable<(string Name, int? Id)> GetReferencedIds(SchemaVersion version) => state.ReferencesOf(version)
            .Select(
                reference =>
                    (reference.Name, state.VersionsOf(reference.Subject).GetValueOrDefault(reference.Version)?.Id));
    }

    private async Task<List<SchemaNote>> CopyVersionsBackToSourceAsync(
        IReadOnlyList<SchemaVersion> versions, Func<string, bool> shouldCopyBack, CancellationToken cancellation)
    {
        var sourceSubjects = versions
            .GroupBy(version => version.Subject)
            .ToDictionary(subject => subject.Key, subject => subject.ToList());
        var sourceIds = versions.Select(GetContextId).ToHashSet();
        foreach (var (subject, sourceVersions) in sourceSubjects)
        {
            // An interrupted import may have left the subject in the import mode.
            if (shouldCopyBack(subject)
                && !_subjectsOutOfImportMode.Contains(subject)
                && sourceVersions.Exists(HasLocalId))
            {
                await _source.EndImportAsync(subject, cancellation);
                _subjectsOutOfImportMode.Add(subject);
            }
        }

        var localVersions = _log.State.Subjects.Values.SelectMany(subject => subject.Values);
        var copy =
            new VersionCopy(localVersions, version => ImportAtSourceAsync(version, sourceSubjects, cancellation));
        await copy.RunAsync(version => shouldCopyBack(version.Subject) && HasSharedId(version));
        return copy.Refused.ConvertAll(entry => new SchemaNote(
            entry.Version.Subject,
            $"The schema with the id {entry.Version.Id} does not go back to the source. {entry.Reason}",
            IsConflict: true));

        // Other ids were assigned before the mirror, or belong to schemas that the source has deleted permanently.
        bool HasSharedId(SchemaVersion version) => HasLocalId(version) || sourceIds.Contains(GetContextId(version));
    }

    /// <returns>The number that the version has at the source.</returns>
    private async Task<int> ImportAtSourceAsync(
        SchemaVersion version, Dictionary<string, List<SchemaVersion>> sourceSubjects, CancellationToken cancellation)
    {
        if (!sourceSubjects.TryGetValue(version.Subject, out var sourceVersions))
        {
            sourceVersions = [];
            sourceSubjects[version.Subject] = sourceVersions;
        }

        var existing = sourceVersions
            .Where(other => other.Id == version.Id)
            .MinBy(other => Math.Abs(other.Version - version.Version));
        if (existing is not null)
        {
            return existing.Version;
        }

        version = version with { Version = VersionCopy.ChooseVersionNumber(version, sourceVersions).Number };
        _subjectsOutOfImportMode.Remove(version.Subject);
        try
        {
            await _source.ImportAsync(version, cancellation);
        }
        catch (HttpRequestException e)
            when (e.StatusCode is >= HttpStatusCode.BadRequest and < HttpStatusCode.InternalServerError)
        {
            throw RegistryErrors.NotPermitted(e.Message);
        }

        sourceVersions.Add(version);
        return version.Version;
    }

    private static bool HasLocalId(SchemaVersion version) => version.Id >= FirstLocalId;

    private static ContextId GetContextId(SchemaVersion version) =>
        new(SubjectName.ContextOf(version.Subject), version.Id);

    private async Task<List<SchemaNote>> CopySettingsFromSourceAsync(
        IReadOnlyList<SchemaVersion> versions,
        IReadOnlyList<string> aliases,
        Func<string, bool> followsSource,
        Func<string, bool>? returns,
        CancellationToken cancellation)
    {
        var notes = new List<SchemaNote>();
        var subjects = versions.Select(version => version.Subject).Concat(aliases).ToHashSet();
        var contexts = subjects.SelectMany(subject => SubjectName.LevelsOf(subject).Skip(1)).Append("").ToHashSet();
        // Two levels are always present: the default context, and the level for all contexts.
        var usesOnlyDefaultContext = contexts.Count <= 2;
        if (usesOnlyDefaultContext)
        {
            // The settings of the default context include those of all contexts.
            contexts = [""];
        }

        var sourceSettings =
            await _source.ReadSettingsAsync(contexts.Concat(subjects).Where(followsSource), cancellation);
        var widestFirst = sourceSettings
            .OrderBy(pair => pair.Key != SubjectName.AllContexts)
            .ThenBy(pair => pair.Key, StringComparer.Ordinal);
        foreach (var (level, settings) in widestFirst)
        {
            // A subject goes back without its settings, so their absence at the source is no deletion.
            if (settings is null && returns?.Invoke(level) == true)
            {
                continue;
            }

            var name = level is "" ? "the registry" : level;
            try
            {
                if (DecideSettings(_log.State, level, settings).Records.Count == 0)
                {
                    continue;
                }

                if (contexts.Contains(level) && FindLocalOnlySubject(level) is { } localSubject)
                {
                    notes.Add(
                        new(name, $"The source's settings differ, and are not copied: they would also apply to this cluster's subject {localSubject}."));
                    continue;
                }

                await _log.WriteAsync(state => DecideSettings(state, level, settings), cancellation);
            }
            catch (RejectedException e)
            {
                notes.Add(new(name, $"The settings are not copied. {e.Message}"));
            }
        }

        return notes;

        string? FindLocalOnlySubject(string context) => _log.State.Subjects.Keys
            .FirstOrDefault(subject => SubjectName.IsWithin(subject, context) && !subjects.Contains(subject));
    }

    private static WriteDecision<bool> DecideSettings(RegistryState state, string level, JsonNode? settings)
    {
        var subject = level is "" ? null : level;
        var localConfig = state.Configs.GetValueOrDefault(level);
        var isWidest = level is "" or SubjectName.AllContexts;
        if (settings is null)
        {
            if (localConfig is null || isWidest)
            {
                return new(true, []);
            }

            return new(true, [new(new RecordKey(RecordKey.Config, subject), null)]);
        }

        // Only known settings are taken. Confluent's registry lists others with their defaults.
        var request = SettingChanges.AsRequest(settings.Deserialize(RegistryJson.Relaxed.SubjectConfig)!);
        var change = SettingChanges.SetConfig(
            state with { Configs = state.Configs.Remove(level), Modes = state.Modes.Clear() },
            subject,
            JsonSerializer.SerializeToElement(request, RegistryJson.Relaxed.JsonObject));
        var before = isWidest ? Levels.GetEffectiveConfig(state, subject) : localConfig;
        var isSame = before is not null
            && JsonNode.DeepEquals(SettingChanges.AsRequest(before), SettingChanges.AsRequest(change.Result));
        return new(true, isSame ? [] : change.Records);
    }

    /// <summary>Reports, for each context, the lowest local id that the source could still assign.</summary>
    private IEnumerable<SchemaNote> FindPotentialIdConflicts(IReadOnlyList<SchemaVersion> versions)
    {
        var highestSourceIds = versions.GroupBy(version => SubjectName.ContextOf(version.Subject))
            .ToDictionary(group => group.Key, group => group.Max(version => version.Id));
        var sourceIds = versions.Select(GetContextId).ToHashSet();
        var idsAtRisk = _log.State.ById
            .Where(pair => pair.Key.Id < FirstLocalId || IsSourceCountingUpTo(pair.Key))
            .Where(pair => pair.Key.Id > highestSourceIds.GetValueOrDefault(pair.Key.Context));
        foreach (var context in idsAtRisk.GroupBy(pair => pair.Key.Context))
        {
            var (id, versionsWithId) = context.MinBy(pair => pair.Key.Id);
            yield return new(
                versionsWithId[0].Subject,
                $"It has the id {id.Id}, which the source does not have, and may still give to another schema.");
        }

        // A source with a slot of its own assigns no consecutive ids, and so skips the local ones.
        bool IsSourceCountingUpTo(ContextId local)
        {
            var highest = highestSourceIds.GetValueOrDefault(local.Context);
            return local.Id - highest <= IdWarningDistance && sourceIds.Contains(local with { Id = highest - 1 });
        }
    }

    /// <summary>Asks for keys only if a schema encrypts, because a source may refuse routes that it lacks.</summary>
    private async Task<List<SchemaNote>> CopyKeysAsync(
        IReadOnlyList<SchemaVersion> sourceVersions,
        Func<string, bool> follows,
        Func<string, bool>? returns,
        CancellationToken cancellation)
    {
        var returningVersions = _log.State.Subjects.Where(subject => returns?.Invoke(subject.Key) == true)
            .SelectMany(subject => subject.Value.Values);
        var versions = sourceVersions.Concat(returningVersions);
        if (!versions.Any(version => EncryptionRuleTypes.Any(type => SchemaEndpoints.HasRule(version, type))))
        {
            return [];
        }

        // Thousands of owners share a subject.
        var followed = new ConcurrentDictionary<string, bool>();
        var notes = await Keys.CopyFromSourceAsync(
            subject => followed.GetOrAdd(subject, _ => follows(subject) && FollowsKeys(subject)), cancellation);
        if (returns is not null)
        {
            notes.AddRange(await Keys.CopyToSourceAsync(returns, cancellation));
        }

        return notes;
    }
}
