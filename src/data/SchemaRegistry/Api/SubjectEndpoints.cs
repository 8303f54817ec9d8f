using System.Globalization;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;
using Milena.Schemas;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/subjects</c>.</summary>
internal sealed class SubjectEndpoints(
    RegistryLog log, SchemaReader reader, Registration registration, ResponseCache cache)
{
    public void Map(RegistryRoutes routes)
    {
        routes.Get("/subjects", ListSubjectsAsync);
        routes.Post("/subjects/{subject}", LookUpSchemaAsync, cache.Handler);
        routes.Delete("/subjects/{subject}", DeleteSubjectAsync);
        routes.Get("/subjects/{subject}/metadata", FindByMetadataAsync);
        routes.Get("/subjects/{subject}/versions", ListVersionsAsync);
        routes.Post("/subjects/{subject}/versions", RegisterSchemaAsync, cache.Handler);
        routes.Get("/subjects/{subject}/versions/{version}", GetVersionAsync, cache.Handler);
        routes.Delete("/subjects/{subject}/versions/{version}", DeleteVersionAsync);
        routes.Get("/subjects/{subject}/versions/{version}/schema", GetSchemaTextAsync);
        routes.Get("/subjects/{subject}/versions/{version}/referencedby", ListReferrersAsync);
        routes.Post("/subjects/{subject}/versions/{version}/tags", ChangeTagsAsync);
    }

    private async Task ListSubjectsAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var withDeleted = context.GetQueryFlag("deleted");
        var onlyDeleted = context.GetQueryFlag("deletedOnly");
        var matchesPrefix = SubjectFilter.FromRequest(context);
        var subjects = state.Subjects
            .Where(subject => matchesPrefix(subject.Key) && context.MaySee(subject.Key))
            .Where(subject => MatchesDeletionFilter(subject.Value.Values))
            .Select(subject => subject.Key);
        await context.WriteJsonAsync(context.SelectPage(subjects), RegistryJson.Relaxed.IReadOnlyListString);

        bool MatchesDeletionFilter(IEnumerable<SchemaVersion> versions)
        {
            var isDeleted = versions.All(version => version.Deleted);
            if (onlyDeleted)
            {
                return isDeleted;
            }

            return withDeleted || !isDeleted;
        }
    }

    private async Task LookUpSchemaAsync(HttpContext context)
    {
        var request = context.AuthorizeReferences(await context.ReadRequestAsync(RegistryJson.Relaxed.SchemaRequest));
        var state = await log.ReadAsync(context.RequestAborted);
        var found = context.FindInContexts(
            state,
            log.Options,
            subject => registration.GetVersionBySchema(
                state, subject, request, context.GetQueryFlag("normalize"), context.GetQueryFlag("deleted")));
        await WriteVersionAsync(
            context, state, found, reader.ReadAs(state, found, context.GetQueryValue("format")).Schema, request);
    }

    /// <summary>The newest version whose metadata has all the properties that the query names.</summary>
    private async Task FindByMetadataAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.GetAuthorizedSubject(state, Operation.Describe);
        var withDeleted = context.GetQueryFlag("deleted");
        List<(string Key, string Value)> properties =
            [.. context.GetQueryValues("key").Zip(context.GetQueryValues("value"))];
        var versions = state.VersionsOf(subject).Values.Where(version => withDeleted || !version.Deleted)
            .Reverse()
            .ToList();
        if (versions.Count == 0)
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        var found = versions.Find(HasAllProperties) ?? throw RegistryErrors.SchemaNotInSubject(subject);
        await WriteVersionAsync(
            context, state, found, reader.ReadAs(state, found, context.GetQueryValue("format")).Schema);

        bool HasAllProperties(SchemaVersion version) =>
            version.Metadata is not null
            && properties.TrueForAll(entry => DataContract.FindProperty(version.Metadata, entry.Key) == entry.Value);
    }

    private async Task RegisterSchemaAsync(HttpContext context)
    {
        var request = context.AuthorizeReferences(await context.ReadRequestAsync(RegistryJson.Relaxed.SchemaRequest));
        var normalize = context.GetQueryFlag("normalize");
        var force = context.GetQueryFlag("force");
        RegistryState? unchangedState = null;
        var version = await log.RegisterAsync(
            current =>
            {
                var decision = registration.Register(
                    current, context.GetAuthorizedSubject(current, Operation.Write), request, normalize, force);
                unchangedState = decision.Records.Count == 0 ? current : null;
                return decision;
            },
            context.RequestAborted);
        var state = unchangedState ?? log.State;
        if (unchangedState is null)
        {
            WarnOfChangedUnits(state, version);
        }

        var formatted = reader.ReadAs(state, version, context.GetQueryValue("format"));
        var response = SchemaResponse.ForRegistration(formatted, context.TakesFullResponses());

        // Only a registration that wrote nothing is cached.
        CacheCondition? condition = null;
        if (unchangedState is not null)
        {
            condition = new CacheCondition(context.GetPathSubject(state), Operation.Write, request);
        }

        await cache.WriteAsync(context, response, state, condition);
    }

    private async Task ChangeTagsAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.TagRequest);
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var version = await log.WriteAsync(
            state =>
                registration.ChangeTags(state, context.GetAuthorizedSubject(state, Operation.Write), number, request),
            context.RequestAborted);
        await context.WriteJsonAsync(
            SchemaResponse.ForRegistration(version, context.TakesFullResponses()), RegistryJson.Relaxed.SchemaResponse);
    }

    private async Task DeleteSubjectAsync(HttpContext context)
    {
        var permanent = context.GetQueryFlag("permanent");
        IReadOnlyList<int>? versionsOfEarlierAttempt = null;
        var deleted = await log.WriteAsync(
            state =>
            {
                var change = Deletion.DeleteSubject(
                    state, context.GetAuthorizedSubject(state, Operation.Delete), permanent, versionsOfEarlierAttempt);
                versionsOfEarlierAttempt = change.Result;
                return change;
            },
            context.RequestAborted,
            needsWrittenState: true);
        ChangeLog.Deleted(
            log.Logger,
            context.GetAuthorizedSubject(log.State, Operation.Delete),
            string.Join(", ", deleted),
            permanent);
        await context.WriteJsonAsync(deleted, RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task ListVersionsAsync(HttpContext context)
    {
        var onlyDeleted = context.GetQueryFlag("deletedOnly");
        var asNegative = context.GetQueryFlag("deletedAsNegative");
        var withDeleted = onlyDeleted || context.GetQueryFlag("deleted");
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.GetAuthorizedSubject(state, Operation.Describe);
        var versions = state.VersionsOf(subject).Values;
        if (!versions.Any(version => withDeleted || !version.Deleted))
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        IEnumerable<int> numbers;
        if (asNegative)
        {
            numbers = versions.Select(version => version.Deleted ? -version.Version : version.Version);
        }
        else
        {
            numbers = versions
                .Where(version => version.Deleted ? withDeleted : !onlyDeleted)
                .Select(version => version.Version);
        }

        await context.WriteJsonAsync(context.SelectPage(numbers), RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task GetVersionAsync(HttpContext context)
    {
        var (state, version) = await ReadVersionAsync(context);
        await WriteVersionAsync(context, state, version, version.Schema);
    }

    private async Task GetSchemaTextAsync(HttpContext context)
    {
        var (_, version) = await ReadVersionAsync(context);
        await context.WriteTextAsync(version.Schema);
    }

    private async Task DeleteVersionAsync(HttpContext context)
    {
        var version = VersionNumber.Parse(context.PathValue("version")!);
        var permanent = context.GetQueryFlag("permanent");
        var deleted = await log.WriteAsync(
            state => Deletion.DeleteVersion(
                state, context.GetAuthorizedSubject(state, Operation.Delete), version, permanent),
            context.RequestAborted);
        ChangeLog.Deleted(
            log.Logger,
            context.GetAuthorizedSubject(log.State, Operation.Delete),
            deleted.ToString(CultureInfo.InvariantCulture),
            permanent);
        await context.WriteJsonAsync(deleted, RegistryJson.Relaxed.Int32);
    }

    private async Task ListReferrersAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.GetAuthorizedSubject(state, Operation.Describe);
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var version = VersionNumber.Find(state, subject, number, withDeleted: true);
        var ids = state.ReferrersOf(version)
            .Where(other => !other.Deleted || context.GetQueryFlag("deleted"))
            .Select(other => other.Id)
            .Distinct()
            .Order();
        await context.WriteJsonAsync(context.SelectPage(ids), RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task<(RegistryState State, SchemaVersion Version)> ReadVersionAsync(HttpContext context)
    {
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var state = await log.ReadAsync(context.RequestAborted);
        var found = context.FindInContexts(
            state, log.Options, subject => VersionNumber.Find(state, subject, number, context.GetQueryFlag("deleted")));
        return (state, reader.ReadAs(state, found, context.GetQueryValue("format")));
    }

    /// <param name="text">The schema in the form that the client asks for.</param>
    private Task WriteVersionAsync(
        HttpContext context, RegistryState state, SchemaVersion version, string text, SchemaRequest? request = null)
    {
        var response = SchemaResponse.ForVersion(version, context.TakesFullResponses()) with
        {
            Schema = text,
            SchemaTags = context.FindTags(version),
        };
        return cache.WriteAsync(
            context, response, state, new CacheCondition(context.GetPathSubject(state), Operation.Describe, request));
    }

    private void WarnOfChangedUnits(RegistryState state, SchemaVersion added)
    {
        var previous = state.LiveVersionsOf(added.Subject).LastOrDefault(version => version.Version < added.Version);
        if (previous is not { Type: SchemaTypes.Avro })
        {
            return;
        }

        if (AvroUnitChanges.Describe(reader.TryRead(state, previous), reader.TryRead(state, added)) is { } changes)
        {
            ChangeLog.UnitsChanged(log.Logger, added.Version, added.Subject, changes);
        }
    }
}
