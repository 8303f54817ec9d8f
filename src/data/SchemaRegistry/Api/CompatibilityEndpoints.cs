using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths below <c>/compatibility</c>: whether a schema could be registered, without registering it.</summary>
internal sealed class CompatibilityEndpoints(RegistryLog log, Compatibility compatibility)
{
    public void Map(RegistryRoutes routes)
    {
        routes.Post("/compatibility/subjects/{subject}/versions", CheckAgainstAllVersionsAsync);
        routes.Post("/compatibility/subjects/{subject}/versions/{version}", CheckAgainstVersionAsync);
    }

    private Task CheckAgainstAllVersionsAsync(HttpContext context) =>
        CheckCompatibilityAsync(context, (state, subject) => state.LiveVersionsOf(subject));

    private Task CheckAgainstVersionAsync(HttpContext context)
    {
        var version = VersionNumber.Parse(context.PathValue("version")!);
        if (version == VersionNumber.Latest)
        {
            return CheckCompatibilityAsync(context, (state, subject) => state.LiveVersionsOf(subject).TakeLast(1));
        }

        return CheckCompatibilityAsync(
            context, (state, subject) => [VersionNumber.Find(state, subject, version, withDeleted: false)]);
    }

    private async Task CheckCompatibilityAsync(
        HttpContext context, Func<RegistryState, string, IEnumerable<SchemaVersion>> selectVersions)
    {
        var request = context.AuthorizeReferences(await context.ReadRequestAsync(RegistryJson.Relaxed.SchemaRequest));
        var state = await log.ReadAsync(context.RequestAborted);
        var subject = context.GetAuthorizedSubject(state, Operation.Describe);
        var previous = selectVersions(state, subject);
        var isVerbose = context.GetQueryFlag("verbose");
        IReadOnlyList<string> problems;
        IReadOnlyList<string>? warnings = null;
        try
        {
            var schema = SchemaReader.Parse(
                state, subject, request.SchemaType, request.Schema ?? "", request.References);
            problems = compatibility.FindProblems(state, subject, schema, request.Metadata, previous);
            if (context.GetQueryFlag("warnings"))
            {
                warnings = [.. compatibility.FindWarnings(state, subject, schema, request.Metadata, previous)];
            }
        }
        catch (RejectedException e) when (isVerbose && e.ErrorCode == RegistryErrors.InvalidSchemaCode)
        {
            problems = [e.Message];
        }

        var messages = isVerbose ? problems : null;
        var response = new CompatibilityResponse(IsCompatible: problems.Count == 0, messages, warnings);
        await context.WriteJsonAsync(response, RegistryJson.Relaxed.CompatibilityResponse);
    }
}
