using System.Globalization;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Kafka's names for the files and folders of a log directory.</summary>
public static class LogFiles
{
    public const string LogSuffix = ".log";
    public const string IndexSuffix = ".index";
    public const string TimeIndexSuffix = ".timeindex";
    public const string TransactionIndexSuffix = ".txnindex";
    public const string SnapshotSuffix = ".snapshot";
    public const string DeletedSuffix = ".deleted";
    public const string CleanedSuffix = ".cleaned";
    public const string SwapSuffix = ".swap";
    public const string DamagedSuffix = ".damaged";
    public const string TemporarySuffix = ".tmp";
    public const string LeaderEpochs = "leader-epoch-checkpoint";
    public const string Metadata = "partition.metadata";

    /// <summary>Holds <see cref="LogCompaction.PurgedOffset"/>. Kafka has no such file, and ignores it.</summary>
    public const string PurgedOffset = "purged-offset-checkpoint";

    /// <summary>Holds <see cref="LogCompaction.CopiedEnd"/>. Kafka ignores it.</summary>
    public const string CopiedCompaction = "copied-compaction-checkpoint";

    /// <summary>Holds <see cref="Log.LastStartOver"/>. Kafka ignores it.</summary>
    public const string StartOver = "start-over-checkpoint";

    /// <summary>Holds <see cref="Log.UncheckedEnd"/>. Kafka ignores it.</summary>
    public const string UncheckedEnd = "unchecked-end-checkpoint";

    /// <summary>Holds the <see cref="LogSummary"/>.</summary>
    public const string Summary = "log-summary";

    /// <summary>A folder that waits for its removal: <c>topic-0.{32 hex digits}-delete</c>.</summary>
    public const string DeletedFolderSuffix = "-delete";

    /// <summary>A folder that the metadata did not know: <c>topic-0.{32 hex digits}-stray</c>.</summary>
    public const string StrayFolderSuffix = "-stray";

    /// <summary>A replica that moves between log directories: <c>topic-0.{32 hex digits}-future</c>.</summary>
    public const string FutureFolderSuffix = "-future";

    internal const int MaxFolderName = 255;

    private const int OffsetDigits = 20;

    /// <summary>No topic's name has this character.</summary>
    private const char NumberSeparator = '+';

    public static string Name(long baseOffset, string suffix) =>
        baseOffset.ToString("D" + OffsetDigits, CultureInfo.InvariantCulture) + suffix;

    public static string Path(string folder, long baseOffset, string suffix) =>
        System.IO.Path.Combine(folder, Name(baseOffset, suffix));

    /// <summary>The offset in a name such as <c>00000000000000000042.log</c>.</summary>
    public static bool TryParse(string path, string suffix, out long offset)
    {
        offset = 0;
        var name = System.IO.Path.GetFileName(path.AsSpan());
        return name.Length == OffsetDigits + suffix.Length
            && name.EndsWith(suffix, StringComparison.Ordinal)
            && long.TryParse(name[..OffsetDigits], NumberStyles.None, CultureInfo.InvariantCulture, out offset);
    }

    /// <summary>The name to rename a partition's folder to before its files are deleted.</summary>
    public static string DeletedFolder(TopicPartition topicPartition, Guid unique) =>
        CreateMarkedFolderName(topicPartition, unique, DeletedFolderSuffix);

    public static string StrayFolder(TopicPartition topicPartition, Guid unique) =>
        CreateMarkedFolderName(topicPartition, unique, StrayFolderSuffix);

    /// <summary>
    /// The folder of a future replica. The name is never shortened, because the partition is parsed from it: see
    /// <see cref="CanNameFutureFolder"/>.
    /// </summary>
    public static string FutureFolder(TopicPartition topicPartition, Guid unique) =>
        $"{topicPartition}.{unique:N}{FutureFolderSuffix}";

    /// <summary>Whether the partition's name is short enough for the name of a future folder.</summary>
    public static bool CanNameFutureFolder(TopicPartition topicPartition) =>
        FutureFolder(topicPartition, Guid.Empty).Length <= MaxFolderName;

    /// <summary>
    /// An alternative folder name, such as <c>1+ORDERS-0</c>, for when the file system cannot use the plain name.
    /// </summary>
    internal static string NumberedFolder(string name, int number) => $"{number}{NumberSeparator}{name}";

    /// <summary>Parses the partition from the name of a replica's or a future replica's folder.</summary>
    public static bool TryParseFolder(string name, out TopicPartition topicPartition, out bool isFuture)
    {
        isFuture = IsMarked(name, FutureFolderSuffix);
        if (isFuture)
        {
            name = name[..name.LastIndexOf('.')];
        }

        var separator = name.IndexOf(NumberSeparator);
        var isNumbered = separator > 0 && !name.AsSpan(0, separator).ContainsAnyExceptInRange('0', '9');
        if (isNumbered)
        {
            name = name[(separator + 1)..];
        }

        return TopicPartition.TryParse(name, out topicPartition) && topicPartition.ToString() == name;
    }

    /// <summary>
    /// Whether a name is <c>topic-partition.{32 hex digits}</c> plus the suffix. A user's topic that only ends with the
    /// suffix does not match.
    /// </summary>
    internal static bool IsMarked(string name, string suffix)
    {
        const int UniqueDigits = 32;
        if (!name.EndsWith(suffix, StringComparison.Ordinal))
        {
            return false;
        }

        var stem = name.AsSpan(0, name.Length - suffix.Length);
        var dot = stem.LastIndexOf('.');
        if (dot <= 0)
        {
            return false;
        }

        var uniqueId = stem[(dot + 1)..];
        return uniqueId.Length == UniqueDigits && !uniqueId.ContainsAnyExcept("0123456789abcdef");
    }

    private static string CreateMarkedFolderName(TopicPartition topicPartition, Guid unique, string mark)
    {
        var suffix = $"-{topicPartition.Partition}.{unique:N}{mark}";
        var topic = topicPartition.Topic;
        return topic[..Math.Min(topic.Length, MaxFolderName - suffix.Length)] + suffix;
    }
}
