using System.Net;
using System.Text.Json;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Creates missing indices and data streams, and maps the fields of records that they lack.</summary>
/// <param name="reportStatus">Receives a note about an index, for the connector's status.</param>
internal sealed class IndexCatalog(
    SearchServer server, Targets targets, ConfigValues config, Action<string, string?> reportStatus)
{
    private const int TemplatePriority = 200;

    private readonly bool _ignoresSchemas = config.GetBoolean(SinkKeys.IgnoreSchema);
    private readonly HashSet<string> _schemalessTopics = [.. config.GetList(SinkKeys.IgnoreSchemaTopics)];
    private readonly HashSet<string> _existingTargets = [];
    private readonly HashSet<(string Target, Schema Schema)> _mappedSchemas = [];

    /// <exception cref="ConnectException">The server refuses it.</exception>
    public async ValueTask PrepareAsync(string target, SinkRecord record, CancellationToken cancellation)
    {
        if (!_existingTargets.Contains(target))
        {
            var response = await SendAsync(HttpMethod.Head, Uri.EscapeDataString(target), body: null, cancellation);
            if (response.Status == HttpStatusCode.NotFound)
            {
                await CreateTargetAsync(target, cancellation);
            }

            _existingTargets.Add(target);
        }

        // Without a schema, the server infers the mapping from the first documents.
        if (record.ValueSchema is { Type: SchemaType.Struct } schema
            && !IsSchemaIgnored(record)
            && !_mappedSchemas.Contains((target, schema)))
        {
            await UpdateMappingAsync(target, schema, cancellation);
            _mappedSchemas.Add((target, schema));
        }
    }

    private bool IsSchemaIgnored(SinkRecord record) =>
        _ignoresSchemas || _schemalessTopics.Contains(record.Topic) || _schemalessTopics.Contains(record.Origin.Topic);

    private async Task CreateTargetAsync(string target, CancellationToken cancellation)
    {
        if (!targets.AreAutoCreated)
        {
            // Fail instead of writing: the server would create an index, even if the user means an alias.
            throw new ConnectException($"{server.Name} has no '{target}', which the settings name for a topic.");
        }

        var pathPrefix = targets.AreStreams ? "_data_stream/" : "";
        var path = pathPrefix + Uri.EscapeDataString(target);
        var response = await SendAsync(HttpMethod.Put, path, body: null, cancellation);
        if (targets.AreStreams && response.Reason.Contains("no matching index template", StringComparison.Ordinal))
        {
            // A data stream needs an index template. Elasticsearch ships some for common names, but OpenSearch does
            // not.
            var template = JsonSerializer.SerializeToUtf8Bytes(
                new { index_patterns = new[] { target }, priority = TemplatePriority, data_stream = new { } });
            response = await SendAsync(
                HttpMethod.Put,
                $"_index_template/{Uri.EscapeDataString(target)}-connector-data-stream-template",
                template,
                cancellation);
            if (response.IsSuccess)
            {
                response = await SendAsync(HttpMethod.Put, path, body: null, cancellation);
            }
        }

        // Another task may have been faster.
        if (!response.IsSuccess
            && !response.Reason.Contains("resource_already_exists_exception", StringComparison.Ordinal))
        {
            throw new ConnectException($"{server.Name} does not create '{target}': {response.Reason}");
        }
    }

    private async Task UpdateMappingAsync(string target, Schema schema, CancellationToken cancellation)
    {
        var path = $"{Uri.EscapeDataString(target)}/_mapping";
        var compactsMaps = config.GetBoolean(SinkKeys.CompactMaps);
        var writer = new MappingWriter(compactsMaps, formatsTimes: true);
        byte[]? mapping;
        if (targets.AreStreams)
        {
            mapping = writer.Write(schema);
        }
        else
        {
            var current = await SendAsync(HttpMethod.Get, path, body: null, cancellation);
            mapping = current.IsSuccess ? writer.WriteMissing(schema, current.Body) : writer.Write(schema);
        }

        if (mapping is null)
        {
            return;
        }

        var response = await SendAsync(HttpMethod.Put, path, mapping, cancellation);
        if (!response.IsSuccess && targets.AreStreams)
        {
            // The stream may already map a time field with the default format, which cannot be changed. Retry without
            // the custom format.
            response = await SendAsync(
                HttpMethod.Put, path, new MappingWriter(compactsMaps, formatsTimes: false).Write(schema), cancellation);
        }

        string? problem = null;
        if (!response.IsSuccess)
        {
            problem = $"The schema of the records does not become the mapping of '{target}', which the server makes of the documents: {response.Reason}";
        }

        reportStatus($"mapping of {target}", problem);
    }

    private Task<Response> SendAsync(HttpMethod method, string path, byte[]? body, CancellationToken cancellation) =>
        server.SendAsync(method, path, body, server.CreateRetryBudget(), cancellation);
}
