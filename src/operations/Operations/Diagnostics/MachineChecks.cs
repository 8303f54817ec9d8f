using System.Globalization;
using Milena.Model;

namespace Milena.Operations.Diagnostics;

internal sealed class OpenFiles : ICheck
{
    /// <summary>Each partition needs several files, and each connection one. Kafka's manual recommends this limit.</summary>
    private const long Enough = 100_000;

    private const long Few = 4096;

    public IEnumerable<Finding> Check(Facts facts) => facts.Machine?.OpenFiles is { } limit and < Enough
        ? [
            new(
                limit < Few ? Danger.Serious : Danger.Warning,
                $"A process may have {limit} files open. A broker that needs more cannot write.",
                $"Raise the limit to {Enough}: LimitNOFILE in a systemd unit, 'ulimit -n' in a shell.")
        ]
        : [];
}

/// <summary>Finds disks so full that their broker takes no records there any more.</summary>
internal sealed class RefusedRecords : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        from directory in broker.Directories
            // A broker that has begun to refuse waits for more than its reserve, so its own word counts where it gives one.
        where !directory.HasFailed && (broker.Report?.FullDirectories.Contains(directory.Path) ?? directory.FreeBytes < directory.ReservedBytes)
        select new Finding(
            Danger.Serious,
            $"Broker {broker.Id} refuses records for the partitions in {directory.Path}: its disk has {directory.FreeBytes >> 20} MiB free, "
                + $"and {DiskReserve.Setting} keeps {directory.ReservedBytes >> 20} MiB.",
            ChooseRemedy(directory))
        {
            About = $"{broker.Id} {directory.Path}",
            Subject = Subject.Broker(broker.Id),
            Symptoms = [new(SymptomKind.DiskFull, broker.Id, directory.Path), .. Refusing(facts, broker, directory)],
        };

    private static string ChooseRemedy(DirectoryFacts directory) => directory.FreeBytes / 2 > directory.ReservedBytes
        ? $"Check the disk's inodes with 'df -i', and the disk quota of the node's user. {FullDisks.Remedy}"
        : FullDisks.Remedy;

    /// <summary>Only leaders refuse, and the reserve is kept for the brokers' own topics.</summary>
    private static IEnumerable<Symptom> Refusing(Facts facts, BrokerFacts broker, DirectoryFacts directory) => facts.Partitions()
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

    private const double Little = 0.05, Some = 0.15;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Week = TimeSpan.FromDays(7);

    public IEnumerable<Finding> Check(Facts facts)
    {
        var own = facts.Machine?.Data is { } data
            ? [(Place: $"of {data.Directory}", data.TotalBytes, data.FreeBytes, Growth: 0d, Subject: null)]
            : Array.Empty<(string Place, long TotalBytes, long FreeBytes, double Growth, Subject? Subject)>();
        var reported = facts.Brokers.SelectMany(
            broker => broker.Directories.Where(directory => directory is { HasFailed: false, TotalBytes: > 0, FreeBytes: not null })
            .Select(directory =>
                (Place: $"of {directory.Path} of broker {broker.Id}", TotalBytes: directory.TotalBytes!.Value, FreeBytes: directory.FreeBytes!.Value,
                    Growth: directory.GrowthPerHour ?? 0, Subject: (Subject?)Subject.Broker(broker.Id))));
        foreach (var (place, total, free, growth, subject) in own.Concat(reported))
        {
            var share = (double)free / total;
            var left = growth > 0 ? TimeSpan.FromHours(Math.Min(free / growth, 1e6)) : TimeSpan.MaxValue;
            if (share < Some || left < Week)
            {
                var lasts = left == TimeSpan.MaxValue
                    ? ""
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $", which lasts {(left < Day ? $"{left.TotalHours:0.#} hours" : $"{left.TotalDays:0} days")} at the rate of the last hour");
                yield return new(
                    share < Little || left < Day ? Danger.Serious : Danger.Warning,
                    string.Create(CultureInfo.InvariantCulture, $"The volume {place} has {share:P0} free{lasts}."),
                    Remedy)
                { About = place, Subject = subject };
            }
        }
    }
}

internal sealed class FileSystems : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Machine?.Data is not { } data ? [] : data.FileSystem switch
    {
        "tmpfs" or "ramfs" =>
            [new(Danger.Serious, $"{data.Directory} lies in memory ({data.FileSystem}): a restart of the machine deletes it.", "Move it to a disk.")],
        "overlay" or "overlayfs" =>
            [new(Danger.Serious, $"{data.Directory} lies in the container's own layer: it is deleted with the container.", "Mount a volume there.")],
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
    private const double Little = 0.1;

    public IEnumerable<Finding> Check(Facts facts) =>
        facts.Machine is { MemoryBytes: > 0 and var all, AvailableBytes: { } free } && free < all * Little
        ? [
            new(
                Danger.Warning,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The machine has {(double)free / all:P0} of its memory available. Consumers then read from the disk."),
                "Move other programs away, or add memory.")
        ]
        : [];
}

internal sealed class HugePages : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Machine?.HugePages == "always"
        ? [
            new(
                Danger.Notice,
                "Transparent huge pages are always on: processes pause while the system makes them, and take more memory.",
                "Write madvise to /sys/kernel/mm/transparent_hugepage/enabled.")
        ]
        : [];
}
