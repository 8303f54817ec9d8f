using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>The parsed settings of a task that reads files from a folder.</summary>
/// <param name="Pattern">Selects files by name; null to select them by the usual extensions of the format.</param>
/// <param name="MinimumAge">Null if the user has not set it.</param>
/// <param name="IsTolerant">Whether bad records are left out and the rest of their file is read.</param>
internal sealed record SpoolSettings(
    string Topic,
    string Input,
    string Finished,
    string Error,
    Regex? Pattern,
    CleanupPolicy Cleanup,
    TimeSpan? MinimumAge,
    bool IsTolerant)
{
    private static readonly TimeSpan DefaultMinimumAge = TimeSpan.FromSeconds(2);

    public required int BatchSize { get; init; }

    public required TimeSpan EmptyWait { get; init; }

    public required bool WalksFolders { get; init; }

    public required bool KeepsFolders { get; init; }

    public required bool HaltsOnError { get; init; }

    public required bool HasHeaders { get; init; }

    public required string FlagExtension { get; init; }

    public required IReadOnlyList<FileOrder> Order { get; init; }

    public required TimestampMode Timestamps { get; init; }

    public required (int Index, int Count) Task { get; init; }

    /// <summary>
    /// Whether the finished folder is the input folder. Finished files then stay in place, because a moved file would
    /// be read again.
    /// </summary>
    public bool FinishesInPlace { get; private init; }

    /// <summary>
    /// Whether the error folder is the input folder. Bad files then stay in place, because a moved file would be read
    /// again.
    /// </summary>
    public bool RejectsInPlace => ResolveLinks(Error) == ResolveLinks(Input);

    /// <summary>Whether a finished file that is found again unchanged is put away without being read.</summary>
    public bool RequiresExactlyOnce { get; private init; }

    public TimeSpan AgeToRead => MinimumAge ?? DefaultMinimumAge;

    public bool MovesFiles => Cleanup is CleanupPolicy.MOVE or CleanupPolicy.MOVEBYDATE;

    public static SpoolSettings FromConfig(ConfigValues config, string connector)
    {
        var input = Path.TrimEndingDirectorySeparator(Path.GetFullPath(config.GetString(SpoolConfig.Input)));
        var topic = FindNonEmpty(SpoolConfig.Topic) ?? connector;
        var finished = ResolveFolder(SpoolConfig.Finished, "finished");
        var error = ResolveFolder(SpoolConfig.Error, "error");
        var pattern = FindNonEmpty(SpoolConfig.Pattern) is { } text ? SpoolConfig.ToRegex(text) : null;
        var cleanup = Enum.Parse<CleanupPolicy>(config.GetString(SpoolConfig.Cleanup), ignoreCase: true);
        TimeSpan? minimumAge = config.Find(SpoolConfig.MinimumAge) is null
            ? null
            : config.GetMs(SpoolConfig.MinimumAge);
        var tolerance = config.Settings.GetValueOrDefault("errors.tolerance")?.Trim();
        var isTolerant = "all".Equals(tolerance, StringComparison.OrdinalIgnoreCase);
        var exactlyOnce = config.Settings.GetValueOrDefault("exactly.once.support")?.Trim();
        var settings = new SpoolSettings(topic, input, finished, error, pattern, cleanup, minimumAge, isTolerant)
        {
            BatchSize = config.GetInt(SpoolConfig.BatchSize),
            EmptyWait = config.GetMs(SpoolConfig.EmptyWait),
            WalksFolders = config.GetBoolean(SpoolConfig.WalkRecursively),
            KeepsFolders = config.GetBoolean(SpoolConfig.KeepFolders),
            HaltsOnError = config.GetBoolean(SpoolConfig.HaltOnError),
            HasHeaders = config.GetString(SpoolConfig.Metadata).Equals("HEADERS", StringComparison.OrdinalIgnoreCase),
            FlagExtension = config.GetString(SpoolConfig.FlagExtension),
            Order =
            [
                .. config.GetList(SpoolConfig.Order).Select(name => Enum.Parse<FileOrder>(name, ignoreCase: true)),
            ],
            RequiresExactlyOnce = "required".Equals(exactlyOnce, StringComparison.OrdinalIgnoreCase),
            Timestamps = ReadTimestampMode(config),
            Task = (config.GetInt(SpoolConfig.TaskIndex), config.GetInt(SpoolConfig.TaskCount)),
        };
        var wouldListMovedFiles = cleanup switch
        {
            CleanupPolicy.MOVE => true,
            CleanupPolicy.MOVEBYDATE => settings.WalksFolders,
            _ => false,
        };
        if (wouldListMovedFiles && ResolveLinks(finished) == ResolveLinks(input))
        {
            return settings with { Cleanup = CleanupPolicy.NONE, FinishesInPlace = true };
        }

        return settings;

        string? FindNonEmpty(string name) => config.Find(name) is { Length: > 0 } value ? value : null;

        string ResolveFolder(string name, string defaultName) =>
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(FindNonEmpty(name) ?? Path.Combine(input, defaultName)));
    }

    private static TimestampMode ReadTimestampMode(ConfigValues config)
    {
        if (config.Find(SpoolConfig.TimestampMode) is { } mode)
        {
            return Enum.Parse<TimestampMode>(mode, ignoreCase: true);
        }

        var field = config.Settings.GetValueOrDefault(SchemaConfig.TimestampField);
        return string.IsNullOrEmpty(field) ? TimestampMode.PROCESS_TIME : TimestampMode.FIELD;
    }

    /// <summary>A folder's path with symbolic links resolved.</summary>
    private static string ResolveLinks(string folder)
    {
        if (Path.GetDirectoryName(folder) is not { } parent)
        {
            return folder;
        }

        var directory = new DirectoryInfo(Path.Combine(ResolveLinks(parent), Path.GetFileName(folder)));
        if (!directory.Exists || directory.LinkTarget is null)
        {
            return directory.FullName;
        }

        var target = directory.ResolveLinkTarget(returnFinalTarget: true)!;
        return ResolveLinks(Path.TrimEndingDirectorySeparator(target.FullName));
    }
}
