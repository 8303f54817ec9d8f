using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.OpenApi;
using Milena.RestProxy.V2;

namespace Milena.RestProxy.V3.Documentation;

/// <summary>
/// Builds the OpenAPI document from the mapped routes and the types of their bodies, so that it always matches them.
/// </summary>
/// <remarks>
/// The generator gets its own services and copies of the routes. So the proxy starts without it, and its metadata does
/// not take part in routing.
/// </remarks>
internal static class ApiDocument
{
    private const string Json = "application/json";
    private const string DocumentName = "v1";

    /// <returns>The document as UTF-8 JSON.</returns>
    public static async Task<byte[]> WriteAsync(IEndpointRouteBuilder routes)
    {
        var endpoints = routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
            .Select(AddMetadata)
            .ToList();
        var namedTypes = endpoints.Select(endpoint => endpoint.Metadata.GetRequiredMetadata<RouteDoc>())
            .SelectMany(doc => new[] { doc.Body, doc.Response })
            .Append(typeof(ErrorBody))
            .ToHashSet();
        await using var services = new ServiceCollection()
            .AddLogging()
            .AddRouting()
            .AddSingleton(routes.ServiceProvider.GetRequiredService<IHostEnvironment>())
            .AddSingleton<EndpointDataSource>(new DefaultEndpointDataSource(endpoints))
            .ConfigureHttpJsonOptions(options => ConfigureJson(options.SerializerOptions))
            .AddOpenApi(DocumentName, options =>
            {
                options.CreateSchemaReferenceId = json => namedTypes.Contains(json.Type) ? NameSchema(json.Type) : null;
                options.AddOperationTransformer(CompleteOperationAsync);
            })
            .BuildServiceProvider();
        var document =
            await services.GetRequiredKeyedService<IOpenApiDocumentProvider>(DocumentName).GetOpenApiDocumentAsync();
        document.Info = new OpenApiInfo
        {
            Title = "Milena REST proxy",
            Description = "Kafka over HTTP, with the paths of versions 2 and 3 of Confluent's REST proxy, "
                + "and reading as server-sent events.",
            Version = typeof(ApiDocument).Assembly.GetName().Version!.ToString(3),
        };
        using var bytes = new MemoryStream();
        await document.SerializeAsJsonAsync(bytes, OpenApiSpecVersion.OpenApi3_1);
        return bytes.ToArray();
    }

    private static RouteEndpoint AddMetadata(RouteEndpoint route)
    {
        var path = route.RoutePattern.RawText!;
        var methods = route.Metadata.GetRequiredMetadata<HttpMethodMetadata>();
        var doc = route.Metadata.GetMetadata<RouteDoc>() ?? V2Docs.Find(methods.HttpMethods.Single(), path);
        string[] mediaTypes = [.. route.Metadata.GetMetadata<ServedTypes>()?.MediaTypes ?? [Json]];
        List<object> metadata =
        [
            // The generator skips a route without a MethodInfo.
            route.RequestDelegate!.Method,
            methods,
            doc,
            route.RoutePattern,
            new EndpointSummaryAttribute(doc.Summary),
            new TagsAttribute(path.StartsWith("/v3", StringComparison.Ordinal) ? "v3" : "v2"),
            new ProducesResponseTypeMetadata(doc.Status, doc.Response ?? typeof(void), mediaTypes),
        ];
        if (doc.Body is { } body)
        {
            metadata.Add(new AcceptsMetadata(mediaTypes, body));
        }

        return new RouteEndpoint(route.RequestDelegate, route.RoutePattern, route.Order, new(metadata), path);
    }

    /// <summary>Adds the parameters and the errors. Handlers have no signature that would show them.</summary>
    private static async Task CompleteOperationAsync(
        OpenApiOperation operation, OpenApiOperationTransformerContext context, CancellationToken cancellation)
    {
        var metadata = context.Description.ActionDescriptor.EndpointMetadata;
        var doc = metadata.OfType<RouteDoc>().Single();
        operation.Parameters =
        [
            .. metadata.OfType<RoutePattern>().Single().Parameters.Select(DescribePathParameter),
            .. doc.Query.Select(parameter => DescribeParameter(parameter, ParameterLocation.Query)),
            .. doc.Headers.Select(header => DescribeParameter(header, ParameterLocation.Header)),
        ];

        if (doc.IsStream)
        {
            operation.Responses![$"{doc.Status}"].Description = "One object for each record.";
        }

        var errorName = NameSchema(typeof(ErrorBody));
        context.Document!.AddComponent(
            errorName, await context.GetOrCreateSchemaAsync(typeof(ErrorBody), cancellationToken: cancellation));
        var error = new OpenApiMediaType { Schema = new OpenApiSchemaReference(errorName, context.Document) };
        operation.Responses!["default"] = new OpenApiResponse
        {
            Description = "An error.",
            Content = new Dictionary<string, IOpenApiMediaType> { [Json] = error },
        };
    }

    private static OpenApiParameter DescribePathParameter(RoutePatternParameterPart parameter)
    {
        var type = parameter.Name is "partition_id" or "broker_id" or "partition" ? "integer" : "string";
        return DescribeParameter(new(parameter.Name, "", type, IsRequired: true), ParameterLocation.Path);
    }

    private static OpenApiParameter DescribeParameter(QueryParameter parameter, ParameterLocation location) => new()
    {
        Name = parameter.Name,
        In = location,
        Required = parameter.IsRequired,
        Description = parameter.Description.Length > 0 ? parameter.Description : null,
        Schema = new OpenApiSchema { Type = Enum.Parse<JsonSchemaType>(parameter.Type, ignoreCase: true) },
    };

    /// <summary>The generator takes one set of options, and the two versions of the API have different ones.</summary>
    private static void ConfigureJson(JsonSerializerOptions options)
    {
        options.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower;
        options.NumberHandling = JsonNumberHandling.Strict;
        options.TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(json =>
        {
            if (json.Kind == JsonTypeInfoKind.Object && json.Type != typeof(ErrorBody))
            {
                var actual = (V2Json.Relaxed.GetTypeInfo(json.Type) ?? V3Json.Relaxed.GetTypeInfo(json.Type)!).Options;
                json.NumberHandling = actual.NumberHandling;
                json.UnmappedMemberHandling ??= actual.UnmappedMemberHandling;
            }
        });
    }

    /// <summary>Generated clients use these names for their classes, so they must not change.</summary>
    private static string NameSchema(Type type)
    {
        if (type.IsGenericType)
        {
            return $"{NameSchema(type.GenericTypeArguments[0])}List";
        }

        return type == typeof(ErrorBody) ? "Error" : type.Name.Replace("Response", "Answer", StringComparison.Ordinal);
    }

    private sealed record ErrorBody(int ErrorCode, string Message);
}
