using Milena.Client;
using Milena.Operations.Mirrors.Services;
using Milena.Operations.Services;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Gives source connectors at the mirror's source the offsets of their copies here. With their own, they would write
/// again what has flowed back, or skip what was set aside.
/// </summary>
/// <param name="topics">The topics that are being handed back. The source has all their records.</param>
internal sealed class ConnectorReturn(
    MirrorContext context, IReadOnlyList<MirrorTopic> topics, JsonService sourceWorker, JsonService localWorker)
{
    private Dictionary<string, ListedConnector>? _originals;

    /// <returns>The original, if it now has the copy's offsets.</returns>
    /// <exception cref="MirrorRejectedException">One of the two connectors must be stopped first.</exception>
    public async Task<ListedConnector?> ReturnOffsetsAsync(ListedConnector copy, CancellationToken cancellation)
    {
        var outputs = await ReadOutputsAsync(copy, cancellation);
        var isAffected = topics.Any(topic => outputs.Contains(topic.Name));
        if (!isAffected || await FindOriginalAsync(copy, cancellation) is not { } original)
        {
            return null;
        }

        // The offsets go with the last of the connector's topics.
        var returnedTopics = context.Topics.Where(topic => topic.State == MirrorState.Following).Concat(topics);
        if (!outputs.IsSubsetOf(returnedTopics.Select(topic => topic.Name)))
        {
            return null;
        }

        if (!copy.IsStopped || !original.IsStopped)
        {
            var place = copy.IsStopped ? "at the source" : "here";
            throw new MirrorRejectedException(
                $"The offsets of the connector {copy.Name} must go back. Stop it {place}, and repeat the command: "
                + $"milena connect stop {copy.Name}");
        }

        // A worker reports a connector as stopped before its tasks have stored their last offsets.
        await Task.Delay(context.Settings.SwitchQuiet, context.Time, cancellation);
        var offsets = await copy.ReadOffsetsAsync(localWorker, cancellation);
        await ConnectorOffsetCopy.WriteOffsetsAsync(original, sourceWorker, offsets, isCopy: false, cancellation);
        return original;
    }

    /// <summary>The topics whose records no longer match the original's offsets.</summary>
    private async Task<HashSet<string>> ReadOutputsAsync(ListedConnector copy, CancellationToken cancellation)
    {
        var allTopics = context.Topics.Select(topic => topic.Name);
        var outputs = new HashSet<string>();
        var wasReleased = copy.Mark is null;
        if (wasReleased)
        {
            outputs.UnionWith(await copy.ReadTopicsAsync(localWorker, cancellation) ?? allTopics);
        }

        var wasSetAside = topics.Any(topic => topic.IsForced && topic.Progress.SetAsideEpoch >= 0);
        if (wasSetAside && await FindOriginalAsync(copy, cancellation) is { } original)
        {
            outputs.UnionWith(await original.ReadTopicsAsync(sourceWorker, cancellation) ?? allTopics);
        }

        return outputs;
    }

    private async Task<ListedConnector?> FindOriginalAsync(ListedConnector copy, CancellationToken cancellation)
    {
        _originals ??= await ListedConnector.ListAsync(sourceWorker, cancellation);
        return _originals.GetValueOrDefault(copy.Name);
    }
}
