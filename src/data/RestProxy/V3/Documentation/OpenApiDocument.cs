using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Milena.RestProxy.V2;

namespace Milena.RestProxy.V3.Documentation;

/// <summary>
/// Builds the OpenAPI document from the mapped routes and the types of their bodies, so that it always matches them.
/// </summary>
internal sealed class OpenApiDocument
{
    private const string Json = "application/json";
    private const string ErrorSchema = "Error";

    private readonly JsonObject _paths = [];
    private readonly JsonObject _schemas = new()
    {
        [ErrorSchema] = new JsonObject
        {
            ["type"] = "object",
            ["required"] = new JsonArray("error_code", "message"),
            ["properties"] =
                new JsonObject
                {
                    ["error_code"] = new JsonObject { ["type"] = "integer" },
                    ["message"] = new JsonObject { ["type"] = "string" },
                },
        },
    };

    private OpenApiDocument()
    {
    }

    /// <returns>The document as UTF-8 JSON.</returns>
    public static byte[] Write(IEnumerable<RouteEndpoint> routes)
    {
        var document = new OpenApiDocument();
        foreach (var route in routes)
        {
            document.AddRoute(route);
        }

        return JsonSerializer.SerializeToUtf8Bytes(
            new JsonObject
            {
                ["openapi"] = "3.1.0",
                ["info"] = new JsonObject
                {
                    ["title"] = "Milena REST proxy",
                    ["description"] =
                        "Kafka over HTTP, with the paths of versions 2 and 3 of Confluent's REST proxy, and reading as server-sent events.",
                    ["version"] = typeof(OpenApiDocument).Assembly.GetName().Version!.ToString(3),
                },
                ["paths"] = document._paths,
                ["components"] = new JsonObject { ["schemas"] = document._schemas },
            },
            V3Json.Relaxed.JsonObject);
    }

    private void AddRoute(RouteEndpoint route)
    {
        var path = route.RoutePattern.RawText!;
        if (_paths[path] is not JsonObject methods)
        {
            methods = [];
            _paths[path] = methods;
        }

        foreach (var method in route.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods ?? [])
        {
            var doc = route.Metadata.GetMetadata<RouteDoc>() ?? V2Docs.Find(method, path);
            methods[method.ToLowerInvariant()] = DescribeOperation(route, path, doc);
        }
    }

    private JsonObject DescribeOperation(RouteEndpoint route, string path, RouteDoc doc)
    {
        var types = route.Metadata.GetMetadata<ServedTypes>()?.MediaTypes ?? [Json];
        var operation = new JsonObject
        {
            ["summary"] = doc.Summary,
            ["tags"] = new JsonArray(path.StartsWith("/v3", StringComparison.Ordinal) ? "v3" : "v2"),
            ["parameters"] = new JsonArray(
            [
                .. route.RoutePattern.Parameters.Select(DescribeParameter),
                .. doc.Query.Select(parameter => DescribeParameter(parameter, "query")),
                .. doc.Headers.Select(header => DescribeParameter(header, "header")),
            ]),
        };
        if (doc.Body is { } body)
        {
            operation["requestBody"] = new JsonObject
            {
                ["required"] = true,
                ["content"] = DescribeContent(body, types),
            };
        }

        operation["responses"] = new JsonObject
        {
            [$"{doc.Status}"] = DescribeSuccessResponse(doc, types),
            ["default"] = new JsonObject
            {
                ["description"] = "An error.",
                ["content"] = new JsonObject
                {
                    [Json] = new JsonObject { ["schema"] = CreateSchemaReference(ErrorSchema) },
                }
            },
        };
        return operation;
    }

    private JsonObject DescribeSuccessResponse(RouteDoc doc, IReadOnlyList<string> mediaTypes)
    {
        if (doc.Response is not { } response)
        {
            return new JsonObject { ["description"] = "Done." };
        }

        return new JsonObject
        {
            ["description"] = doc.IsStream ? "One object for each record." : "The response.",
            ["content"] = DescribeContent(response, mediaTypes),
        };
    }

    private static JsonNode DescribeParameter(RoutePatternParameterPart parameter)
    {
        var isNumeric = parameter.Name is "partition_id" or "broker_id" or "partition";
        var type = isNumeric ? "integer" : "string";
        return DescribeParameter(parameter.Name, "path", "", type, isRequired: true);
    }

    private static JsonObject DescribeParameter(QueryParameter parameter, string location) =>
        DescribeParameter(parameter.Name, location, parameter.Description, parameter.Type, parameter.IsRequired);

    private static JsonObject DescribeParameter(
        string name, string location, string description, string type, bool isRequired)
    {
        var parameter =
            new JsonObject
            {
                ["name"] = name,
                ["in"] = location,
                ["required"] = isRequired,
                ["schema"] = new JsonObject { ["type"] = type },
            };
        if (description.Length > 0)
        {
            parameter["description"] = description;
        }

        return parameter;
    }

    private JsonObject DescribeContent(Type type, IReadOnlyList<string> mediaTypes)
    {
        var content = new JsonObject();
        foreach (var mediaType in mediaTypes)
        {
            content.Add(mediaType, new JsonObject { ["schema"] = GetOrAddSchema(type) });
        }

        return content;
    }

    private JsonObject GetOrAddSchema(Type type)
    {
        var name = GetSchemaName(type);
        if (!_schemas.ContainsKey(name))
        {
            _schemas[name] = (V2Json.Relaxed.GetTypeInfo(type) ?? V3Json.Relaxed.GetTypeInfo(type)!)
                .GetJsonSchemaAsNode();
        }

        return CreateSchemaReference(name);
    }

    private static JsonObject CreateSchemaReference(string schema) =>
        new() { ["$ref"] = $"#/components/schemas/{schema}" };

    private static string GetSchemaName(Type type)
    {
        if (type.IsGenericType)
        {
            return $"{GetSchemaName(type.GenericTypeArguments[0])}List";
        }

        // Keep the schema names of earlier releases, which end in "Answer": generated clients use them as class names.
        return type.Name.Replace("Response", "Answer", StringComparison.Ordinal);
    }
}
