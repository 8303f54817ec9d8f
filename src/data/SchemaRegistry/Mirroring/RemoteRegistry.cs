using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Rules;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>The HTTP client with which a mirror reads from and writes to a Confluent-compatible registry.</summary>
/// <remarks>
/// All calls throw an <see cref="HttpRequestException"/> if the registry returns an error or does not respond.
/// </remarks>
/// <param name="http">A client whose base address is the registry's URL, with a trailing slash.</param>
internal sealed class RemoteRegistry(HttpClient http)
{
    /// <summary>The default maximum page size of Confluent's registry.</summary>
    private const int PageSize = 1000;
    private const int MaxParallelRequests = 8;

    /// <summary>All versions of all contexts, including soft-deleted ones.</summary>
    /// <returns>Also the subjects that are aliases, if the registry lists them.</returns>
    public async Task<(IReadOnlyList<SchemaVersion> Versions, IReadOnlyList<string> Aliases)> ReadAsync(
        CancellationToken cancellation)
    {
        // List the live versions last, so that a version registered between the two requests does not look deleted.
        if (await ListInAllContextsAsync("schemas?deleted=true&aliases=true", cancellation) is not { } all
            || await ListInAllContextsAsync("schemas?deleted=false", cancellation) is not { } live)
        {
            return (await ReadBySubjectAsync(cancellation), []);
        }

        var liveKeys = live.Select(node => ParseVersion(node).Key).ToHashSet();
        var versions = all.Select(ParseVersion)
            .DistinctBy(version => version.Key)
            .Select(version => version with { Deleted = !liveKeys.Contains(version.Key) });
        var aliases = all.SelectMany(node => node["aliases"] as JsonArray ?? [])
            .Select(alias => (string)alias!)
            .Distinct();
        return ([.. versions], [.. aliases]);
    }

    /// <summary>
    /// Checks directly whether a version is live. A paged listing is not reliable for this: it can skip a version if an
    /// earlier entry is deleted between two pages.
    /// </summary>
    public async Task<bool> IsLiveAsync(SchemaVersion version, CancellationToken cancellation) =>
        (await ListVersionNumbersAsync(version.Subject, withDeleted: false, cancellation)).Contains(version.Version);

    /// <param name="levels">Subjects and contexts; the empty string is the default context.</param>
    /// <returns>Null for a level without settings of its own.</returns>
    public async Task<IReadOnlyDictionary<string, JsonNode?>> ReadSettingsAsync(
        IEnumerable<string> levels, CancellationToken cancellation)
    {
        var settings = new ConcurrentDictionary<string, JsonNode?>();
        await RequestInParallelAsync(
            levels,
            async (level, stop) =>
            {
                var path = level is "" ? "config" : $"config/{UrlEncode(level)}";
                settings[level] = await FindAsync(path, stop);
            },
            cancellation);
        return settings;
    }

    /// <summary>Registers a schema with its id and version. The subject is in the import mode meanwhile.</summary>
    public async Task ImportAsync(SchemaVersion version, CancellationToken cancellation)
    {
        var subject = UrlEncode(version.Subject);
        var modePath = $"mode/{UrlEncode(version.Subject)}";
        var effectiveMode = await ReadModeAsync($"{modePath}?defaultToGlobal=true", cancellation);
        if (effectiveMode is Levels.ReadOnly or Levels.ReadOnlyOverride)
        {
            throw new HttpRequestException("The subject is read-only there.", null, HttpStatusCode.UnprocessableEntity);
        }

        var previousMode = await ReadModeAsync(modePath, cancellation);
        var request = new SchemaRequest(
            version.Schema, version.SchemaType, version.References, version.Metadata, version.RuleSet, version.Id,
            version.Version);
        // Without force, the mode is refused for a subject that has versions.
        await SendAsync(
            HttpMethod.Put, $"{modePath}?force=true", new JsonObject { ["mode"] = Levels.Import }, cancellation);
        try
        {
            var response = await SendAsync(
                HttpMethod.Post,
                $"subjects/{subject}/versions",
                JsonSerializer.SerializeToNode(request, RegistryJson.Relaxed.SchemaRequest),
                cancellation);
            if ((int?)response?["id"] != version.Id)
            {
                throw new HttpRequestException(
                    $"The registry gave it the id {response?["id"]}.", null, HttpStatusCode.Conflict);
            }
        }
        finally
        {
            // Restore the mode even if the mirror is stopping: applications at the source cannot register schemas in
            // import mode.
            if (previousMode is Levels.ReadWrite)
            {
                var body = new JsonObject { ["mode"] = previousMode };
                await SendAsync(HttpMethod.Put, modePath, body, CancellationToken.None);
            }
            else
            {
                await SendAsync(HttpMethod.Delete, modePath, body: null, CancellationToken.None);
            }
        }
    }

    /// <summary>Ends the import mode that an interrupted <see cref="ImportAsync"/> has left.</summary>
    public async Task EndImportAsync(string subject, CancellationToken cancellation)
    {
        var modePath = $"mode/{UrlEncode(subject)}";
        if (await ReadModeAsync(modePath, cancellation) == Levels.Import)
        {
            await SendAsync(HttpMethod.Delete, modePath, body: null, cancellation);
        }
    }

    /// <returns>Null if the registry has no such resource or route.</returns>
    public async Task<JsonNode?> FindAsync(string path, CancellationToken cancellation)
    {
        try
        {
            return await SendAsync(HttpMethod.Get, path, null, cancellation);
        }
        catch (HttpRequestException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed)
        {
            return null;
        }
    }

