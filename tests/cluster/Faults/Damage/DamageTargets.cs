using Milena.Model;

namespace Milena.Faults.Damage;

/// <summary>The parts of a node's directories. A fault damages one file of each.</summary>
/// <remarks>
/// A file and the one from which it is restored are in the same part, because a node that loses both needs an operator.
/// </remarks>
public enum DirectoryPart
{
    LoadRecords,
    InternalRecords,
    PartitionFiles,
    DirectoryFiles,
    Quorum,
    QuorumIndexes,
    Identity,
}

/// <summary>A file or folder that can be damaged.</summary>
/// <param name="Kind">Files of one kind differ only in their partition and offset.</param>
/// <param name="Partition">Null outside the folders of partitions, and in that of the metadata log.</param>
public sealed record DamageTarget(string Path, DirectoryPart Part, string Kind, TopicPartition? Partition);

/// <summary>
/// Chooses the files to damage among all that a node has. In each part, the kind that was chosen least often comes
/// next.
/// </summary>
/// <param name="topic">The topic under load.</param>
public sealed class DamageTargets(string topic, Random random)
{
    private readonly Dictionary<(DirectoryPart Part, string Kind), int> _timesChosen = [];

    public IReadOnlyList<DamageTarget> Choose(
        IEnumerable<string> directories, IReadOnlyCollection<DirectoryPart> parts) =>
    [
        .. directories.SelectMany(ListTargetsInLogDirectory)
            .Where(target => parts.Contains(target.Part))
            .GroupBy(target => target.Part)
            .Select(part => ChooseOne([.. part])),
    ];

    private DamageTarget ChooseOne(List<DamageTarget> targets)
    {
        var kind = targets.GroupBy(target => (target.Part, target.Kind))
            .MinBy(sameKind => _timesChosen.GetValueOrDefault(sameKind.Key) + random.NextDouble())!;
        _timesChosen[kind.Key] = _timesChosen.GetValueOrDefault(kind.Key) + 1;
        return kind.ElementAt(random.Next(kind.Count()));
    }

    private IEnumerable<DamageTarget> ListTargetsInLogDirectory(string directory) =>
    [
        .. FilesOf(directory)
            .Select(path => new DamageTarget(path, PartOf(Path.GetFileName(path)), Path.GetFileName(path), null)),
        .. Directory.GetDirectories(directory).Order(StringComparer.Ordinal).SelectMany(ListTargetsInPartition),
    ];

    private List<DamageTarget> ListTargetsInPartition(string folder)
    {
        var files = FilesOf(folder);
        var segments = files.FindAll(path => Path.GetExtension(path) == ".log");
        // Damage in an empty partition would show little.
        if (!TopicPartition.TryParse(Path.GetFileName(folder), out var parsed) || !segments.Exists(HasBytes))
        {
            return [];
        }

        TopicPartition? partition = parsed.Topic == TopicNames.ClusterMetadata ? null : parsed;
        var recordsPart = parsed.Topic == topic ? DirectoryPart.LoadRecords : DirectoryPart.InternalRecords;
        DamageTarget Target(string path, DirectoryPart part, string kind) =>
            new(path, partition is null ? QuorumPartOf(kind) : part, kind, partition);
        string GetSegmentKind(string path) => path == segments[^1] ? "active segment" : "closed segment";
        static string GetFileKind(string path) =>
            Path.HasExtension(path) ? Path.GetExtension(path) : Path.GetFileName(path);
        return
        [
            Target(folder, recordsPart, "folder"),
            .. segments.Select(path => Target(path, recordsPart, GetSegmentKind(path))),
            .. files.Except(segments).Select(path => Target(path, DirectoryPart.PartitionFiles, GetFileKind(path))),
        ];
    }

    private static bool HasBytes(string path) => new FileInfo(path) is { Exists: true, Length: > 0 };

    private static DirectoryPart QuorumPartOf(string kind) =>
        kind is ".index" or ".timeindex" or ".snapshot" or "leader-epoch-checkpoint"
            ? DirectoryPart.QuorumIndexes
            : DirectoryPart.Quorum;

    private static DirectoryPart PartOf(string name) => name switch
    {
        "milena-quorum-checkpoint" => DirectoryPart.Quorum,
        _
            when name.StartsWith("meta.", StringComparison.Ordinal)
                || name.StartsWith("milena-", StringComparison.Ordinal) => DirectoryPart.Identity,
        _ => DirectoryPart.DirectoryFiles,
    };

    /// <summary>Without the lock, which has no content, and the files that a node never reads again.</summary>
    private static List<string> FilesOf(string folder) =>
    [
        .. Directory.GetFiles(folder)
            .Where(path => Path.GetExtension(path) is not (".lock" or ".deleted" or ".damaged" or ".tmp"))
            .Order(StringComparer.Ordinal),
    ];
}
