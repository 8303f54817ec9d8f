using System.Net;
using Milena.SchemaRegistry.Keys;
using KeyRecord = System.Collections.Generic.KeyValuePair<Milena.SchemaRegistry.Storage.RecordKey, byte[]?>;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>Copies encryption keys from a mirror's source, and back to it. Data keys stay encrypted.</summary>
/// <remarks>
/// Permanent deletions follow too, because they forget a person. A key's absence does not prove one: the source may
/// have lost it. They apply only to copies from the same registration of the KEK and the same fork.
/// </remarks>
/// <param name="sourceName">Tells this source from those of other mirrors.</param>
internal sealed class KeyMirror(KeyLog log, RemoteKeys source, string sourceName)
{
    private const int MaxKeysPerWrite = 200;

    private static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="follows">Whether the source is authoritative for the keys of a subject.</param>
    public async Task<List<SchemaNote>> CopyFromSourceAsync(Func<string, bool> follows, CancellationToken cancellation)
    {
        var notes = new List<SchemaNote>();
        foreach (var kek in await source.ReadKeksAsync(_ => true, cancellation))
        {
            var deks = await source.ListDeksAsync(kek.Name!, IsFollowed, cancellation);
            var kept = await FollowErasuresAsync(kek, deks, IsFollowed, cancellation);
            if (deks.Count > 0)
            {
                await StoreKeysAsync(kek, deks, cancellation);
            }

            var state = await log.ReadAsync(cancellation);
            var problems = DescribeProblems(state, kek, deks).Concat(kept.Select(DescribeKeptCopy));
            notes.AddRange(problems.OrderByDescending(note => note.IsConflict).DistinctBy(note => note.Subject));
        }

        return notes;

        bool IsFollowed(string subject) => follows(Dek.RemoveOwner(subject));
    }

    /// <summary>Copies one KEK now, with the data keys of a subject unless that is null.</summary>
    public async Task FetchAsync(string kekName, string? subject, CancellationToken cancellation)
    {
        if (await source.ReadKeksAsync(name => name == kekName, cancellation) is [var kek])
        {
            var deks = subject is null ? [] : await source.ReadDeksAsync(kekName, subject, cancellation);
            await StoreKeysAsync(kek, deks, cancellation);
        }
    }

    /// <summary>Gives the source the keys that were made here, and erases there those that were erased here.</summary>
    public async Task<List<SchemaNote>> CopyToSourceAsync(Func<string, bool> returns, CancellationToken cancellation)
    {
        var state = await log.ReadAsync(cancellation);

        // Erasures go first, because an owner who has come back has a new key under the same version.
        var notes = state.Erasures.IsEmpty ? [] : await EraseAtSourceAsync(state, returns, cancellation);
        foreach (var (name, kek) in state.Keks)
        {
            var subjects = state.GetDeks(name).GroupBy(dek => Dek.RemoveOwner(dek.Subject!));
            foreach (var deks in subjects.Where(subject => returns(subject.Key)))
            {
                try
                {
                    notes.AddRange(await AddAtSourceAsync(state, kek, deks, cancellation));
                }
                catch (HttpRequestException e) when (IsRejection(e))
                {
                    notes.Add(new(deks.Key, $"Its keys do not go back to the source. {e.Message}", IsConflict: true));
                }
            }
        }

        return notes;
    }

    private async Task<List<SchemaNote>> EraseAtSourceAsync(
        KeyState state, Func<string, bool> returns, CancellationToken cancellation)
    {
        var notes = new List<SchemaNote>();
        foreach (var kek in await source.ReadKeksAsync(_ => true, cancellation))
        {
            var deks = await source.ListDeksAsync(kek.Name!, name => returns(Dek.RemoveOwner(name)), cancellation);
            foreach (var dek in deks.Where(state.IsErased))
            {
                try
                {
                    await source.EraseDekAsync(dek, cancellation);
                }
                catch (HttpRequestException e) when (IsRejection(e))
                {
                    var text = $"Version {dek.Version} of the data key of {dek.Subject} was deleted permanently here. "
                        + $"Delete it at the source too. {e.Message}";
                    notes.Add(new(Dek.RemoveOwner(dek.Subject!), text, IsConflict: true));
                }
            }
        }

        return [.. notes.DistinctBy(note => note.Subject)];
    }

    private async Task<IEnumerable<SchemaNote>> AddAtSourceAsync(
        KeyState state, Kek kek, IGrouping<string, Dek> deks, CancellationToken cancellation)
    {
        var sourceKek = (await source.ReadKeksAsync(name => name == kek.Name, cancellation)).SingleOrDefault();
        if (sourceKek is null)
        {
            await source.AddKekAsync(kek, cancellation);
        }
        else if (!IsSameKek(kek, sourceKek))
        {
            return [DescribeKekConflict(deks.Key, kek)];
        }

        var subjects = deks.Select(dek => dek.Subject!).ToHashSet();
        var sourceDeks = await source.ListDeksAsync(kek.Name!, subjects.Contains, cancellation);
        var missing = deks.ExceptBy(sourceDeks.Select(dek => dek.Key), dek => dek.Key);
        foreach (var dek in missing.OrderBy(dek => dek.Version))
        {
            // A copy returns only if it is certain that the source has lost it. It stays here in any case.
            var isCopy = sourceKek is not null && dek.CopiedFrom == GetOrigin(sourceKek);
            if (!isCopy || await source.WasErasedAsync(dek, cancellation) == false)
            {
                await source.AddDekAsync(dek, cancellation);
            }
        }

        return DescribeProblems(state, kek, sourceDeks);
    }

