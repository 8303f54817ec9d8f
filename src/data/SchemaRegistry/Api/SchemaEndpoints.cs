using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/schemas</c>.</summary>
internal sealed class SchemaEndpoints(RegistryLog log, SchemaReader reader, ResponseCache cache)
{
    public void Map(RegistryRoutes routes)
    {
        routes.Get("/schemas", ListAsync);
        routes.Get("/schemas/types", context => context.WriteJsonAsync(SchemaTypes.All, RegistryJson.Relaxed.IReadOnlyListString));
        routes.Get("/schemas/ids/{id}", GetAsync, cache.Handler);
        routes.Get("/schemas/ids/{id}/schema", async context => await context.WriteTextAsync((await ReadAsync(context)).Version.Schema));
        routes.Get("/schemas/ids/{id}/subjects", ListSubjectsAsync);
        routes.Get("/schemas/ids/{id}/versions", ListVersionsAsync);
        routes.Get("/schemas/guids/{guid}", GetByGuidAsync);
        routes.Get("/schemas/guids/{guid}/ids", ListIdsAsync);
    }

    private async Task GetAsync(HttpContext context)
    {
        var (state, version) = await ReadAsync(context);
        var id = IdOf(context, state);
        // A client that sees only some of the id's subjects may get another version than the others.
        var isForAll = Choose(context, state, id, state.ById[id]).Key == version.Key;
        var isFull = context.TakesFullResponses();
        var isOfSubject = isFull && context.Query("subject") is not null;
        await cache.WriteAsync(
            context,
            SchemaResponse.OfId(version, isFull) with
            {
                Subject = isOfSubject ? version.Subject : null,
                Version = isOfSubject ? version.Version : null,
                SchemaTags = context.FindTags(version),
                MaxId = context.Flag("fetchMaxId") ? state.HighestIds.GetValueOrDefault(id.Context) : null,
            },
            state,
            isForAll && !context.IsIdContextOpen(state, log.Options) ? new CacheCondition(version.Subject, Operation: null) : null);
    }

    private async Task GetByGuidAsync(HttpContext context)
    {
        var guid = GuidOf(context);
        var state = log.State.IdOf(guid) is null ? await log.ReadWithAsync(guid, context.RequestAborted) : log.State;
        if (state.IdOf(guid) is not { } id)
        {
            throw RegistryErrors.SchemaNotFound(guid);
        }

        var version = context.Seen(state.ById[id])[0];
        await context.WriteJsonAsync(
            SchemaResponse.OfId(reader.ReadAs(state, version, context.Query("format")), context.TakesFullResponses()) with { Guid = guid },
            RegistryJson.Relaxed.SchemaResponse);
    }

    private async Task ListIdsAsync(HttpContext context)
    {
        var guid = GuidOf(context);
        var state = await log.ReadAsync(context.RequestAborted);
        await context.WriteJsonAsync(
            [.. state.IdsOf(guid).Where(id => context.Caller() is null || state.ById[id].Exists(version => context.MaySee(version.Subject)))],
            RegistryJson.Relaxed.IReadOnlyListContextId);
    }

    private async Task ListSubjectsAsync(HttpContext context) =>
        await context.WriteJsonAsync(
            context.Page((await UsesAsync(context)).Select(version => version.Subject).Distinct()), RegistryJson.Relaxed.IReadOnlyListString);

    private async Task ListVersionsAsync(HttpContext context) =>
        await context.WriteJsonAsync(
            context.Page((await UsesAsync(context)).Select(version => version.Key)), RegistryJson.Relaxed.IReadOnlyListSubjectVersion);

    private async Task ListAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var matches = SubjectFilter.Of(context);
        var withDeleted = context.Flag("deleted");
        var latestOnly = context.Flag("latestOnly");
        var isFull = context.TakesFullResponses();
        var aliases = (context.Flag("aliases") ? state.Configs.Keys : [])
            .Where(name => state.Resolve(name) != name && matches(name) && context.MaySee(name))
            .Order(StringComparer.Ordinal).ToLookup(state.Resolve);
        var versions = state.Subjects.Where(subject => (matches(subject.Key) || aliases.Contains(subject.Key)) && context.MaySee(subject.Key))
            .SelectMany(subject =>
            {
                var listed = subject.Value.Values.Where(version => withDeleted || !version.Deleted);
                return latestOnly ? listed.TakeLast(1) : listed;
            });
        if (context.Query("ruleType") is { Length: > 0 } type)
        {
            versions = versions.Where(version => HasRule(version, type));
        }

        await context.WriteJsonAsync(
            [.. context.Page(versions).Select(version => SchemaResponse.OfVersion(version, isFull) with
            {
                Aliases = aliases.Contains(version.Subject) ? [.. aliases[version.Subject]] : null,
            })],
            RegistryJson.Relaxed.IReadOnlyListSchemaResponse);
    }

    /// <summary>Disabled rules count too.</summary>
    public static bool HasRule(SchemaVersion version, string type) =>
        version.RuleSet is { ValueKind: JsonValueKind.Object } set
        && set.EnumerateObject().Where(list => list.Value.ValueKind == JsonValueKind.Array).SelectMany(list => list.Value.EnumerateArray())
            .Any(rule => rule.ValueKind == JsonValueKind.Object && rule.TryGetProperty("type", out var own) && own.ToString() == type);

    private async Task<IEnumerable<SchemaVersion>> UsesAsync(HttpContext context)
    {
        // Catch up with the topic: unlike the schema of an id, the subjects that use it can change.
        var state = await log.ReadAsync(context.RequestAborted);
        var versions = state.ById.GetValueOrDefault(IdOf(context, state)) ?? throw RegistryErrors.SchemaNotFound(context.Id());
        versions = context.Seen(versions);
        return versions.Where(version => !version.Deleted || context.Flag("deleted"))
            .OrderBy(version => version.Subject, StringComparer.Ordinal)
            .ThenBy(version => version.Version);
    }

    /// <summary>
    /// Serves known ids from memory, because the schema of an id never changes. For an unknown id it catches up with the topic: another registry may
    /// have assigned it, and clients treat "not found" as final. It does the same if the id's context is not certain.
    /// </summary>
    private async ValueTask<(RegistryState State, SchemaVersion Version)> ReadAsync(HttpContext context)
    {
        var state = log.State;
        var id = IdOf(context, state);
        if (!state.ById.ContainsKey(id) || context.IsIdContextOpen(state, log.Options))
        {
            state = await log.ReadWithAsync(id, context.RequestAborted);
            id = IdOf(context, state);
        }

        var versions = context.Seen(state.ById.GetValueOrDefault(id) ?? throw RegistryErrors.SchemaNotFound(id.Id));
        return (state, reader.ReadAs(state, Choose(context, state, id, versions), context.Query("format")));
    }

    /// <summary>The version under the subject in the query, or else the first.</summary>
    private static SchemaVersion Choose(HttpContext context, RegistryState state, ContextId id, ImmutableList<SchemaVersion> versions)
    {
        var subject = context.Query("subject") is { } name ? state.Resolve(SubjectName.Qualify(context.PathValue("context"), name)) : null;
        var named = subject is null ? null : versions.Find(version => version.Subject == subject || version.Subject == $":{id.Context}:{subject}");
        return named ?? versions[0];
    }

    private ContextId IdOf(HttpContext context, RegistryState state) => new(context.IdContext(state, log.Options), context.Id());

    private static Guid GuidOf(HttpContext context)
    {
        if (!Guid.TryParse(context.PathValue("guid"), out var guid))
        {
            throw RegistryErrors.SchemaNotFound(context.PathValue("guid")!);
        }

        return guid;
    }
}
