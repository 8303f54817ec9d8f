using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Http;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Keys;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>A note about a subject that the mirror could not copy unchanged.</summary>
/// <param name="IsConflict">Whether records with schemas of the subject cannot be read, or are read wrongly, on one side.</param>
public sealed record SchemaNote(string Subject, string Text, bool IsConflict = false);

/// <summary>Copies the schemas of another registry into this one, with their ids, and this one's back to it.</summary>
/// <remarks>Each write is decided on the topic's newest state, so any number of nodes may copy at once.</remarks>
public sealed class RegistryMirror
{
    /// <summary>Once a cluster has had a mirror, its own schema ids start here, far above the source's ids.</summary>
    internal const int FirstOwnId = 10_000_000;

    /// <summary>The source continues after the highest id that it is sent. So an own id lies at least this far above the highest.</summary>
    private const int IdGap = 10_000;

    private readonly RegistryLog _log;
    private readonly KeyLog _keys;
    private readonly SchemaReader _reader;
    private readonly RemoteRegistry _source;
    private readonly SharedCall<bool> _fetching;

    /// <summary>The subjects at the source that are known not to be left in the import mode.</summary>
    private readonly HashSet<string> _settled = [];

    /// <param name="source">Its base address is the other registry's, and ends with a slash. The caller disposes it.</param>
    public RegistryMirror(LocalRegistry registry, HttpClient source)
    {
        _log = registry.Log;
        _keys = registry.Keys;
        _reader = registry.Reader;
        _source = new RemoteRegistry(source);
        _fetching = new(async () =>
        {
            await TakeAsync((await _source.ReadAsync(CancellationToken.None)).Versions, _ => false, CancellationToken.None);
            return true;
        });
    }

    /// <summary>Copies what is new. One call at a time.</summary>
    /// <param name="follows">Whether the source decides about a subject: its settings and deletions are copied. New versions always are.</param>
    /// <param name="returns">Whether a subject's versions are written to the source; null to write nothing.</param>
    /// <exception cref="HttpRequestException">The source's registry refuses to be read, or does not respond.</exception>
    public async Task<IReadOnlyList<SchemaNote>> CopyAsync(Func<string, bool> follows, Func<string, bool>? returns, CancellationToken cancellation)
    {
        var (versions, aliases) = await _source.ReadAsync(cancellation);
        var copy = await TakeAsync(versions, follows, cancellation);
        return
        [
            .. copy.Refused.Select(entry => new SchemaNote(
                entry.Version.Subject, $"Version {entry.Version.Version} with the id {entry.Version.Id} is not copied. {entry.Reason}",
                IsConflict: true)),
            .. returns is null ? [] : await ReturnAsync(versions, returns, cancellation),
            .. copy.Moved.Select(entry => new SchemaNote(
                entry.Version.Subject,
                $"Version {entry.Version.Version} of the source is version {entry.Number} here, where its number was taken. Its id is the same.")),
            .. await TakeSettingsAsync(versions, aliases, follows, cancellation),
            .. await FindMissingKeysAsync(versions, follows, cancellation),
            .. Foresee(versions),
        ];
    }

    /// <summary>The id for a new schema. The gap avoids the ids of a source that counts, and the slot those of a source with a mirror.</summary>
    /// <param name="next">The id after the highest. Negative if all ids are taken, as is the result then.</param>
    internal static int NewId(int next, RegistryOptions options)
    {
        // A mirror's cluster has no slot while its controller runs an earlier version.
        if (next < 0 || (options.IdentitySlot() ?? (options.Mirrors().Count > 0 ? Random.Shared.Next(IdGap) : null)) is not { } slot)
        {
            return next;
        }

        var lowest = Math.Max(next - 1L, FirstOwnId) + IdGap;
        var id = lowest + ((slot - (lowest % IdGap) + IdGap) % IdGap);
        return id <= int.MaxValue ? (int)id : -1;
    }

    /// <summary>Copies the versions that the source has now.</summary>
    /// <param name="path">If the source has nothing at this path, nothing is copied; null to copy in any case.</param>
    internal async Task FetchAsync(string? path, CancellationToken cancellation)
    {
        if (path is null || await _source.FindAsync(path, cancellation) is not null)
        {
            await _fetching.JoinAsync().WaitAsync(cancellation);
        }
    }

