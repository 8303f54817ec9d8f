namespace Milena.Connect.Runtime;

/// <summary>
/// Maps a connector or task to a slot. Each slot is a partition of the offsets topic, and the workers divide the slots as a consumer group.
/// </summary>
/// <remarks>
/// A job's slot never changes, so a job moves only with its slot, when a worker joins or leaves. The tasks of one connector get consecutive slots,
/// which spreads them over the workers.
/// </remarks>
internal static class Slots
{
    private const uint Seed = 2166136261;
    private const uint Prime = 16777619;

    public static int Of(JobId job, int count)
    {
        var hash = job.Connector.Aggregate(Seed, (hash, letter) => (hash ^ letter) * Prime);
        return (int)((hash + (uint)(job.Task + 1 ?? 0)) % (uint)count);
    }
}
