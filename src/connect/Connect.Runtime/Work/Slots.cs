namespace Milena.Connect.Runtime;

/// <summary>
/// Maps a connector or task to a slot. Each slot is a partition of the offsets topic, and the workers divide the slots
/// as a consumer group.
/// </summary>
/// <remarks>
/// A job's slot never changes, so a job moves only with its slot, when a worker joins or leaves. The tasks of one
/// connector get consecutive slots, which spreads them over the workers.
/// </remarks>
internal static class Slots
{
    private const uint FnvOffsetBasis = 2166136261;
    private const uint FnvPrime = 16777619;

    public static int Of(JobId job, int count)
    {
        // FNV-1a, because all workers must compute the same hash.
        var hash = job.Connector.Aggregate(FnvOffsetBasis, (hash, letter) => (hash ^ letter) * FnvPrime);

        // The connector takes the first slot, and its tasks the following ones.
        var position = job.Task is { } task ? task + 1 : 0;
        return (int)((hash + (uint)position) % (uint)count);
    }
}
