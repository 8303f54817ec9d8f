using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Milena.Http;
using Milena.SchemaRegistry.Keys;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/dek-registry</c>. The registry sees data keys only in encrypted form.</summary>
/// <remarks>A DEK is a data encryption key. A KEK is the key encryption key that wraps it.</remarks>
internal sealed class KeyEndpoints(KeyLog log, RegistryOptions options, ILogger logger)
{
    private const string KeksRoute = "/dek-registry/v1/keks";
    private const string KekRoute = KeksRoute + "/{name}";
    private const string DeksRoute = KekRoute + "/deks/{subject}";

    /// <summary>Twice the time for which serializers use <see cref="Kek.EarlyErasures"/> without asking.</summary>
    private static readonly TimeSpan EarlyErasureDelay = TimeSpan.FromSeconds(1);

    private static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    public void Map(RegistryRoutes routes)
    {
        routes.Get(KeksRoute, ListKeksAsync);
        routes.Post(
            KeksRoute,
            context => WriteKekAsync(context, (state, request) => KeyChanges.CreateKek(state, request, NowMs)));
        routes.Get(KekRoute, GetKekAsync);
        routes.Put(
            KekRoute,
            context =>
                WriteKekAsync(context, (state, request) => KeyChanges.UpdateKek(state, GetKekName(context), request)));
        routes.Delete(KekRoute, context => ChangeKekAsync(context, GetDeleteAction(context)));
        routes.Post(KekRoute + "/undelete", context => ChangeKekAsync(context, KeyAction.Undelete));
        routes.Get(KekRoute + "/deks", ListSubjectsAsync);
        routes.Post(KekRoute + "/deks", CreateDekAsync);
        routes.Post(DeksRoute, CreateDekAsync);
        routes.Get(DeksRoute + "/versions", ListVersionsAsync);
        routes.Get(DeksRoute + "/erasures", ListErasuresAsync);
        foreach (var path in new[] { DeksRoute, DeksRoute + "/versions/{version}" })
        {
            routes.Get(path, GetDekAsync);
            routes.Delete(path, context => ChangeDeksAsync(context, GetDeleteAction(context)));
            routes.Post(path + "/undelete", context => ChangeDeksAsync(context, KeyAction.Undelete));
        }
    }

    private static string GetKekName(HttpContext context) => context.PathValue("name")!;

    private static KeyAction GetDeleteAction(HttpContext context) =>
        context.GetQueryFlag("permanent") ? KeyAction.DeleteForGood : KeyAction.Delete;

    /// <summary>
    /// Returns the subject whose ACLs apply. Per-owner keys are stored as <c>subject@owner</c>, so this removes the
    /// owner.
    /// </summary>
    private static string GetAclSubject(string subject) => Dek.RemoveOwner(SubjectName.WithoutContext(subject));

    private static DekPath AuthorizeDekPath(HttpContext context, Operation operation)
    {
        var subject = SubjectName.Qualify(context.PathValue("context"), context.PathValue("subject")!);
        context.Require(operation, GetAclSubject(subject));
        var algorithm = KeyChanges.ParseAlgorithm(context.GetQueryValue("algorithm"));
        int? version = context.PathValue("version") is { } text ? VersionNumber.Parse(text) : null;
        return new DekPath(GetKekName(context), subject, algorithm, version);
    }

    private async Task ListKeksAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var prefixes = context.GetQueryValues("subjectPrefix");
        var includeDeleted = context.GetQueryFlag("deleted");
        var names = state.Keks.Where(kek => includeDeleted || kek.Value.Deleted != true).Select(kek => kek.Key);
        if (prefixes.Count > 0)
        {
            names = names.Where(name => GetVisibleSubjects(context, state, name).Any(HasRequestedPrefix));
        }

        await context.WriteJsonAsync(context.SelectPage(names), RegistryJson.Relaxed.IReadOnlyListString);

