using System.Text;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Paths that describe the registry itself.</summary>
internal sealed class ServerEndpoints(RegistryLog log)
{
    public void Map(RegistryRoutes routes)
    {
        // Clients and health probes use this route to check that the registry is up.
        routes.Get("/", context => context.WriteTextAsync("{}"));
        routes.Post("/", context => context.WriteTextAsync("{}"));
        routes.Get("/contexts", ListContextsAsync);
        routes.Delete("/contexts/{name}", DeleteContextAsync);
        // This registry stores no associations between topics and subjects. Serializers query them first, and fall back
        // to the topic's name when the list is empty.
        routes.Get("/associations/subjects/{subject}", WriteNoAssociationsAsync);
        routes.Get("/associations/resources/{resource}", WriteNoAssociationsAsync);
        routes.Get("/associations/resources/{namespace}/{resource}", WriteNoAssociationsAsync);
        routes.Get("/v1/metadata/id", GetClusterIdsAsync);
        routes.Get(
            "/v1/metadata/deployment",
            context => context.WriteJsonAsync(new DeploymentResponse([]), RegistryJson.Relaxed.DeploymentResponse));
        routes.Get("/v1/metadata/version", GetServerVersionAsync);
    }

    private static Task GetServerVersionAsync(HttpContext context)
    {
        var version = typeof(ServerEndpoints).Assembly.GetName().Version!.ToString(3);
        var response = new MetadataVersionResponse(version, CommitId: "");
        return context.WriteJsonAsync(response, RegistryJson.Relaxed.MetadataVersionResponse);
    }

    private async Task ListContextsAsync(HttpContext context)
    {
        var state = await log.ReadAsync(context.RequestAborted);
        var prefix = context.GetQueryValue("contextPrefix") ?? "";
        var contexts = state.Subjects.Keys.Where(context.MaySee)
            .Select(SubjectName.ContextOf)
            .Append(SubjectName.DefaultContext)
            .Distinct()
            .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
        await context.WriteJsonAsync(context.SelectPage(contexts), RegistryJson.Relaxed.IReadOnlyListString);
    }

    /// <summary>
    /// Only checks that the context is empty, because a context exists only through its subjects. Its ids are not
    /// reused.
    /// </summary>
    private async Task DeleteContextAsync(HttpContext context)
    {
        context.Require(Operation.Alter, Resource.Cluster);
        var state = await log.ReadAsync(context.RequestAborted);
        var name = SubjectName.ContextOf(SubjectName.Qualify(context.PathValue("name"), ""));
        if (state.Subjects.Keys.Any(subject => SubjectName.ContextOf(subject) == name))
        {
            throw RegistryErrors.ContextNotEmpty(name);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static Task WriteNoAssociationsAsync(HttpContext context) =>
        context.WriteJsonAsync([], RegistryJson.Relaxed.IReadOnlyListString);

    private async Task GetClusterIdsAsync(HttpContext context)
    {
        var clusters = new Dictionary<string, string>
        {
            ["kafka-cluster"] = await log.GetClusterIdAsync(context.RequestAborted),
            ["schema-registry-cluster"] = "schema-registry"
        };
        await context.WriteJsonAsync(
            new MetadataIdResponse("", new MetadataScope([], clusters)), RegistryJson.Relaxed.MetadataIdResponse);
    }
}

internal static class TextResponse
{
    /// <summary>Responds with a string unchanged, such as a schema.</summary>
    public static Task WriteTextAsync(this HttpContext context, string text) =>
        context.WriteAsync(Encoding.UTF8.GetBytes(text));
}
