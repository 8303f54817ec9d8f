using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Operations.Mirrors.Services;
using Milena.Operations.Services;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Decides when a sink that has run here becomes a copy again.</summary>
/// <remarks>
/// That happens only after the failback. Earlier, the original's old offsets would replace those that must go back.
/// </remarks>
internal sealed class SinkReturn(MirrorContext context, JsonService localWorker)
{
    /// <summary>Whether the sink was stopped for the failback of these topics.</summary>
    public async Task<bool> IsAffectedAsync(
        ListedConnector sink, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        if (sink is not { IsStopped: true, Mark: null })
        {
            return false;
        }

        var inputs = await ReadInputsAsync(sink, cancellation);
        return topics.Any(topic => inputs.Contains(topic.Name));
    }

    /// <summary>Whether all topics of the sink follow the source.</summary>
    public async Task<bool> IsCompleteAsync(ListedConnector sink, CancellationToken cancellation)
    {
        var inputs = await ReadInputsAsync(sink, cancellation);
        var following = context.Topics.Where(topic => topic.State == MirrorState.Following);
        return inputs.IsSubsetOf(following.Select(topic => topic.Name));
    }

    private async Task<HashSet<string>> ReadInputsAsync(ListedConnector sink, CancellationToken cancellation)
    {
        if (sink.ConfiguredTopics is { Length: > 0 } topics)
        {
            return [.. topics];
        }

        var offsets = await sink.ReadOffsetsAsync(localWorker, cancellation);
        return [.. offsets.Keys.Select(partition => (string)JsonNode.Parse(partition)!["kafka_topic"]!)];
    }
}
