using System.Net.Http.Json;
using System.Text.Json;
using Milena.Data.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests;

/// <summary>Registers schemas over HTTP for tests.</summary>
internal static class RegisteredSchemas
{
    /// <summary>Registers a schema. Like a real client, retries while the registry cannot reach its topic.</summary>
    /// <returns>The schema's id.</returns>
    public static async Task<int> AddAsync<T>(HttpClient http, InProcessCluster cluster, string path, T schema)
    {
        JsonElement response = default;
        await Wait.UntilAsync(
            () => TryPost(http, new Uri(cluster[1].AddressOf(RegistryModule.Port)!, path), schema, out response),
            () => "the registry takes a schema");
        return response.GetProperty("id").GetInt32();
    }

    private static bool TryPost<T>(HttpClient http, Uri address, T schema, out JsonElement result)
    {
        using var response = http.PostAsJsonAsync(address, schema).GetAwaiter().GetResult();
        result = response.Content.ReadFromJsonAsync<JsonElement>().GetAwaiter().GetResult();
        return (int)response.StatusCode < 500;
    }
}