    private async Task<string?> ReadModeAsync(string path, CancellationToken cancellation)
    {
        var response = await FindAsync(path, cancellation);
        return (string?)response?["mode"];
    }

    /// <summary>Reads subject by subject, for registries without the route <c>/schemas</c>.</summary>
    private async Task<IReadOnlyList<SchemaVersion>> ReadBySubjectAsync(CancellationToken cancellation)
    {
        var subjects = await ListInAllContextsAsync("subjects?deleted=true", cancellation)
            ?? throw new HttpRequestException($"There is no schema registry at {http.BaseAddress}.");
        var versions = new ConcurrentQueue<SchemaVersion>();
        await RequestInParallelAsync(
            subjects.Select(subject => (string)subject!),
            async (subject, stop) =>
            {
                var all = await ListVersionNumbersAsync(subject, withDeleted: true, stop);
                var live = await ListVersionNumbersAsync(subject, withDeleted: false, stop);
                foreach (var number in all)
                {
                    if (await FindAsync($"subjects/{UrlEncode(subject)}/versions/{number}?deleted=true", stop)
                        is { } version)
                    {
                        versions.Enqueue(
                            ParseVersion(version) with
                            {
                                Subject = SubjectName.Qualify(null, subject),
                                Deleted = !live.Contains(number),
                            });
                    }
                }
            },
            cancellation);
        return [.. versions];
    }

    private async Task<List<int>> ListVersionNumbersAsync(
        string subject, bool withDeleted, CancellationToken cancellation)
    {
        var query = withDeleted ? "?deleted=true" : "";
        var response = await FindAsync($"subjects/{UrlEncode(subject)}/versions{query}", cancellation);
        if (response is not JsonArray numbers)
        {
            return [];
        }

        return [.. numbers.Select(number => (int)number!)];
    }

    /// <summary>
    /// Lists with the wildcard for all contexts, and retries without it if the result is empty. A registry that does
    /// not support contexts treats the wildcard as a literal prefix, and so lists nothing.
    /// </summary>
    private async Task<List<JsonNode>?> ListInAllContextsAsync(string path, CancellationToken cancellation)
    {
        var all = await ReadPagesAsync($"{path}&subjectPrefix={UrlEncode(SubjectName.AnyContext)}", cancellation);
        return all is [] ? await ReadPagesAsync(path, cancellation) : all;
    }

    public async Task<List<JsonNode>?> ReadPagesAsync(
        string path, CancellationToken cancellation, int pageSize = PageSize)
    {
        var all = new List<JsonNode>();
        while (true)
        {
            if (await FindAsync($"{path}&offset={all.Count}&limit={pageSize}", cancellation) is not JsonArray page)
            {
                return null;
            }

            // A short page need not be the last: the registry may have a lower limit. A registry without pages repeats
            // its list.
            var isRepeated = page.Count > 0 && all.Count > 0 && JsonNode.DeepEquals(page[0], all[0]);
            if (page.Count == 0 || isRepeated)
            {
                return all;
            }

            all.AddRange(page.OfType<JsonNode>());
        }
    }

    public async Task<JsonNode?> SendAsync(
        HttpMethod method, string path, JsonNode? body, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Headers.Add("Confluent-Accept-Unknown-Properties", "true");
        if (body is not null)
        {
            request.Content = new StringContent(
                body.ToJsonString(), Encoding.UTF8, "application/vnd.schemaregistry.v1+json");
        }

        try
        {
            using var response = await http.SendAsync(request, cancellation);
            var json = TryParseJson(await response.Content.ReadAsStringAsync(cancellation));
            if (!response.IsSuccessStatusCode)
            {
                throw new HttpRequestException(
                    $"The source's schema registry responds with status {(int)response.StatusCode}. {(json as JsonObject)?["message"]}".TrimEnd(),
                    null,
                    response.StatusCode);
            }

            if (method == HttpMethod.Delete)
            {
                return json;
            }

            return json
                ?? throw new HttpRequestException(
                    $"{http.BaseAddress} responds with something else than JSON. Is it a schema registry?");
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"The source's schema registry at {http.BaseAddress} does not respond.", e);
        }
    }

    private static JsonNode? TryParseJson(string text)
    {
        try
        {
            return JsonNode.Parse(text);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static SchemaVersion ParseVersion(JsonNode json)
    {
        var response = json.Deserialize(RegistryJson.Relaxed.SchemaResponse);
        if (response is not { Subject: { } subject, Version: { } version, Id: { } id, Schema: { } text })
        {
            throw new HttpRequestException(
                "The source's schema registry lists a version without its subject, number, id or text.");
        }

        // A stored version has null for Avro, and for no references.
        var schemaType = response.SchemaType is SchemaTypes.Avro or "" ? null : response.SchemaType;
        var references = response.References is [] ? null : response.References;
        return new SchemaVersion(
            SubjectName.Qualify(null, subject),
            version,
            id,
            schemaType,
            references,
            response.Metadata,
            response.RuleSet,
            text,
            Deleted: false);
    }

    public static Task RequestInParallelAsync(
        IEnumerable<string> names,
        Func<string, CancellationToken, ValueTask> request,
        CancellationToken cancellation) =>
        Parallel.ForEachAsync(
            names,
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelRequests, CancellationToken = cancellation },
            request);

    private static string UrlEncode(string text) => Uri.EscapeDataString(text);
}
