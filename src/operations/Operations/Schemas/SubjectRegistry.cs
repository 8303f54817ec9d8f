using System.Text.Json.Nodes;
using Milena.Operations.Services;
using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>Manages the subjects of a schema registry through Confluent's HTTP API.</summary>
/// <remarks>
/// All calls throw a <see cref="ServiceException"/> when the registry refuses, and an
/// <see cref="HttpRequestException"/> when it does not respond.
/// </remarks>
public sealed class SubjectRegistry(HttpClient http, Uri registry)
{
    private const string Avro = "AVRO";
    private const int MaxRequests = 8;

    private readonly JsonService _service =
        new(http, registry, "The schema registry", "application/vnd.schemaregistry.v1+json");

    /// <summary>
    /// A page of the subjects whose names contain a string, ordered by name. Details are requested only for that page.
    /// </summary>
    /// <param name="context">One of <see cref="ListContextsAsync"/>; null for all.</param>
    public async Task<SubjectPage> FindSubjectsAsync(
        string text, int skip, int take, string? context = null, CancellationToken cancellation = default)
    {
        var names = ReadStrings(await _service.GetAsync("subjects", cancellation).ConfigureAwait(false))
            .Where(
                name => name.Contains(text, StringComparison.OrdinalIgnoreCase)
                    && (context is null || SchemaContexts.Of(name) == context))
            .Order(StringComparer.Ordinal)
            .ToList();
        var page = names.Skip(skip).Take(take).ToList();
        var found = new SubjectSummary?[page.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxRequests, CancellationToken = cancellation };
        await Parallel.ForAsync(0, page.Count, options, async (index, stopping) =>
        {
            found[index] = await ReadSummaryAsync(page[index], stopping).ConfigureAwait(false);
        }).ConfigureAwait(false);
        return new SubjectPage([.. found.OfType<SubjectSummary>()], names.Count);
    }

    /// <summary>The numbers of a subject's versions, the oldest first.</summary>
    public async Task<IReadOnlyList<int>> ListVersionsAsync(string subject, CancellationToken cancellation = default)
    {
        var versions =
            await GetArrayAsync($"subjects/{EscapeForUrl(subject)}/versions", cancellation).ConfigureAwait(false);
        return [.. versions.Select(version => version!.GetValue<int>())];
    }

    /// <param name="version">Null for the latest.</param>
    public async Task<SubjectVersion> GetVersionAsync(
        string subject, int? version, CancellationToken cancellation = default)
    {
        var response = (await _service.GetAsync(
            $"subjects/{EscapeForUrl(subject)}/versions/{version?.ToString(provider: null) ?? "latest"}", cancellation)
            .ConfigureAwait(false))!;
        return new SubjectVersion(
            subject,
            response["version"]!.GetValue<int>(),
            response["id"]!.GetValue<int>(),
            (string?)response["schemaType"] ?? Avro,
            (string)response["schema"]!,
            ReadReferences(response["references"]));
    }

    /// <summary>The subject versions that reference the given version.</summary>
    public async Task<IReadOnlyList<(string Subject, int Version)>> ListReferrersAsync(
        string subject, int version, CancellationToken cancellation = default)
    {
        var ids = await GetArrayAsync($"subjects/{EscapeForUrl(subject)}/versions/{version}/referencedby", cancellation)
            .ConfigureAwait(false);
        var referrers = new List<(string, int)>();
        foreach (var id in ids.Select(id => id!.GetValue<int>()))
        {
            // Each context has its own ids.
            var path =
                $"schemas/ids/{id}/versions?subject={EscapeForUrl(SchemaContexts.LevelOf(SchemaContexts.Of(subject)))}";
            var versions = await GetArrayAsync(path, cancellation).ConfigureAwait(false);
            referrers.AddRange(versions.Select(node => ((string)node!["subject"]!, node["version"]!.GetValue<int>())));
        }

        return referrers;
    }

    /// <summary>Finds out whether a schema could be registered. Registers nothing.</summary>
    /// <param name="against">
    /// The version to compare with; null for all versions that the subject's compatibility level requires.
    /// </param>
    /// <returns>The problems; empty if the schema can be registered.</returns>
    public async Task<IReadOnlyList<SchemaProblem>> CheckAsync(
        string subject,
        string type,
        string text,
        IReadOnlyList<SchemaReference> references,
        int? against = null,
        CancellationToken cancellation = default)
    {
        var versionPath = against is { } version ? $"/{version}" : "";
        var path = $"compatibility/subjects/{EscapeForUrl(subject)}/versions{versionPath}?verbose=true";
        try
        {
            var response = (await _service.SendAsync(HttpMethod.Post, path, Body(type, text, references), cancellation)
                .ConfigureAwait(false))!;
            if (response["is_compatible"]!.GetValue<bool>())
            {
                return [];
            }

            var problems = SchemaProblems.Read(ReadStrings(response["messages"]));
            if (problems.Count == 0)
            {
                return
                [
                    new SchemaProblem(
                        "The schema is not compatible, and the registry does not say why.", Path: null, IsInNew: true),
                ];
            }

            return problems;
        }
        catch (ServiceException e) when (e.Code is 422 or (>= 42200 and < 42300))
        {
            // The schema is invalid.
            return [new SchemaProblem(e.Message, Path: null, IsInNew: true)];
        }
    }

    /// <summary>Registers a schema as the next version of a subject. The first version creates the subject.</summary>
    /// <returns>The schema's id.</returns>
    public async Task<int> RegisterAsync(
        string subject,
        string type,
        string text,
        IReadOnlyList<SchemaReference> references,
        CancellationToken cancellation = default)
    {
        var path = $"subjects/{EscapeForUrl(subject)}/versions";
        var response = await _service.SendAsync(HttpMethod.Post, path, Body(type, text, references), cancellation)
            .ConfigureAwait(false);
        return response!["id"]!.GetValue<int>();
    }

