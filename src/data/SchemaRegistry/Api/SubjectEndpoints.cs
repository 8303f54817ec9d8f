using System.Globalization;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/subjects</c>.</summary>
internal sealed class SubjectEndpoints(RegistryLog log, SchemaReader reader, Registration registration, ResponseCache cache)
{
    public void Map(RegistryRoutes routes)
    {
        routes.Get("/subjects", ListAsync);
        routes.Post("/subjects/{subject}", FindAsync, cache.Handler);
        routes.Delete("/subjects/{subject}", DeleteAsync);
        routes.Get("/subjects/{subject}/metadata", FindByMetadataAsync);
        routes.Get("/subjects/{subject}/versions", ListVersionsAsync);
        routes.Post("/subjects/{subject}/versions", RegisterAsync, cache.Handler);
        routes.Get("/subjects/{subject}/versions/{version}", GetVersionAsync, cache.Handler);
        routes.Delete("/subjects/{subject}/versions/{version}", DeleteVersionAsync);
        routes.Get("/subjects/{subject}/versions/{version}/schema", GetTextAsync);
        routes.Get("/subjects/{subject}/versions/{version}/referencedby", ListReferrersAsync);
        routes.Post("/subjects/{subject}/versions/{version}/tags", ChangeTagsAsync);
    }

    private async Task ListAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var withDeleted = context.Flag("deleted");
        var onlyDeleted = context.Flag("deletedOnly");
        var matchesPrefix = SubjectFilter.Of(context);
        var subjects = state.Subjects
            .Where(subject => matchesPrefix(subject.Key) && context.MaySee(subject.Key))
            .Where(subject => MatchesDeletionFilter(subject.Value.Values))
            .Select(subject => subject.Key);
        await context.WriteJsonAsync(context.Page(subjects), RegistryJson.Relaxed.IReadOnlyListString);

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

    private async Task FindAsync(HttpContext context)
    {
        var request = context.WithSeenReferences(await context.ReadRequestAsync(RegistryJson.Relaxed.SchemaRequest));
        var state = await log.ReadAsync(context.RequestAborted);
        var found = context.FindInContexts(
            state, log.Options, subject => registration.Find(state, subject, request, context.Flag("normalize"), context.Flag("deleted")));
        await WriteAsync(context, state, found, reader.ReadAs(state, found, context.Query("format")).Schema, request);
    }

    /// <summary>The newest version whose metadata has all the properties that the query names.</summary>
    private async Task FindByMetadataAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.Subject(state, Operation.Describe);
        var withDeleted = context.Flag("deleted");
        List<(string Key, string Value)> properties = [.. context.Queries("key").Zip(context.Queries("value"))];
        var versions = state.VersionsOf(subject).Values.Where(version => withDeleted || !version.Deleted).Reverse().ToList();
        if (versions.Count == 0)
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        var found = versions.Find(HasAllProperties) ?? throw RegistryErrors.SchemaNotInSubject(subject);
        await WriteAsync(context, state, found, reader.ReadAs(state, found, context.Query("format")).Schema);