        bool HasRequestedPrefix(string subject) =>
            prefixes.Any(prefix => subject.StartsWith(prefix, StringComparison.Ordinal));
    }

    private async Task GetKekAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        if (!state.Keks.ContainsKey(GetKekName(context)))
        {
            state = await FetchFromSourcesAsync(context, subject: null) ?? state;
        }

        var kek = KeyChanges.FindKek(state, GetKekName(context), context.GetQueryFlag("deleted"));

        // A zero tells writers that this registry counts, so that they keep asking.
        var earlyErasures = kek.EarlyErasures ?? 0;
        kek = kek with { EarlyErasures = context.GetQueryFlag("erasures") ? earlyErasures : null };
        if (context.GetQueryFlag("expand"))
        {
            kek = kek with { Fork = await log.FindNewestForkAsync(context.RequestAborted) };
        }

        await context.WriteJsonAsync(kek, RegistryJson.Relaxed.Kek);
    }

    private async Task WriteKekAsync(HttpContext context, Func<KeyState, Kek, WriteDecision<Kek>> decide)
    {
        context.Require(Operation.Alter, subject: null);
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.Kek);
        if (!context.GetQueryFlag("force"))
        {
            // A data key needs its KEK, so this guards those too.
            await log.RequireNotLostAsync(context.RequestAborted);
        }

        var kek = await log.WriteAsync(state => decide(state, request), context.RequestAborted);
        await context.WriteJsonAsync(kek with { EarlyErasures = null }, RegistryJson.Relaxed.Kek);
    }

    private async Task ChangeKekAsync(HttpContext context, KeyAction action)
    {
        context.Require(Operation.Alter, subject: null);
        var name = GetKekName(context);
        await log.WriteAsync(state => KeyChanges.ChangeKek(state, name, action), context.RequestAborted);
        ChangeLog.KekChanged(logger, name, action);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static IEnumerable<string> GetVisibleSubjects(HttpContext context, KeyState state, string kek) =>
        GetVisibleDeks(context, state, kek).Select(dek => dek.Subject!).Distinct();

    private static IEnumerable<Dek> GetVisibleDeks(HttpContext context, KeyState state, string kek)
    {
        var withDeleted = context.GetQueryFlag("deleted");
        return state.GetDeks(kek)
            .Where(dek => withDeleted || dek.Deleted != true)
            .GroupBy(dek => GetAclSubject(dek.Subject!))
            .Where(deks => context.MaySee(deks.Key))
            .SelectMany(deks => deks);
    }

    private async Task ListSubjectsAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        // This rejects an unknown KEK.
        KeyChanges.FindKek(state, GetKekName(context), context.GetQueryFlag("deleted"));
        if (context.GetQueryFlag("expand"))
        {
            var deks = GetVisibleDeks(context, state, GetKekName(context))
                .OrderBy(dek => dek.Subject, StringComparer.Ordinal)
                .ThenBy(dek => dek.Algorithm, StringComparer.Ordinal)
                .ThenBy(dek => dek.Version)
                .Select(dek => dek.ToApiForm());
            await context.WriteJsonAsync(context.SelectPage(deks), RegistryJson.Relaxed.IReadOnlyListDek);
            return;
        }

        await context.WriteJsonAsync(
            context.SelectPage(GetVisibleSubjects(context, state, GetKekName(context)).Order(StringComparer.Ordinal)),
            RegistryJson.Relaxed.IReadOnlyListString);
    }

    private async Task CreateDekAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.Dek);
        var subjectName = context.PathValue("subject") ?? request.Subject;
        if (subjectName is null)
        {
            throw KeyChanges.Invalid("subject");
        }

        var subject = SubjectName.Qualify(context.PathValue("context"), subjectName);
        context.Require(Operation.Write, GetAclSubject(subject));
        if (context.GetQueryFlag("rewrap"))
        {
            throw RegistryErrors.Unsupported("'rewrap'");
        }

        request = request with { KekName = GetKekName(context), Subject = subject };
        var dek = await log.WriteAsync(
            state =>
            {
                var decision = KeyChanges.CreateDek(state, request, NowMs);
                if (state.SerializeValue(decision.Result.Key) is not null)
                {
                    // The request deletes or restores a key that exists.
                    context.Require(Operation.Delete, GetAclSubject(subject));
                }

                return decision;
            },
            context.RequestAborted);
        await context.WriteJsonAsync(dek, RegistryJson.Relaxed.Dek);
    }

    private async Task ListVersionsAsync(HttpContext context)
    {
        var path = AuthorizeDekPath(context, Operation.Describe);
        var deks = KeyChanges.FindDeks(
            await log.ReadAsync(context.RequestAborted), path, context.GetQueryFlag("deleted"));
        await context.WriteJsonAsync(
            context.SelectPage(deks.Select(dek => dek.Version!.Value)), RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    /// <summary>Responds with those of the given hashes whose keys a user has deleted permanently.</summary>
    private async Task ListErasuresAsync(HttpContext context)
    {
        AuthorizeDekPath(context, Operation.Describe);
        var state = await log.ReadAsync(context.RequestAborted);
        var hashes = context.GetQueryValues("hash")
            .Where(hash => state.Erasures.Contains(new RecordKey(RecordKey.Erasure, hash)));
        await context.WriteJsonAsync(context.SelectPage(hashes), RegistryJson.Relaxed.IReadOnlyListString);
    }

    private async Task GetDekAsync(HttpContext context)
    {
        // The default is version 1, because encrypted data that names no key version was encrypted with that one.
        var path = AuthorizeDekPath(context, Operation.Describe);
        path = path with { Version = path.Version ?? 1 };
        var state = await log.ReadAsync(context.RequestAborted);
        if (!state.Keks.ContainsKey(path.Kek) || KeyChanges.FindDeks(state, path, withDeleted: true) is [])
        {
            state = await FetchFromSourcesAsync(context, path.Subject) ?? state;
        }

        var deks = KeyChanges.FindDeks(state, path, context.GetQueryFlag("deleted"));
        if (deks is not [var dek])
        {
            throw KeyChanges.NotFound(path.Subject);
        }

        await context.WriteJsonAsync(dek.ToApiForm(), RegistryJson.Relaxed.Dek);
    }

    /// <summary>A mirrored record may arrive before its key, and readers take "not found" for a deletion.</summary>
    /// <param name="subject">Null for the KEK alone.</param>
    /// <returns>The new state; null if no mirror copies the key.</returns>
    private async Task<KeyState?> FetchFromSourcesAsync(HttpContext context, string? subject)
    {
        var mirrors = options.Mirrors()
            .Where(mirror => mirror.CopiesKeys && mirror.FollowsKeys(Dek.RemoveOwner(subject ?? "")))
            .ToList();
        if (mirrors.Count == 0)
        {
            return null;
        }

        var failure = await MirroredReads.FetchFromSourcesAsync(
            mirrors,
            (mirror, timeout) => mirror.Keys.FetchAsync(GetKekName(context), subject, timeout),
            context.RequestAborted);

        // Only readers ask for deleted keys too. Writers of this cluster's own topics must work without the source.
        if (failure is not null && context.GetQueryFlag("deleted"))
        {
            throw RegistryErrors.KeySourceUnavailable(failure);
        }

        return await log.ReadAsync(context.RequestAborted);
    }

    private async Task ChangeDeksAsync(HttpContext context, KeyAction action)
    {
        var path = AuthorizeDekPath(context, Operation.Delete);
        var erasesOwner = action == KeyAction.DeleteForGood && Dek.RemoveOwner(path.Subject) != path.Subject;
        var isForced = context.GetQueryFlag("force");

        // WriteAsync may run the callback more than once. The flag tells later runs that they are retries.
        var isRepeated = false;
        var mayBeCached = false;
        await log.WriteAsync(
            state =>
            {
                var decision = KeyChanges.ChangeDeks(state, path, action, isRepeated, NowMs);
                var deks = KeyChanges.FindDeks(state, path, withDeleted: true);
                if (action == KeyAction.DeleteForGood && !isForced)
                {
                    KeyChanges.RequireUncached(deks, NowMs);
                }

                mayBeCached |= deks.Any(dek => dek.MayBeCached(NowMs));
                isRepeated = true;
                var erasures = action == KeyAction.DeleteForGood ? deks.Select(KeyState.ToErasureRecord) : [];
                var records = erasures.Concat(decision.Records);
                if (erasesOwner && mayBeCached)
                {
                    // This record is the last, so that a writer which sees it cannot fetch the old key again.
                    records = records.Append(KeyChanges.CountEarlyErasure(state.Keks[path.Kek]));
                }

                return decision with { Records = [.. records] };
            },
            context.RequestAborted,
            needsWrittenState: true);
        ChangeLog.DekChanged(logger, path.Subject, path.Kek, action);
        if (erasesOwner && mayBeCached)
        {
            // The owner may return as soon as the caller has the response.
            await Task.Delay(EarlyErasureDelay, context.RequestAborted);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }
}
