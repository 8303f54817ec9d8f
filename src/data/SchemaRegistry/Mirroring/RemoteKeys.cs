using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Keys;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>Reads and changes the encryption keys of a mirror's source, including softly deleted ones.</summary>
/// <remarks>
/// It asks only for keys that the source has listed. A source that mirrors this registry would pass a request for a
/// missing key back here.
/// </remarks>
internal sealed class RemoteKeys(RemoteRegistry registry)
{
    private const string KeksPath = "dek-registry/v1/keks";

    /// <summary>Large, because the source goes through all keys for each page.</summary>
    private const int PageSize = 20_000;

    public async Task<List<Kek>> ReadKeksAsync(Func<string, bool> isWanted, CancellationToken cancellation)
    {
        var keks = new List<Kek>();
        var names = await registry.ReadPagesAsync($"{KeksPath}?deleted=true", cancellation) ?? [];
        foreach (var name in names.Select(node => (string)node!).Distinct().Where(isWanted))
        {
            var json = await registry.FindAsync($"{GetKekPath(name)}?deleted=true&expand=true", cancellation);
            if (json?.Deserialize(RegistryJson.Relaxed.Kek) is { } kek)
            {
                keks.Add(kek with { Name = name, Deleted = kek.Deleted == true });
            }
        }

        return keks;
    }

    /// <summary>The data keys of the wanted subjects. One can be missed if another is deleted meanwhile.</summary>
    public async Task<List<Dek>> ListDeksAsync(string kek, Func<string, bool> isWanted, CancellationToken cancellation)
    {
        // A registry that does not know "expand" lists subjects instead of keys.
        var path = $"{GetKekPath(kek)}/deks?deleted=true&expand=true";
        var entries = await registry.ReadPagesAsync(path, cancellation, PageSize) ?? [];
        var deks = new ConcurrentQueue<Dek>(entries.OfType<JsonObject>().Select(json => ParseDek(kek, json)));
        await RemoteRegistry.RequestInParallelAsync(
            entries.OfType<JsonValue>().Select(subject => (string)subject!).Where(isWanted),
            async (subject, stop) => (await ReadDeksAsync(kek, subject, stop)).ForEach(deks.Enqueue),
            cancellation);
        return [.. deks.Where(dek => isWanted(dek.Subject!)).DistinctBy(dek => dek.Key)];
    }

    /// <summary>All versions and algorithms of one subject.</summary>
    public async Task<List<Dek>> ReadDeksAsync(string kek, string subject, CancellationToken cancellation)
    {
        var deks = new List<Dek>();
        foreach (var algorithm in KeyChanges.Algorithms)
        {
            foreach (var version in await ListVersionsAsync(kek, subject, algorithm, cancellation) ?? [])
            {
                var path = $"{GetVersionsPath(kek, subject)}/{version}?algorithm={algorithm}&deleted=true";
                if (await registry.FindAsync(path, cancellation) is { } json)
                {
                    deks.Add(ParseDek(kek, json));
                }
            }
        }

        return deks;
    }

    /// <summary>Whether the source lists the subject's versions without this one. A status 404 is no proof.</summary>
    public async Task<bool> IsGoneAsync(Dek dek, CancellationToken cancellation)
    {
        var versions = await ListVersionsAsync(dek.KekName!, dek.Subject!, dek.Algorithm!, cancellation);
        return versions is not null && !versions.Contains(dek.Version!.Value);
    }

    /// <returns>Whether a user has deleted this very key permanently; null if the source keeps no record.</returns>
    public async Task<bool?> WasErasedAsync(Dek dek, CancellationToken cancellation)
    {
        var path = $"{GetSubjectPath(dek.KekName!, dek.Subject!)}/erasures?hash={dek.ComputeErasureKey().Subject}";
        return await registry.FindAsync(path, cancellation) is JsonArray hashes ? hashes.Count > 0 : null;
    }

    public Task AddKekAsync(Kek kek, CancellationToken cancellation)
    {
        var body = JsonSerializer.SerializeToNode(kek with { Ts = null }, RegistryJson.Relaxed.Kek);
        return registry.SendAsync(HttpMethod.Post, KeksPath, body, cancellation);
    }

    public Task AddDekAsync(Dek dek, CancellationToken cancellation)
    {
        var request = dek.ToApiForm() with { KekName = null, Ts = null };
        var body = JsonSerializer.SerializeToNode(request, RegistryJson.Relaxed.Dek);
        return registry.SendAsync(HttpMethod.Post, $"{GetKekPath(dek.KekName!)}/deks", body, cancellation);
    }

    public async Task EraseDekAsync(Dek dek, CancellationToken cancellation)
    {
        var path = $"{GetVersionsPath(dek.KekName!, dek.Subject!)}/{dek.Version}?algorithm={dek.Algorithm}";

        // The path names only a version, which another key may have taken since the listing.
        var json = await registry.FindAsync($"{path}&deleted=true", cancellation);
        if (json is null || ParseDek(dek.KekName!, json).EncryptedKeyMaterial != dek.EncryptedKeyMaterial)
        {
            return;
        }

        if (dek.Deleted != true)
        {
            await registry.SendAsync(HttpMethod.Delete, path, body: null, cancellation);
        }

        // The source's writers have stopped at the cutover.
        await registry.SendAsync(HttpMethod.Delete, $"{path}&permanent=true&force=true", body: null, cancellation);
    }

    private async Task<List<int>?> ListVersionsAsync(
        string kek, string subject, string algorithm, CancellationToken cancellation)
    {
        var path = $"{GetVersionsPath(kek, subject)}?algorithm={algorithm}&deleted=true";
        var versions = await registry.ReadPagesAsync(path, cancellation);
        return versions?.ConvertAll(version => (int)version);
    }

    private static Dek ParseDek(string kek, JsonNode json)
    {
        var dek = json.Deserialize(RegistryJson.Relaxed.Dek);
        if (dek is not { Subject: not null, Version: not null, Algorithm: not null, EncryptedKeyMaterial: not null })
        {
            throw new HttpRequestException(
                "The source's schema registry lists a data key without its subject, version, algorithm or material.");
        }

        return dek.ToApiForm() with { KekName = kek, Deleted = dek.Deleted == true };
    }

    private static string GetKekPath(string kek) => $"{KeksPath}/{Uri.EscapeDataString(kek)}";

    private static string GetVersionsPath(string kek, string subject) => $"{GetSubjectPath(kek, subject)}/versions";

    private static string GetSubjectPath(string kek, string subject) =>
        $"{GetKekPath(kek)}/deks/{Uri.EscapeDataString(subject)}";
}