    /// <param name="version">Null for the whole subject.</param>
    /// <remarks>Schemas stay readable by their ids, since records may need them.</remarks>
    public Task DeleteAsync(string subject, int? version = null, CancellationToken cancellation = default)
    {
        var versionPath = version is { } number ? $"/versions/{number}" : "";
        return _service.SendAsync(
            HttpMethod.Delete, $"subjects/{EscapeForUrl(subject)}{versionPath}", null, cancellation);
    }

    /// <summary>The contexts that have subjects, and the default one.</summary>
    public async Task<IReadOnlyList<string>> ListContextsAsync(CancellationToken cancellation = default) =>
        [.. ReadStrings(await _service.GetAsync("contexts", cancellation).ConfigureAwait(false))];

    /// <param name="level">A subject, or what <see cref="SchemaContexts.LevelOf"/> returns.</param>
    public async Task<SettingValue> GetAsync(
        RegistrySetting setting, string level, CancellationToken cancellation = default)
    {
        var inForce = await _service.GetAsync($"{BuildSettingPath(setting, level)}?defaultToGlobal=true", cancellation)
            .ConfigureAwait(false);
        var effectiveValue = (string?)inForce?[setting.Responded] ?? setting.Values[0];
        var ownSettings = await GetOwnSettingsAsync(setting, level, cancellation).ConfigureAwait(false);
        return new SettingValue(effectiveValue, (string?)ownSettings?[setting.Responded]);
    }

    /// <param name="level">As in <see cref="GetAsync"/>.</param>
    /// <param name="value">One of the setting's values; null to inherit from the parent level.</param>
    public async Task SetAsync(
        RegistrySetting setting, string level, string? value, CancellationToken cancellation = default)
    {
        var path = BuildSettingPath(setting, level);
        if (value is null)
        {
            // DELETE removes all settings at this level, including rules and metadata. Use it only if this setting is
            // the only one; otherwise PUT a null value below.
            var ownSettings = await GetOwnSettingsAsync(setting, level, cancellation).ConfigureAwait(false);
            if (ownSettings is null or { Count: <= 1 })
            {
                if (ownSettings?[setting.Responded] is not null)
                {
                    await _service.SendAsync(HttpMethod.Delete, path, null, cancellation).ConfigureAwait(false);
                }

                return;
            }
        }

        // Without force, switching to IMPORT fails if schemas exist. It also permanently erases soft-deleted schemas,
        // which records may still need.
        if (value == RegistrySetting.Import)
        {
            path += "?force=true";
        }

        var body = new JsonObject { [setting.RequestPropertyName] = value };
        await _service.SendAsync(HttpMethod.Put, path, body, cancellation).ConfigureAwait(false);
    }

    /// <returns>Null if the subject was deleted after it was listed.</returns>
    private async Task<SubjectSummary?> ReadSummaryAsync(string subject, CancellationToken cancellation)
    {
        try
        {
            var latest = await GetVersionAsync(subject, null, cancellation).ConfigureAwait(false);
            var versions = await ListVersionsAsync(subject, cancellation).ConfigureAwait(false);
            var compatibility =
                await GetAsync(RegistrySetting.Compatibility, subject, cancellation).ConfigureAwait(false);
            var mode = await GetAsync(RegistrySetting.Mode, subject, cancellation).ConfigureAwait(false);
            return new SubjectSummary(subject, latest.Type, versions.Count, latest.Version, compatibility, mode);
        }
        catch (ServiceException e) when (e.IsNotFound)
        {
            return null;
        }
    }

    private async Task<JsonArray> GetArrayAsync(string path, CancellationToken cancellation)
    {
        var response = await _service.GetAsync(path, cancellation).ConfigureAwait(false);
        return response?.AsArray() ?? [];
    }

    private async Task<JsonObject?> GetOwnSettingsAsync(
        RegistrySetting setting, string level, CancellationToken cancellation)
    {
        try
        {
            return await _service.GetAsync(BuildSettingPath(setting, level), cancellation).ConfigureAwait(false)
                as JsonObject;
        }
        catch (ServiceException e) when (e.IsNotFound)
        {
            return null;
        }
    }

    private static string BuildSettingPath(RegistrySetting setting, string level) =>
        level.Length == 0 ? setting.Path : $"{setting.Path}/{EscapeForUrl(level)}";

    public static JsonObject Body(string type, string text, IReadOnlyList<SchemaReference> references)
    {
        // Send optional members only if needed: older registries know only "schema", and accept only Avro.
        var body = new JsonObject { ["schema"] = text };
        if (type != Avro)
        {
            body["schemaType"] = type;
        }

        if (references.Count > 0)
        {
            body["references"] = new JsonArray(
                [.. references.Select(reference =>
                    new JsonObject
                    {
                        ["name"] = reference.Name,
                        ["subject"] = reference.Subject,
                        ["version"] = reference.Version,
                    })]);
        }

        return body;
    }

    private static IReadOnlyList<SchemaReference> ReadReferences(JsonNode? references) =>
        [
            .. (references as JsonArray ?? [])
                .Select(
                    node => new SchemaReference(
                        (string)node!["name"]!, (string)node["subject"]!, node["version"]!.GetValue<int>()))
        ];

    private static IEnumerable<string> ReadStrings(JsonNode? array) =>
        (array as JsonArray ?? []).Select(text => (string?)text).OfType<string>();

    private static string EscapeForUrl(string text) => Uri.EscapeDataString(text);
}