    private async Task StoreKeysAsync(Kek kek, List<Dek> deks, CancellationToken cancellation)
    {
        var known = await log.ReadAsync(cancellation);
        foreach (var chunk in deks.Chunk(MaxKeysPerWrite).DefaultIfEmpty([]))
        {
            if (DecideCopies(known, kek, chunk).Any())
            {
                await WriteRecordsAsync(state => DecideCopies(state, kek, chunk), cancellation);
            }
        }
    }

    private IEnumerable<KeyRecord> DecideCopies(KeyState state, Kek kek, Dek[] deks)
    {
        var localKek = state.Keks.GetValueOrDefault(kek.Name!);
        if (localKek is not null && !IsSameKek(localKek, kek))
        {
            yield break;
        }

        // A KEK's deletion does not follow, because this cluster's own subjects may use it.
        var isUndeleted = localKek?.Deleted == true && kek.Deleted != true;
        if (localKek is null || isUndeleted)
        {
            yield return KeyState.ToRecord(kek with { Shared = false, Fork = null });
        }

        var origin = GetOrigin(kek);
        foreach (var dek in deks)
        {
            var local = state.FindDek(dek.Key);
            var deletedAtMs = local?.DeletedAtMs ?? NowMs;
            var copy = dek with { CopiedFrom = origin, DeletedAtMs = dek.Deleted == true ? deletedAtMs : null };
            var mayReplace = local is null || HasSameMaterial(local, dek);
            if (mayReplace && local != copy)
            {
                yield return KeyState.RecordOf(copy);
            }
        }
    }

    /// <returns>The copies that stay although the source no longer lists them.</returns>
    private async Task<List<Dek>> FollowErasuresAsync(
        Kek kek, List<Dek> sourceDeks, Func<string, bool> isFollowed, CancellationToken cancellation)
    {
        var known = await log.ReadAsync(cancellation);
        var origin = GetOrigin(kek);
        var listed = sourceDeks.ToDictionary(dek => dek.Key, dek => dek.EncryptedKeyMaterial);
        var unlisted = known.GetDeks(kek.Name!)
            .Where(dek => dek.CopiedFrom == origin && isFollowed(dek.Subject!))
            .Where(dek => listed.GetValueOrDefault(dek.Key) != dek.EncryptedKeyMaterial);
        var kept = new List<Dek>();
        foreach (var dek in unlisted)
        {
            // Where erasures are not recorded, the only evidence is the soft deletion that must precede one.
            var wasErased = await source.WasErasedAsync(dek, cancellation) ?? (dek.Deleted == true);
            if (!wasErased)
            {
                kept.Add(dek);
            }
            else if (listed.ContainsKey(dek.Key) || await source.IsGoneAsync(dek, cancellation))
            {
                await WriteRecordsAsync(state => DecideErasure(state, dek), cancellation);
            }
        }

        return kept;
    }

    private static IEnumerable<KeyRecord> DecideErasure(KeyState state, Dek dek)
    {
        if (state.FindDek(dek.Key) != dek)
        {
            yield break;
        }

        yield return new(dek.Key, null);
        var hasOwner = Dek.RemoveOwner(dek.Subject!) != dek.Subject;
        if (hasOwner && dek.MayBeCached(NowMs) && state.Keks.TryGetValue(dek.KekName!, out var kek))
        {
            // This record is the last, so that a writer which sees it cannot fetch the old key again.
            yield return KeyChanges.CountEarlyErasure(kek);
        }
    }

    private async Task WriteRecordsAsync(Func<KeyState, IEnumerable<KeyRecord>> decide, CancellationToken token) =>
        await log.WriteAsync(state => new WriteDecision<bool>(true, [.. decide(state)]), token);

    private string GetOrigin(Kek sourceKek) => $"{sourceName}/{sourceKek.Ts}/{sourceKek.Fork}";

    /// <returns>At most one note for each subject.</returns>
    private static IEnumerable<SchemaNote> DescribeProblems(KeyState state, Kek sourceKek, List<Dek> sourceDeks)
    {
        var isKekTaken = state.Keks.TryGetValue(sourceKek.Name!, out var localKek) && !IsSameKek(localKek, sourceKek);
        foreach (var deks in sourceDeks.GroupBy(dek => Dek.RemoveOwner(dek.Subject!)))
        {
            var taken = deks.FirstOrDefault(dek => state.FindDek(dek.Key) is { } local && !HasSameMaterial(local, dek));
            if (isKekTaken)
            {
                yield return DescribeKekConflict(deks.Key, sourceKek);
            }
            else if (taken is not null)
            {
                var text = $"Version {taken.Version} of the data key of {taken.Subject} differs from the source's. "
                    + "Delete one of them permanently if no record needs it.";
                yield return new SchemaNote(deks.Key, text, IsConflict: true);
            }
            else if (sourceKek.Shared == true)
            {
                yield return new SchemaNote(
                    deks.Key, $"The key {sourceKek.Name} is not shared here: applications need its key service.");
            }
        }
    }

    private static SchemaNote DescribeKeptCopy(Dek dek) => new(
        Dek.RemoveOwner(dek.Subject!),
        $"The source no longer lists version {dek.Version} of the data key of {dek.Subject}. If it was lost, "
            + "register this copy there. If it was deleted on purpose, delete it here too.");

    private static SchemaNote DescribeKekConflict(string subject, Kek kek) => new(
        subject, $"Its keys are not copied: {kek.Name} names another key here than at the source.", IsConflict: true);

    private static bool IsRejection(HttpRequestException error) =>
        error.StatusCode is >= HttpStatusCode.BadRequest and < HttpStatusCode.InternalServerError;

    private static bool IsSameKek(Kek left, Kek right) =>
        left.KmsType == right.KmsType && left.KmsKeyId == right.KmsKeyId;

    private static bool HasSameMaterial(Dek left, Dek right) => left.EncryptedKeyMaterial == right.EncryptedKeyMaterial;
}
