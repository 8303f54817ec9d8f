using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Mirrors for places that show them beside other things, and that must work on any cluster: checks, metrics, the flow.
/// </summary>
public static class MirrorSurvey
{
    /// <returns>
    /// No mirrors and no problem where the brokers do not have mirrors, or do not show them to this client.
    /// </returns>
    public static async Task<Listing<MirrorStatus>> SurveyMirrorsAsync(
        this AdminClient admin, TimeSpan timeout, CancellationToken cancellation = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            return new(await admin.MirrorStatusAsync(null, deadline.Token).ConfigureAwait(false));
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
    /// The time since the topic last had all records of its source, also while the source is away; null if it is not
    /// known.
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
