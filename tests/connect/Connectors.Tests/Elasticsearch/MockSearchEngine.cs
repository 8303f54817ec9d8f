using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>
/// A mock of Elasticsearch and OpenSearch that stores versioned documents and handles bulk requests.
/// </summary>
internal sealed class MockSearchEngine : SearchEngine
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, JsonObject> _mappings = [];
    private readonly HashSet<string> _templates = [];

    /// <summary>Documents by index and id. A deleted document has a null source but keeps its version.</summary>
    private readonly Dictionary<(string Index, string Id), (long Version, JsonObject? Source)> _documents = [];

    /// <summary>Errors to return for the next bulk operations, instead of applying them.</summary>
    public ConcurrentQueue<(int Status, string Error)?> ItemFaults { get; } = [];

    public override void Create(string index, string mapping)
    {
        lock (_gate)
        {
            _mappings[index] = JsonNode.Parse(mapping)!.AsObject();
        }
    }

    public override string? SourceOf(string index, string id)
    {
        lock (_gate)
        {
            return _documents.GetValueOrDefault((index, id)).Source?.ToJsonString();
        }
    }

    public override string[] IdsOf(string index)
    {
        lock (_gate)
        {
            return
            [
                .. _documents.Where(document => document.Key.Index == index && document.Value.Source is not null)
                    .Select(document => document.Key.Id)
                    .Order(StringComparer.Ordinal)
            ];
        }
    }

    public override JsonObject MappingOf(string index)
    {
        lock (_gate)
        {
            return _mappings[index];
        }
    }

    protected override TestResponse Respond(TestRequest request)
    {
        lock (_gate)
        {
            if (IsBulk(request))
            {
                return HandleBulk(request.Body);
            }

            var parts = request.Path.Trim('/').Split('/');
            var index = parts[0] is "_data_stream" or "_index_template" ? parts[1] : parts[0];
            return (request.Method, parts) switch
            {
                ("HEAD", _) => new TestResponse("", _mappings.ContainsKey(index) ? 200 : 404),
                ("GET", [_, "_mapping"]) =>
                    new TestResponse(
                        new JsonObject { [index] = new JsonObject { ["mappings"] = _mappings[index].DeepClone() } }
                            .ToJsonString()),
                ("PUT", [_, "_mapping"]) => Put(() => _mappings[index] = JsonNode.Parse(request.Body)!.AsObject()),
                ("PUT", ["_index_template", _]) =>
                    Put(() => _templates.Add((string)JsonNode.Parse(request.Body)!["index_patterns"]![0]!)),
                ("PUT", ["_data_stream", _])
                    when !_templates.Contains(index) && !index.StartsWith("logs-", StringComparison.Ordinal) =>
                    Error(
                        400,
                        "illegal_argument_exception",
                        $"no matching index template found for data stream [{index}]"),
                ("PUT", _) when _mappings.ContainsKey(index) =>
                    Error(400, "resource_already_exists_exception", $"index [{index}] already exists"),
                ("PUT", _) => Put(() => _mappings[index] = []),
                _ => Error(405, "unsupported", request.Path),
            };
        }

        static TestResponse Put(Action change)
        {
            change();
            return new TestResponse("""{"acknowledged":true}""");
        }
    }

    private static TestResponse Error(int status, string type, string reason) =>
        new($$$"""{"error":{"type":"{{{type}}}","reason":"{{{reason}}}"},"status":{{{status}}}}""", status);

    private TestResponse HandleBulk(string body)
    {
        var lines = new Queue<string>(body.Split('\n')[..^1]);
        var items = new JsonArray();
        while (lines.TryDequeue(out var line))
        {
            var (action, metadata) = JsonNode.Parse(line)!.AsObject().Single();
            var source = action == "delete" ? null : JsonNode.Parse(lines.Dequeue())!.AsObject();
            var (status, error) = ItemFaults.TryDequeue(out var fault) && fault is { } known
                ? known
                : ApplyOperation(action, metadata!.AsObject(), source);
            var result = new JsonObject { ["status"] = status };
            if (error is not null)
            {
                result["error"] = new JsonObject { ["type"] = error, ["reason"] = Explain(metadata!.AsObject()) };
            }

            items.Add(new JsonObject { [action] = result });
        }

        return new TestResponse(
            new JsonObject
            {
                ["errors"] = items.Any(item => item!.AsObject().Single().Value!["error"] is not null),
                ["items"] = items
            }.ToJsonString());
    }

    /// <summary>Words a version conflict as the engines do, because the sink reads the versions from it.</summary>
    private string Explain(JsonObject metadata)
    {
        var id = (string?)metadata["_id"] ?? "";
        var isStored = _documents.TryGetValue(((string)metadata["_index"]!, id), out var stored);
        var given = (long?)metadata["version"];
        if (!isStored || given is null || given > stored.Version)
        {
            return "as asked for";
        }

        return $"[{id}]: version conflict, current version [{stored.Version}] is higher or equal to the one "
            + $"provided [{given}]";
    }

    private (int Status, string? Error) ApplyOperation(string action, JsonObject metadata, JsonObject? source)
    {
        var key = ((string)metadata["_index"]!, (string?)metadata["_id"] ?? $"generated-{_documents.Count}");
        var (version, existing) = _documents.GetValueOrDefault(key, (-1, null));
        if (action == "update")
        {
            var merged = existing?.DeepClone().AsObject() ?? [];
            foreach (var (name, value) in source!["doc"]!.AsObject())
            {
                merged[name] = value?.DeepClone();
            }

            source = merged;
        }

        // Tests trigger a mapping error by putting a string in the field "number".
        if (source?["number"]?.GetValueKind() == System.Text.Json.JsonValueKind.String)
        {
            return (400, "document_parsing_exception");
        }

        var externalVersion = (long?)metadata["version"];
        if (externalVersion is not null && (string?)metadata["version_type"] != "external")
        {
            return (400, "action_request_validation_exception");
        }

        if (externalVersion <= version || (action == "create" && existing is not null))
        {
            return (409, "version_conflict_engine_exception");
        }

        _documents[key] = (externalVersion ?? version + 1, source);
        return source is null && existing is null ? (404, null) : (200, null);
    }
}