    private async Task<VersionCopy> TakeAsync(IReadOnlyList<SchemaVersion> versions, Func<string, bool> follows, CancellationToken cancellation)
    {
        await _log.ReadAsync(cancellation, neverFromMemory: true);
        var copy = new VersionCopy(versions, async version =>
        {
            if (Decide(_log.State, version, follows) is { Records.Count: 0 } known)
            {
                return known.Result;
            }

            version = version with { Deleted = version.Deleted && !await _source.IsLiveAsync(version, cancellation) };
            return await _log.WriteAsync(state => Decide(state, version, follows), cancellation);
        });
        await copy.RunAsync(_ => true);
        return copy;
    }

    /// <returns>The number that the version has here.</returns>
    /// <exception cref="RejectedException">Its id means another schema here.</exception>
    private WriteDecision<int> Decide(RegistryState state, SchemaVersion version, Func<string, bool> follows)
    {
        if (state.ById.GetValueOrDefault(new ContextId(SubjectName.ContextOf(version.Subject), version.Id)) is [var holder, ..])
        {
            // All versions with the same id must have the same schema text.
            if (!IsSame(state, version, holder))
            {
                throw RegistryErrors.NotPermitted(
                    $"Here that id means another schema, version {holder.Version} of {holder.Subject}, with which records of the source would be "
                    + "read. Delete that version permanently if no record needs it.");
            }

            version = holder with { Subject = version.Subject, Version = version.Version, Deleted = version.Deleted };
        }

        var own = state.VersionsOf(version.Subject);
        var (number, isThere) = VersionCopy.Place(version, [.. own.Values]);
        var written = !isThere ? version with { Version = number }
            : version.Deleted && number == version.Version && !own[number].Deleted && follows(version.Subject) ? own[number] with { Deleted = true }
            : null;
        return new WriteDecision<int>(number, written is null ? [] : [new(RecordKey.Of(written.Key), RegistryState.ToBytes(written))]);
    }

    private bool IsSame(RegistryState state, SchemaVersion left, SchemaVersion right)
    {
        return left.Type == right.Type
            && Targets(left).SequenceEqual(Targets(right))
            && DataContract.IsSame(left, right)
            && (left.Schema == right.Schema
                || (_reader.TryRead(state, left)?.NormalizedText is { } text && text == _reader.TryRead(state, right)?.NormalizedText));

        IEnumerable<(string, int?)> Targets(SchemaVersion version) => state.ReferencesOf(version)
            .Select(reference => (reference.Name, state.VersionsOf(reference.Subject).GetValueOrDefault(reference.Version)?.Id));
    }

    private async Task<List<SchemaNote>> ReturnAsync(
        IReadOnlyList<SchemaVersion> versions, Func<string, bool> returns, CancellationToken cancellation)
    {
        var bySubject = versions.GroupBy(version => version.Subject).ToDictionary(subject => subject.Key, subject => subject.ToList());
        var ids = versions.Select(version => new ContextId(SubjectName.ContextOf(version.Subject), version.Id)).ToHashSet();
        foreach (var subject in bySubject.Keys.Where(key => returns(key) && !_settled.Contains(key) && bySubject[key].Exists(IsOwn)))
        {
            await _source.EndImportAsync(subject, cancellation);
            _settled.Add(subject);
        }

        var copy = new VersionCopy(_log.State.Subjects.Values.SelectMany(subject => subject.Values), async version =>
        {
            var others = bySubject[version.Subject] = bySubject.GetValueOrDefault(version.Subject) ?? [];
            if (others.Where(other => other.Id == version.Id).MinBy(other => Math.Abs(other.Version - version.Version)) is { } known)
            {
                return known.Version;
            }

            version = version with { Version = VersionCopy.Place(version, others).Number };
            _settled.Remove(version.Subject);
            try
            {
                await _source.ImportAsync(version, cancellation);
            }
            catch (HttpRequestException e) when (e.StatusCode is >= HttpStatusCode.BadRequest and < HttpStatusCode.InternalServerError)
            {
                throw RegistryErrors.NotPermitted(e.Message);
            }

            others.Add(version);
            return version.Version;
        });
        // Other ids were given before the mirror, or are those of schemas that the source has deleted for good.
        await copy.RunAsync(version => returns(version.Subject)
            && (IsOwn(version) || ids.Contains(new ContextId(SubjectName.ContextOf(version.Subject), version.Id))));
        return copy.Refused.ConvertAll(entry => new SchemaNote(
            entry.Version.Subject, $"The schema with the id {entry.Version.Id} does not go back to the source. {entry.Reason}", IsConflict: true));

        static bool IsOwn(SchemaVersion version) => version.Id >= FirstOwnId;
    }

