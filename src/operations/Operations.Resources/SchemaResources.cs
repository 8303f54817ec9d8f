using System.Text.Json.Nodes;
using Milena.Operations.Schemas;
using Milena.Operations.Services;
using Milena.Schemas;

namespace Milena.Operations.Resources;

/// <summary>
/// Reads and registers schema versions, including the metadata and rule sets that <see cref="SubjectRegistry"/> omits.
/// </summary>
internal sealed class SchemaResources(HttpClient http)
{
    private const string Avro = "AVRO";

    private readonly JsonService _service =
        new(http, http.BaseAddress!, "The schema registry", "application/vnd.schemaregistry.v1+json");

    public SubjectRegistry Registry { get; } = new(http, http.BaseAddress!);

    public async Task<ResourceSet> ExportAsync(ResourceSet set, Action<string> note, CancellationToken cancellation)
    {
        var subjects = new List<SubjectResource>();
        // Skip the subjects of the SQL server's internal topics, whose names begin with an underscore.
        foreach (var name in (await ListAsync(cancellation)).Where(name => !name.StartsWith('_')))
        {
            subjects.Add(new(name, await ReadCompatibilityAsync(name), await ReadVersionsAsync(name, cancellation)));
        }

        var globalLevel = await ReadCompatibilityAsync("");
        return set with
        {
            Schemas = subjects,
            Compatibility = globalLevel == RegistrySetting.Compatibility.Values[0] ? null : globalLevel,
        };

        async Task<string?> ReadCompatibilityAsync(string subject)
        {
            var path = subject.Length == 0 ? "config" : $"config/{Encode(subject)}";
            var settings = await SendAllowingNotFoundAsync(HttpMethod.Get, path, body: null, cancellation);
            var unexportedSettings = (settings as JsonObject ?? [])
                .Select(pair => pair.Key)
                .Except([RegistrySetting.Compatibility.Responded])
                .ToList();
            if (unexportedSettings.Count > 0)
            {
                var owner = subject.Length == 0 ? "the registry" : $"the subject '{subject}'";
                note($"These settings of {owner} are left out: {string.Join(", ", unexportedSettings)}.");
            }

            return (string?)settings?[RegistrySetting.Compatibility.Responded];
        }
    }

    /// <summary>The subjects of all contexts, by name.</summary>
    public async Task<List<string>> ListAsync(CancellationToken cancellation) =>
        [
            .. (await _service.GetAsync("subjects", cancellation) as JsonArray ?? [])
                .Select(name => (string)name!)
                .Order(StringComparer.Ordinal),
        ];

    public async Task<List<SchemaResource>> ReadVersionsAsync(string subject, CancellationToken cancellation)
    {
        var versions = new List<SchemaResource>();
        foreach (var number in await Registry.ListVersionsAsync(subject, cancellation))
        {
            var response = (await _service.GetAsync($"subjects/{Encode(subject)}/versions/{number}", cancellation))!;
            versions.Add(new(
                number,
                (string?)response["schemaType"] ?? Avro,
                (string)response["schema"]!,
                [
                    .. (response["references"] as JsonArray ?? [])
                        .Select(
                            node => new SchemaLink(
                                (string)node!["name"]!, (string)node["subject"]!, (int)node["version"]!))
                ],
                response["metadata"]?.ToJsonString(),
                response["ruleSet"]?.ToJsonString()));
        }

        return versions;
    }

    /// <returns>The number of the version that has this schema; null if none has.</returns>
    public async Task<int?> FindVersionAsync(
        string subject,
        SchemaResource schema,
        IReadOnlyList<SchemaReference> references,
        CancellationToken cancellation) =>
        (int?)(await SendAllowingNotFoundAsync(
            HttpMethod.Post,
            $"subjects/{Encode(subject)}",
            CreateRequestBody(schema, references),
            cancellation))?["version"];

    /// <returns>The compatibility problems; empty if the schema is compatible.</returns>
    public async Task<IEnumerable<string>> CheckAsync(
        string subject,
        SchemaResource schema,
        IReadOnlyList<SchemaReference> references,
        CancellationToken cancellation)
    {
        var path = $"compatibility/subjects/{Encode(subject)}/versions?verbose=true";
        var response =
            (await _service.SendAsync(HttpMethod.Post, path, CreateRequestBody(schema, references), cancellation))!;
        if ((bool)response["is_compatible"]!)
        {
            return [];
        }

        var messages = (response["messages"] as JsonArray ?? []).Select(node => (string)node!);
        return SchemaProblems.Read(messages)
            .Select(problem => problem.Reason)
            .DefaultIfEmpty("The registry does not say why.");
    }

    /// <returns>The version number that the registry assigned.</returns>
    public async Task<int> RegisterAsync(
        string subject,
        SchemaResource schema,
        IReadOnlyList<SchemaReference> references,
        CancellationToken cancellation)
    {
        var path = $"subjects/{Encode(subject)}/versions";
        var response =
            await _service.SendAsync(HttpMethod.Post, path, CreateRequestBody(schema, references), cancellation);
        return (int?)response?["version"]
            ?? await FindVersionAsync(subject, schema, references, cancellation)
            ?? throw new ServiceException(
                404, $"The registry does not find the schema that it has taken for '{subject}'.");
    }

    private static JsonObject CreateRequestBody(SchemaResource schema, IReadOnlyList<SchemaReference> references)
    {
        var body = SubjectRegistry.Body(schema.Type, schema.Text, references);
        if (schema.Metadata is not null)
        {
            body["metadata"] = JsonNode.Parse(schema.Metadata);
        }

        if (schema.RuleSet is not null)
        {
            body["ruleSet"] = JsonNode.Parse(schema.RuleSet);
        }

        return body;
    }

    private static string Encode(string text) => Uri.EscapeDataString(text);

    private async Task<JsonNode?> SendAllowingNotFoundAsync(
        HttpMethod method, string path, JsonNode? body, CancellationToken cancellation)
    {
        try
        {
            return await _service.SendAsync(method, path, body, cancellation);
        }
        catch (ServiceException e) when (e.IsNotFound)
        {
            return null;
        }
    }
}