        bool HasAllProperties(SchemaVersion version) =>
            version.Metadata is not null
            && properties.TrueForAll(entry => DataContract.PropertyOf(version.Metadata, entry.Key) == entry.Value);
    }

    private async Task RegisterAsync(HttpContext context)
    {
        var request = context.WithSeenReferences(await context.ReadRequestAsync(RegistryJson.Relaxed.SchemaRequest));
        var normalize = context.Flag("normalize");
        var force = context.Flag("force");
        RegistryState? unchangedState = null;
        var version = await log.RegisterAsync(
            current =>
            {
                var decision = registration.Register(current, context.Subject(current, Operation.Write), request, normalize, force);
                unchangedState = decision.Records.Count == 0 ? current : null;
                return decision;
            },
            context.RequestAborted);
        var state = unchangedState ?? log.State;
        var formatted = reader.ReadAs(state, version, context.Query("format"));
        var response = SchemaResponse.Registered(formatted, context.TakesFullResponses());

        // Only a registration that wrote nothing is cached.
        CacheCondition? condition = null;
        if (unchangedState is not null)
        {
            condition = new CacheCondition(context.NamedSubject(state), Operation.Write, request);
        }

        await cache.WriteAsync(context, response, state, condition);
    }

    private async Task ChangeTagsAsync(HttpContext context)
    {
        var request = await context.ReadRequestAsync(RegistryJson.Relaxed.TagRequest);
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var version = await log.WriteAsync(
            state => registration.ChangeTags(state, context.Subject(state, Operation.Write), number, request), context.RequestAborted);
        await context.WriteJsonAsync(SchemaResponse.Registered(version, context.TakesFullResponses()), RegistryJson.Relaxed.SchemaResponse);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        var permanent = context.Flag("permanent");
        IReadOnlyList<int>? earlierAttempt = null;
        var deleted = await log.WriteAsync(
            state =>
            {
                var change = Deletion.DeleteSubject(state, context.Subject(state, Operation.Delete), permanent, earlierAttempt);
                earlierAttempt = change.Result;
                return change;
            },
            context.RequestAborted,
            needsWrittenState: true);
        ChangeLog.Deleted(log.Logger, context.Subject(log.State, Operation.Delete), string.Join(", ", deleted), permanent);
        await context.WriteJsonAsync(deleted, RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task ListVersionsAsync(HttpContext context)
    {
        var onlyDeleted = context.Flag("deletedOnly");
        var asNegative = context.Flag("deletedAsNegative");
        var withDeleted = onlyDeleted || context.Flag("deleted");
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.Subject(state, Operation.Describe);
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

        await context.WriteJsonAsync(context.Page(numbers), RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task GetVersionAsync(HttpContext context)
    {
        var (state, version) = await ReadVersionAsync(context);
        await WriteAsync(context, state, version, version.Schema);
    }

    private async Task GetTextAsync(HttpContext context)
    {
        var (_, version) = await ReadVersionAsync(context);
        await context.WriteTextAsync(version.Schema);
    }

    private async Task DeleteVersionAsync(HttpContext context)
    {
        var version = VersionNumber.Parse(context.PathValue("version")!);
        var permanent = context.Flag("permanent");
        var deleted = await log.WriteAsync(
            state => Deletion.DeleteVersion(state, context.Subject(state, Operation.Delete), version, permanent), context.RequestAborted);
        ChangeLog.Deleted(log.Logger, context.Subject(log.State, Operation.Delete), deleted.ToString(CultureInfo.InvariantCulture), permanent);
        await context.WriteJsonAsync(deleted, RegistryJson.Relaxed.Int32);
    }

    private async Task ListReferrersAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.Subject(state, Operation.Describe);
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var version = VersionNumber.Find(state, subject, number, withDeleted: true);
        var ids = state.ReferrersOf(version).Where(other => !other.Deleted || context.Flag("deleted")).Select(other => other.Id).Distinct().Order();
        await context.WriteJsonAsync(context.Page(ids), RegistryJson.Relaxed.IReadOnlyListInt32);
    }

    private async Task<(RegistryState State, SchemaVersion Version)> ReadVersionAsync(HttpContext context)
    {
        var number = VersionNumber.Parse(context.PathValue("version")!);
        var state = await log.ReadAsync(context.RequestAborted);
        var found = context.FindInContexts(state, log.Options, subject => VersionNumber.Find(state, subject, number, context.Flag("deleted")));
        return (state, reader.ReadAs(state, found, context.Query("format")));
    }

    /// <param name="text">The schema in the form that the client asks for.</param>
    private Task WriteAsync(HttpContext context, RegistryState state, SchemaVersion version, string text, SchemaRequest? request = null)
    {
        var response = SchemaResponse.OfVersion(version, context.TakesFullResponses()) with { Schema = text, SchemaTags = context.FindTags(version) };
        return cache.WriteAsync(context, response, state, new CacheCondition(context.NamedSubject(state), Operation.Describe, request));
    }
}
