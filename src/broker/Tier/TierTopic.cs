using System.Text.Json;
using System.Text.Json.Serialization;

namespace Milena.Tier;

/// <summary>
/// A topic's description beside its objects, as <c>{topic id}/topic.json</c>. It lets a cluster adopt the topic after
/// the loss of the metadata.
/// </summary>
/// <param name="Settings">Those that are set on the topic itself.</param>
public sealed record TierTopic(
    Guid Id, string Name, int Partitions, int ReplicationFactor, SortedDictionary<string, string> Settings)
{
    private const string FileName = "topic.json";

    /// <summary>The highest leader epoch in the names of the topic's objects. Only a listing sets it.</summary>
    [JsonIgnore]
    public int LeaderEpoch { get; init; }

    /// <summary>All described topics of a store, the most recently described first.</summary>
    /// <exception cref="InvalidDataException">A description is damaged.</exception>
    public static async Task<List<TierTopic>> ListAsync(ITierStore store, CancellationToken cancellation)
    {
        var stored = await store.ListAsync(prefix: "", cancellation).ConfigureAwait(false);
        var byFolder = stored.ToLookup(entry => entry.Name[..(entry.Name.LastIndexOf('/') + 1)]);
        var descriptions = stored.Where(entry => entry.Name.Split('/') is [_, FileName])
            .OrderByDescending(entry => entry.Written)
            .ThenBy(entry => entry.Name, StringComparer.Ordinal);
        var topics = new List<TierTopic>();
        foreach (var description in descriptions)
        {
            var bytes = new byte[description.Size];
            await store.ReadAsync(description.Name, 0, bytes, cancellation).ConfigureAwait(false);
            var topic = Parse(description.Name, bytes);
            var epochs = Enumerable.Range(0, topic.Partitions)
                .Select(partition => TierObject.FolderOf(topic.Id, partition))
                .SelectMany(folder => ListEpochs(folder, [.. byFolder[folder]]));
            topics.Add(topic with { LeaderEpoch = epochs.DefaultIfEmpty().Max() });
        }

        return topics;
    }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, TierTopicJson.Default.TierTopic);

    /// <summary>Writes the description, unless the store has it.</summary>
    public async Task StoreAsync(ITierStore store, CancellationToken cancellation)
    {
        var name = TierObject.FolderOf(Id) + FileName;
        var json = ToJson();
        if (!await HasContentAsync(store, name, json, cancellation).ConfigureAwait(false))
        {
            await store.PutAsync(name, new MemoryStream(json, writable: false), cancellation).ConfigureAwait(false);
        }
    }

    private static async Task<bool> HasContentAsync(
        ITierStore store, string name, byte[] content, CancellationToken cancellation)
    {
        var stored = new byte[content.Length + 1];
        try
        {
            var length = await store.ReadAsync(name, 0, stored, cancellation).ConfigureAwait(false);
            return stored.AsSpan(0, length).SequenceEqual(content);
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    private static IEnumerable<int> ListEpochs(string folder, IReadOnlyList<StoredObject> stored) =>
        TierObject.In(folder, stored).Select(tierObject => tierObject.LeaderEpoch)
            .Concat(TierStart.In(folder, stored).Select(start => start.LeaderEpoch));

    private static TierTopic Parse(string name, byte[] json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, TierTopicJson.Default.TierTopic)
                ?? throw new JsonException("It is empty.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"The object {name} in tiered storage is damaged: {e.Message}", e);
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(TierTopic))]
internal sealed partial class TierTopicJson : JsonSerializerContext;
