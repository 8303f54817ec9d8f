using System.Globalization;
using Milena.Platform;

namespace Milena.Operations.Diagnostics;

internal sealed class OpenFiles : ICheck
{
    /// <summary>
    /// Each partition needs several files, and each connection one. Kafka's manual recommends this limit.
    /// </summary>
    private const long RecommendedLimit = 100_000;

    private const long CriticalLimit = 4096;

    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.Machine?.OpenFiles is not { } limit || limit >= RecommendedLimit)
        {
            return [];
        }

        var danger = limit < CriticalLimit ? Danger.Serious : Danger.Warning;
        var finding = new Finding(
            danger,
            $"A process may have {limit} files open. A broker that needs more cannot write.",
            $"Raise the limit to {RecommendedLimit}: LimitNOFILE in a systemd unit, 'ulimit -n' in a shell.");
        return [finding];
    }
}

/// <summary>Finds disks so full that their broker takes no records there any more.</summary>
internal sealed class RefusedRecords : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from directory in broker.Directories
        where !directory.HasFailed && IsFull(broker, directory)
        select new Finding(
            Danger.Serious,
            $"Broker {broker.Id} refuses records for the partitions in {directory.Path}: its disk has {directory.FreeBytes >> 20} MiB free, "
                + $"and {DiskReserve.Setting} keeps {directory.ReservedBytes >> 20} MiB.",
            ChooseRemedy(directory))
        {
            About = $"{broker.Id} {directory.Path}",
            Subject = Subject.Broker(broker.Id),
            Symptoms =
            [
                new(SymptomKind.DiskFull, broker.Id, directory.Path),
                .. FindRefusingPartitions(facts, broker, directory),
            ],
        };

    private static bool IsFull(BrokerFacts broker, DirectoryFacts directory)
    {
        // Prefer the broker's report: once it refuses records, it waits until more than its reserve is free.
        if (broker.Report is { } report)
        {
            return report.FullDirectories.Contains(directory.Path);
        }

        return directory.FreeBytes < directory.ReservedBytes;
    }

    private static string ChooseRemedy(DirectoryFacts directory)
    {
        var hasAmpleSpace = directory.FreeBytes / 2 > directory.ReservedBytes;
        if (hasAmpleSpace)
        {
            return $"Check the disk's inodes with 'df -i', and the disk quota of the node's user. {FullDisks.Remedy}";
        }

        return FullDisks.Remedy;
    }

    /// <summary>Only leaders refuse, and the reserve is kept for the brokers' own topics.</summary>
    private static IEnumerable<Symptom> FindRefusingPartitions(
        Facts facts, BrokerFacts broker, DirectoryFacts directory) => facts.Partitions()
        .Where(partition => partition.State.Leader == broker.Id && !partition.Topic.Topic.IsInternal)
        .Select(partition => partition.Name)
        .Intersect(directory.Replicas.Where(replica => !replica.IsFuture).Select(replica => replica.Partition))
        .Select(partition => new Symptom(SymptomKind.DiskFull, Partition: partition));
}

/// <summary>Finds disks that are full, or soon will be.</summary>
internal sealed class FullDisks : ICheck
{
    /// <summary>Does not advise <c>retention.bytes</c>, which frees nothing in a partition with one segment.</summary>
    internal const string Remedy =
        "Enlarge the volume, move partitions to other brokers, or delete all records of a topic for good with 'milena topic empty TOPIC', "
        + "which frees their space within minutes. To find the largest topics: milena topic list --by-size";

    private const double SeriousFreeShare = 0.05;
    private const double WarningFreeShare = 0.15;

    /// <summary>Keeps the estimate for a slowly growing disk within the range of <see cref="TimeSpan"/>.</summary>
    private const double MaxHoursLeft = 1e6;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Week = TimeSpan.FromDays(7);

    public IEnumerable<Finding> Check(Facts facts)
    {
        foreach (var (place, total, free, growth, subject) in ListVolumes(facts))
        {
            var share = (double)free / total;
            var timeLeft = growth > 0 ? TimeSpan.FromHours(Math.Min(free / growth, MaxHoursLeft)) : TimeSpan.MaxValue;
            if (share < WarningFreeShare || timeLeft < Week)
            {
                var danger = share < SeriousFreeShare || timeLeft < Day ? Danger.Serious : Danger.Warning;
                var problem = string.Create(
                    CultureInfo.InvariantCulture,
                    $"The volume {place} has {share:P0} free{DescribeTimeLeft(timeLeft)}.");
                yield return new(danger, problem, Remedy) { About = place, Subject = subject };
            }
        }
    }

    private static IEnumerable<Volume> ListVolumes(Facts facts)
    {
        if (facts.Machine?.Data is { } data)
        {
            yield return new($"of {data.Directory}", data.TotalBytes, data.FreeBytes, GrowthPerHour: 0, Subject: null);
        }

        foreach (var broker in facts.Brokers)
        {
            foreach (var directory in broker.Directories)
            {
                if (directory is { HasFailed: false, TotalBytes: { } total and > 0, FreeBytes: { } free })
                {
                    var place = $"of {directory.Path} of broker {broker.Id}";
                    yield return new(place, total, free, directory.GrowthPerHour ?? 0, Subject.Broker(broker.Id));
                }
            }
        }
    }

    private static string DescribeTimeLeft(TimeSpan timeLeft)
    {
        if (timeLeft == TimeSpan.MaxValue)
        {
            return "";
        }

        var duration = timeLeft < Day ? $"{timeLeft.TotalHours:0.#} hours" : $"{timeLeft.TotalDays:0} days";
        return $", which lasts {duration} at the rate of the last hour";
    }

    private readonly record struct Volume(
        string Place, long TotalBytes, long FreeBytes, double GrowthPerHour, Subject? Subject);
}

internal sealed class FileSystems : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Machine?.Data is { } data ? CheckVolume(data) : [];

    private static IEnumerable<Finding> CheckVolume(VolumeFacts data) => data.FileSystem switch
    {
        "tmpfs" or "ramfs" =>
            [
                new(Danger.Serious, $"{data.Directory} lies in memory ({data.FileSystem}): a restart of the machine deletes it.", "Move it to a disk."),
            ],
        "overlay" or "overlayfs" =>
            [
                new(Danger.Serious, $"{data.Directory} lies in the container's own layer: it is deleted with the container.", "Mount a volume there."),
            ],
        "nfs" or "nfs4" or "cifs" or "smb2" or "smb3" =>
        [
            new(
                Danger.Warning,
                $"{data.Directory} lies on a network share ({data.FileSystem}), whose locks and delays brokers are not made for.",
                "Move it to a local disk with ext4 or XFS.")
        ],
        _ => [],
    };
}

internal sealed class FreeMemory : ICheck
{
    private const double MinAvailableShare = 0.1;

    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.Machine is not { MemoryBytes: { } total and > 0, AvailableBytes: { } free }
            || free >= total * MinAvailableShare)
        {
            return [];
        }

        var problem = string.Create(
            CultureInfo.InvariantCulture,
            $"The machine has {(double)free / total:P0} of its memory available. Consumers then read from the disk.");
        return [new(Danger.Warning, problem, "Move other programs away, or add memory.")];
    }
}

internal sealed class HugePages : ICheck
{
    public IEnumerable<Finding> Check(Facts facts)
    {
        if (facts.Machine?.HugePages != "always")
        {
            return [];
        }

        var finding = new Finding(
            Danger.Notice,
            "Transparent huge pages are always on: processes pause while the system makes them, and take more memory.",
            "Write madvise to /sys/kernel/mm/transparent_hugepage/enabled.");
        return [finding];
    }
}
