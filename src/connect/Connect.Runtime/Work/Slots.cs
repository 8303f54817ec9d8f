namespace Milena.Connect.Runtime;

/// <summary>Which part of the work a connector or a task belongs to. Each part is a partition of the topic of offsets, and the workers share these out as a consumer group does.</summary>
/// <remarks>A job keeps its slot for good, so that only those move whose worker comes or goes. The tasks of one connector lie in slots one after the other, and so on different workers.</remarks>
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
