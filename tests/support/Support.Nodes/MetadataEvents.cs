using System.Runtime.CompilerServices;
using Milena.Host;
using Milena.Metadata.Image;

namespace Milena.Support.Nodes;

/// <summary>Waits for what a node learns from the metadata log, by the node's own notifications.</summary>
public static class MetadataEvents
{
    /// <summary>
    /// Completes with the first image of the node for which the condition holds, be it the present one.
    /// </summary>
    /// <param name="isExpected">Runs on the thread of the metadata log, so it must not wait.</param>
    public static Task<MetadataImage> WhenAsync(
        this MilenaNode node,
        Func<MetadataImage, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        var seen = new TaskCompletionSource<MetadataImage>(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Metadata.ObserveAll(change =>
        {
            try
            {
                if (!seen.Task.IsCompleted && isExpected(change.Image))
                {
                    seen.SetResult(change.Image);
                }
            }
            catch (Exception e)
            {
                // The error belongs to the test, and would end the node.
                seen.SetException(e);
            }
        });
        return seen.Task.InTime($"node {node.NodeId} applies metadata with {expected}");
    }

    /// <summary>Completes when the node names exactly these brokers to clients.</summary>
    public static Task WhenBrokersAreAsync(this MilenaNode node, params int[] ids) => node.WhenAsync(
        image =>
            image.Brokers.Values.Where(broker => !broker.Fenced).Select(broker => broker.Id).Order().SequenceEqual(ids),
        $"the brokers {string.Join(", ", ids)}");
}
