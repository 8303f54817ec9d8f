using Milena.Client;

namespace Milena.Streams;

/// <summary>Keeps the values that a source has decrypted out of internal topics that do not encrypt.</summary>
/// <remarks>
/// The application's functions can copy a field anywhere, so all internal topics of the source's subtopology count.
/// </remarks>
internal sealed class PlaintextGuard(Topology topology, SourceDefinition source, string applicationId)
{
    /// <summary>Call it before the first decrypted record is processed. It blocks while it asks the registry.</summary>
    /// <exception cref="StreamsException">An internal topic would store the data in clear.</exception>
    public void CheckInternalTopics(IDecryptingSerde serde, string sourceTopic, bool isKey)
    {
        var clearTopics = ListInternalTopics()
            .Except(topology.PlaintextTopics)
            .Where(topic => !IsEncrypted(serde, $"{applicationId}-{topic}", isKey))
            .ToList();
        if (clearTopics.Count > 0)
        {
            throw new StreamsException(
                $"The application decrypts records of {sourceTopic}, and could store them in clear in these internal "
                + $"topics: {string.Join(", ", clearTopics)}. Give each a subject that encrypts, such as "
                + $"{applicationId}-{clearTopics[0]}-{(isKey ? "key" : "value")}. If one gets no secret data, name it "
                + $"in {nameof(Topology)}.{nameof(Topology.AllowPlaintext)}.");
        }
    }

    private static bool IsEncrypted(IDecryptingSerde serde, string topic, bool isKey)
    {
        try
        {
            return serde.IsEncryptedAsync(topic, isKey).AsTask().GetAwaiter().GetResult();
        }
        catch (Exception e)
        {
            throw new SerdeNotReadyException($"The rules of {topic} cannot be read: {e.Message}", e);
        }
    }

    /// <returns>The names without the application id.</returns>
    private IEnumerable<string> ListInternalTopics()
    {
        // Every subtopology can read a global table.
        var nodes = Subtopology.SplitTopology(topology)
            .Where(subtopology => source.IsGlobal || subtopology.Nodes.Contains(source))
            .SelectMany(subtopology => subtopology.Nodes)
            .ToList();
        var repartitionTopics = nodes.OfType<SinkDefinition>()
            .Select(sink => sink.Topic)
            .OfType<string>()
            .Where(topology.InternalTopics.ContainsKey);
        var changelogs = nodes.SelectMany(node => node.Stores)
            .Where(store => topology.Stores[store] is { IsLogged: true, IsGlobal: false })
            .Select(store => $"{store}-changelog");
        return repartitionTopics.Concat(changelogs);
    }
}
