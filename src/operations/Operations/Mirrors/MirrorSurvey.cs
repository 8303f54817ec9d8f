using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Reads mirror states for health checks, metrics and the flow diagram, which must also work without mirror support.
/// </summary>
public static class MirrorSurvey
{
    /// <returns>
    /// An empty listing without an error if the brokers do not support mirrors, or the client is not authorized.
    /// </returns>
    public static async Task<Listing<MirrorStatus>> SurveyMirrorsAsync(
        this AdminClient admin, TimeSpan timeout, CancellationToken cancellation = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            return new(await admin.MirrorStatusAsync(name: null, deadline.Token).ConfigureAwait(false));
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.ClusterAuthorizationFailed)
        {
            return new([]);
        }
        catch (Exception e)
            when (e is ClientException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return new(
                [],
                e is ClientException ? e.Message : $"the brokers have not responded within {timeout.TotalSeconds} s.");
        }
    }

    /// <summary>Whether the topic's records come from the source. Clients cannot write to it then.</summary>
    public static bool IsFromSource(this MirrorTopicStatus topic) =>
        topic.State is MirrorState.Following or MirrorState.CatchingUp or MirrorState.Sealing;

    /// <summary>Whether clients can write to the topic.</summary>
    public static bool IsWritable(this MirrorTopicStatus topic) =>
        topic.State is MirrorState.Switched or MirrorState.Returning;

    /// <summary>
    /// The time since the topic was last caught up, even while the source is unreachable; null if unknown.
    /// </summary>
    public static TimeSpan? SinceInStep(this MirrorTopicStatus topic)
    {
        if (topic.TimeBehind is not null || !topic.IsFromSource())
        {
            return topic.TimeBehind;
        }

        var partitions = topic.Description.Partitions;
        var haveAllCaughtUp = partitions.Count(partition => partition.CaughtUpAgo is not null)
            == topic.Description.PartitionCount;
        return haveAllCaughtUp ? partitions.Max(partition => partition.CaughtUpAgo) : null;
    }

    /// <summary>The partitions that should get records from the source, and get none because of an error.</summary>
    public static IReadOnlyList<MirrorPartition> Stopped(this MirrorTopicStatus topic)
    {
        if (!topic.IsFromSource() || topic.Description.IsPaused)
        {
            return [];
        }

        return [.. topic.Description.Partitions.Where(partition => partition.Error is not null)];
    }
}
