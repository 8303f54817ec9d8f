using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/schemas</c>.</summary>
internal sealed class SchemaEndpoints(
    RegistryLog log, SchemaReader reader, ResponseCache cache, AmbiguousLookups ambiguousLookups)
{
    public void Map(RegistryRoutes routes)
    {
        routes.Get("/schemas", ListSchemasAsync);
        routes.Get(
            "/schemas/types",
            context => context.WriteJsonAsync(SchemaTypes.All, RegistryJson.Relaxed.IReadOnlyListString));
        routes.Get("/schemas/ids/{id}", GetByIdAsync, cache.Handler);
        routes.Get("/schemas/ids/{id}/schema", GetSchemaTextAsync);
        routes.Get("/schemas/ids/{id}/subjects", ListSubjectsAsync);
        routes.Get("/schemas/ids/{id}/versions", ListVersionsAsync);
        routes.Get("/schemas/guids/{guid}", GetByGuidAsync);
        routes.Get("/schemas/guids/{guid}/ids", ListIdsAsync);
    }

    private async Task GetByIdAsync(HttpContext context)
    {
        var (state, version) = await ReadVersionByIdAsync(context);
        var id = ResolveContextId(context, state);
        // A client that may see only some of the id's subjects can get a different version than other clients.
        // Such a response must not be cached.
        var isSameForAllClients = ChooseVersion(context, state, id, state.ById[id]).Key == version.Key;
        var wantsFullResponse = context.TakesFullResponses();
        int? maxId = context.GetQueryFlag("fetchMaxId") ? state.HighestIds.GetValueOrDefault(id.Context) : null;
        var response = SchemaResponse.ForId(version, wantsFullResponse) with
        {
            SchemaTags = context.FindTags(version),
            MaxId = maxId,
        };
        if (wantsFullResponse && context.GetQueryValue("subject") is not null)
        {
            response = response with { Subject = version.Subject, Version = version.Version };
        }

        var isCacheable = isSameForAllClients && !context.CanIdContextChange(state, log.Options);
        var condition = isCacheable ? new CacheCondition(version.Subject, Operation: null) : null;
        await cache.WriteAsync(context, response, state, condition);
    }

    private async Task GetSchemaTextAsync(HttpContext context)
    {
        var (_, version) = await ReadVersionByIdAsync(context);
        await context.WriteTextAsync(version.Schema);
    }

    private async Task GetByGuidAsync(HttpContext context)
    {
        var guid = ParseGuid(context);
        var state = log.State.FindId(guid) is null
            ? await log.ReadStateWithGuidAsync(guid, context.RequestAborted)
            : log.State;
        if (state.FindId(guid) is not { } id)
        {
            throw RegistryErrors.SchemaNotFound(guid);
        }

        var version = context.FilterVisibleVersions(state.ById[id])[0];
        var formatted = reader.ReadAs(state, version, context.GetQueryValue("format"));
        var response = SchemaResponse.ForId(formatted, context.TakesFullResponses()) with { Guid = guid };
        await context.WriteJsonAsync(response, RegistryJson.Relaxed.SchemaResponse);
    }

    private async Task ListIdsAsync(HttpContext context)
    {
        var guid = ParseGuid(context);
        var state = await log.ReadAsync(context.RequestAborted);
        var ids = state.FindIds(guid);
        if (context.Caller() is not null)
        {
            ids = ids.Where(id => state.ById[id].Exists(version => context.MaySee(version.Subject)));
        }

        await context.WriteJsonAsync([.. ids], RegistryJson.Relaxed.IReadOnlyListContextId);
    }

    private async Task ListSubjectsAsync(HttpContext context)
    {
        var versions = await FindVersionsUsingIdAsync(context);
        var subjects = versions.Select(version => version.Subject).Distinct();
        await context.WriteJsonAsync(context.SelectPage(subjects), RegistryJson.Relaxed.IReadOnlyListString);
    }

    private async Task ListVersionsAsync(HttpContext context)
    {
        var versions = await FindVersionsUsingIdAsync(context);
        var keys = versions.Select(version => version.Key);
        await context.WriteJsonAsync(context.SelectPage(keys), RegistryJson.Relaxed.IReadOnlyListSubjectVersion);
    }

    private async Task ListSchemasAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var matchesPrefix = SubjectFilter.FromRequest(context);
        var withDeleted = context.GetQueryFlag("deleted");
        var latestOnly = context.GetQueryFlag("latestOnly");
        var wantsFullResponse = context.TakesFullResponses();
        var aliasCandidates = context.GetQueryFlag("aliases") ? state.Configs.Keys : [];
        var aliasesByTarget = aliasCandidates
            .Where(name => state.ResolveAlias(name) != name && matchesPrefix(name) && context.MaySee(name))
            .Order(StringComparer.Ordinal)
            .ToLookup(state.ResolveAlias);
        var versions = state.Subjects
            .Where(subject => matchesPrefix(subject.Key) || aliasesByTarget.Contains(subject.Key))
            .Where(subject => context.MaySee(subject.Key))
            .SelectMany(subject =>
            {
                var listed = subject.Value.Values.Where(version => withDeleted || !version.Deleted);
                return latestOnly ? listed.TakeLast(1) : listed;
            });
        if (context.GetQueryValue("ruleType") is { Length: > 0 } type)
        {
            versions = versions.Where(version => HasRule(version, type));
        }

        var responses = context.SelectPage(versions).Select(
            version => SchemaResponse.ForVersion(version, wantsFullResponse) with
            {
                Aliases = aliasesByTarget.Contains(version.Subject) ? [.. aliasesByTarget[version.Subject]] : null,
            });
        await context.WriteJsonAsync([.. responses], RegistryJson.Relaxed.IReadOnlyListSchemaResponse);
    }

    /// <summary>Whether the version has a rule of the given type, enabled or not.</summary>
    public static bool HasRule(SchemaVersion version, string type)
    {
        if (version.RuleSet is not { ValueKind: JsonValueKind.Object } ruleSet)
        {
            return false;
        }

        var rules = ruleSet.EnumerateObject()
            .Where(list => list.Value.ValueKind == JsonValueKind.Array)
            .SelectMany(list => list.Value.EnumerateArray())
            .Where(rule => rule.ValueKind == JsonValueKind.Object);
        return rules.Any(rule => rule.TryGetProperty("type", out var ruleType) && ruleType.ToString() == type);
    }

    private async Task<IEnumerable<SchemaVersion>> FindVersionsUsingIdAsync(HttpContext context)
    {
        // Catch up with the topic: unlike the schema of an id, the subjects that use it can change.
        var state = await log.ReadAsync(context.RequestAborted);
        var versions = state.ById.GetValueOrDefault(ResolveContextId(context, state))
            ?? throw RegistryErrors.SchemaNotFound(context.GetSchemaId());
        versions = context.FilterVisibleVersions(versions);
        return versions.Where(version => !version.Deleted || context.GetQueryFlag("deleted"))
            .OrderBy(version => version.Subject, StringComparer.Ordinal)
            .ThenBy(version => version.Version);
    }

    /// <summary>
    /// Serves known ids from memory, because the schema of an id never changes. For an unknown id it catches up with
    /// the topic: another registry may have assigned it, and clients treat "not found" as final. It does the same if
    /// the id's context is not certain.
    /// </summary>
    private async ValueTask<(RegistryState State, SchemaVersion Version)> ReadVersionByIdAsync(HttpContext context)
    {
        var state = log.State;
        var id = ResolveContextId(context, state);
        if (!state.ById.ContainsKey(id) || context.CanIdContextChange(state, log.Options))
        {
            state = await log.ReadStateWithSchemaAsync(id, context.RequestAborted);
            id = ResolveContextId(context, state);
        }

        var versions = state.ById.GetValueOrDefault(id) ?? throw RegistryErrors.SchemaNotFound(id.Id);
        var version = ChooseVersion(context, state, id, context.FilterVisibleVersions(versions));
        if (log.Options.SearchesContexts && !context.NamesContextOrSubject())
        {
            ambiguousLookups.CheckLookup(state, version);
        }

        return (state, reader.ReadAs(state, version, context.GetQueryValue("format")));
    }

    /// <summary>The version under the subject in the query, or else the first.</summary>
    private static SchemaVersion ChooseVersion(
        HttpContext context, RegistryState state, ContextId id, ImmutableList<SchemaVersion> versions)
    {
        if (context.GetQueryValue("subject") is not { } name)
        {
            return versions[0];
        }

        var subject = state.ResolveAlias(SubjectName.Qualify(context.PathValue("context"), name));
        var match = versions.Find(
            version => version.Subject == subject || version.Subject == $":{id.Context}:{subject}");
        return match ?? versions[0];
    }

    private ContextId ResolveContextId(HttpContext context, RegistryState state) =>
        new(context.ResolveIdContext(state, log.Options), context.GetSchemaId());

    private static Guid ParseGuid(HttpContext context)
    {
        if (!Guid.TryParse(context.PathValue("guid"), out var guid))
        {
            throw RegistryErrors.SchemaNotFound(context.PathValue("guid")!);
        }

        return guid;
    }
}