    private async Task<List<SchemaNote>> TakeSettingsAsync(
        IReadOnlyList<SchemaVersion> versions, IReadOnlyList<string> aliases, Func<string, bool> follows, CancellationToken cancellation)
    {
        var notes = new List<SchemaNote>();
        var subjects = versions.Select(version => version.Subject).Concat(aliases).ToHashSet();
        var contexts = subjects.SelectMany(subject => SubjectName.LevelsOf(subject).Skip(1)).Append("").ToHashSet();
        if (contexts.Count <= 2)
        {
            // The settings of the default context include those of all contexts.
            contexts = [""];
        }

        var found = await _source.ReadSettingsAsync(contexts.Concat(subjects).Where(follows), cancellation);
        foreach (var (level, settings) in found.OrderBy(pair => pair.Key != SubjectName.AllContexts).ThenBy(pair => pair.Key, StringComparer.Ordinal))
        {
            var name = level is "" ? "the registry" : level;
            try
            {
                if (DecideSettings(_log.State, level, settings).Records.Count == 0)
                {
                    continue;
                }

                if (contexts.Contains(level)
                    && _log.State.Subjects.Keys.FirstOrDefault(key => SubjectName.IsWithin(key, level) && !subjects.Contains(key)) is { } own)
                {
                    notes.Add(new(name, $"The source's settings differ, and are not copied: they would also apply to this cluster's subject {own}."));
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
    }

    private static WriteDecision<bool> DecideSettings(RegistryState state, string level, JsonNode? settings)
    {
        var subject = level is "" ? null : level;
        var own = state.Configs.GetValueOrDefault(level);
        var isWidest = level is "" or SubjectName.AllContexts;
        if (settings is null)
        {
            return new(true, own is null || isWidest ? [] : [new(new RecordKey(RecordKey.Config, subject), null)]);
        }

        // Only known settings are taken. Confluent's registry lists others with their defaults.
        var request = SettingChanges.AsRequest(settings.Deserialize(RegistryJson.Relaxed.SubjectConfig)!);
        var change = SettingChanges.SetConfig(
            state with { Configs = state.Configs.Remove(level), Modes = state.Modes.Clear() },
            subject,
            JsonSerializer.SerializeToElement(request, RegistryJson.Relaxed.JsonObject));
        var before = isWidest ? Levels.ConfigOf(state, subject) : own;
        var isSame = before is not null && JsonNode.DeepEquals(SettingChanges.AsRequest(before), SettingChanges.AsRequest(change.Result));
        return new(true, isSame ? [] : change.Records);
    }

    /// <summary>Names the lowest id of each context that may become a conflict.</summary>
    private IEnumerable<SchemaNote> Foresee(IReadOnlyList<SchemaVersion> versions)
    {
        var highest = versions.GroupBy(version => SubjectName.ContextOf(version.Subject))
            .ToDictionary(group => group.Key, group => group.Max(version => version.Id));
        foreach (var context in _log.State.ById.Where(pair => pair.Key.Id < FirstOwnId && pair.Key.Id > highest.GetValueOrDefault(pair.Key.Context))
            .GroupBy(pair => pair.Key.Context))
        {
            var (id, holders) = context.MinBy(pair => pair.Key.Id);
            yield return new(holders[0].Subject, $"It has the id {id.Id}, which the source does not have, and may still give to another schema.");
        }
    }

    /// <summary>Without the source's keys, records cannot be read here, and a writer would make another key under the same version.</summary>
    private async Task<IEnumerable<SchemaNote>> FindMissingKeysAsync(
        IReadOnlyList<SchemaVersion> versions, Func<string, bool> follows, CancellationToken cancellation)
    {
        if (!versions.Any(version => SchemaEndpoints.HasRule(version, "ENCRYPT") || SchemaEndpoints.HasRule(version, "ENCRYPT_PAYLOAD")))
        {
            return [];
        }

        const string Text = "Its records are encrypted with keys that this registry lacks. A mirror copies no keys: copy them over HTTP.";
        var own = await _keys.ReadAsync(cancellation);
        // The key of one owner's data is kept under subject@owner.
        return (await _source.ListKeysAsync(cancellation)).Where(key => !own.Deks.ContainsKey(key)).Select(key => key.Subject.Split('@', 2)[0])
            .Distinct().Where(follows).Select(subject => new SchemaNote(subject, Text, IsConflict: true));
    }
}
