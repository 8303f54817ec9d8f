using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>The settings that all connectors for folders have, with the names of the Java spooldir connector.</summary>
internal static class SpoolConfig
{
    public const string Topic = "topic";
    public const string BatchSize = "batch.size";
    public const string EmptyWait = "empty.poll.wait.ms";
    public const string Input = "input.path";
    public const string Finished = "finished.path";
    public const string Error = "error.path";
    public const string Pattern = "input.file.pattern";
    public const string WalkRecursively = "input.path.walk.recursively";
    public const string Cleanup = "cleanup.policy";
    public const string KeepFolders = "cleanup.policy.maintain.relative.path";
    public const string HaltOnError = "halt.on.error";
    public const string MinimumAge = "file.minimum.age.ms";
    public const string Order = "files.sort.attributes";
    public const string FlagExtension = "processing.file.extension";
    public const string BufferBytes = "file.buffer.size.bytes";
    public const string TimestampMode = "timestamp.mode";
    public const string Metadata = "metadata.location";
    public const string Partitioner = "task.partitioner";
    public const string Charset = "file.charset";
    public const string TaskIndex = "task.index";
    public const string TaskCount = "task.count";

    public static readonly TimeSpan PatternTimeout = TimeSpan.FromSeconds(1);

    public static IEnumerable<ConfigKey> Keys() =>
    [
        new(Topic, ConfigType.String, "The topic to write to. Left out, it has the connector's name.")
        {
            Importance = ConfigImportance.High,
            Group = "General",
        },
        new(BatchSize, ConfigType.Int, "The most records that are handed on at once.")
        {
            Default = "1000",
            Importance = ConfigImportance.Low,
            Group = "General",
            FindProblem = AtLeast(1),
        },
        new(EmptyWait, ConfigType.Long, "The time between two looks into the folder while it has nothing new.")
        {
            Default = "500",
            Importance = ConfigImportance.Low,
            Group = "General",
            FindProblem = AtLeast(1),
        },
        new(Input, ConfigType.String, "The folder whose files are read.")
        {
            IsPath = true,
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = "File System",
            Width = ConfigWidth.Long,
            FindProblem = value => ((string)value).Length == 0 ? "String must be non-empty" : null,
        },
        new(Finished, ConfigType.String, "Where files go that have been read. Left out, it is the folder 'finished' in the input folder.")
        {
            IsPath = true,
            Importance = ConfigImportance.High,
            Group = "File System",
            Width = ConfigWidth.Long,
        },
        new(Error, ConfigType.String, "Where files go that cannot be read. Left out, it is the folder 'error' in the input folder.")
        {
            IsPath = true,
            Importance = ConfigImportance.High,
            Group = "File System",
            Width = ConfigWidth.Long,
        },
        new(Pattern, ConfigType.String,
            "A regular expression for the whole names of the files to read. Left out, names with the usual endings are read.")
        {
            Importance = ConfigImportance.High,
            Group = "File System",
            FindProblem = FindPatternProblem,
        },
        new(WalkRecursively, ConfigType.Boolean, "Whether the folders in the input folder are read too.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = "File System",
        },
        new(Cleanup, ConfigType.String, "What becomes of a file that has been read: it stays (NONE), is deleted, or moves to the finished folder, "
            + "there into a folder of its day with MOVEBYDATE.")
        {
            Default = "MOVE", Group = "File System", AllowedValues = Enum.GetNames<CleanupPolicy>(),
        },
        new(KeepFolders, ConfigType.Boolean, "Whether folders in the input folder stay when their last file has gone.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = "File System",
        },
        new(HaltOnError, ConfigType.Boolean, "Whether the task fails when a file cannot be read. Otherwise it goes on with the next file.")
        {
            Default = "false",
            Importance = ConfigImportance.High,
            Group = "File System",
        },
        new(MinimumAge, ConfigType.Long, "How long a file must have been unchanged before it is read. Left out, 2 s.")
        {
            Importance = ConfigImportance.Low,
            Group = "File System",
            FindProblem = AtLeast(0),
        },
        new(Order, ConfigType.List, "The order in which files are read.")
        {
            Default = nameof(FileOrder.NameAsc),
            Importance = ConfigImportance.Low,
            Group = "File System",
            AllowedValues = Enum.GetNames<FileOrder>(),
        },
        new(FlagExtension, ConfigType.String, "Files with this ending are passed over: other connectors mark with them what they read.")
        {
            Default = ".PROCESSING",
            Importance = ConfigImportance.Low,
            Group = "File System",
        },
        new(BufferBytes, ConfigType.Int, "Has no effect: the size of buffers follows the data.")
        {
            Default = "131072",
            Importance = ConfigImportance.Low,
            Group = "File System",
        },
        new(Metadata, ConfigType.String, "Whether records have headers with the file's name, path, size, time and the record's number.")
        {
            Default = "HEADERS",
            Importance = ConfigImportance.Low,
            Group = "General",
            AllowedValues = ["HEADERS", "NONE"],
        },
        new(Partitioner, ConfigType.String, "How files are divided among tasks.")
        {
            Default = "ByName",
            Group = "File System",
            AllowedValues = ["ByName"],
        },
        new(TaskIndex, ConfigType.Int, "Set by the connector.")
        {
            Default = "0",
            Importance = ConfigImportance.Low,
            Group = "General",
        },
        new(TaskCount, ConfigType.Int, "Set by the connector.")
        {
            Default = "1",
            Importance = ConfigImportance.Low,
            Group = "General",
        },
    ];

    /// <param name="modes">The allowed values of <see cref="Milena.Connectors.Files.TimestampMode"/>.</param>
    public static ConfigKey TimestampKey(params IReadOnlyList<TimestampMode> modes) =>
        new(TimestampMode, ConfigType.String,
            "The time of records: when they are read (PROCESS_TIME), when the file was changed last (FILE_TIME), or a field of theirs (FIELD).")
        {
            Group = "Timestamps",
            AllowedValues = [.. modes.Select(mode => mode.ToString())],
        };

    public static ConfigKey CharsetKey() =>
        new(Charset, ConfigType.String,
            "The character set, such as UTF-8 or windows-1252. Left out, it is found.")
        {
            Importance = ConfigImportance.Low,
            Group = "File System",
            FindProblem = value => Encodings.Find((string)value) is null ? "There is no such character set" : null
        };

    public static ConfigDefinition DefinePlainTextKeys() =>
        [.. Keys(), TimestampKey(Files.TimestampMode.PROCESS_TIME, Files.TimestampMode.FILE_TIME), CharsetKey()];

    public static Encoding? FindCharset(ConfigValues config) =>
        config.Find(Charset) is { } name ? Encodings.Find(name) : null;

    public static Func<object, string?> AtLeast(long minimum) => value =>
    {
        var number = Convert.ToInt64(value, System.Globalization.CultureInfo.InvariantCulture);
        return number < minimum ? $"Write a number of at least {minimum}" : null;
    };

    /// <exception cref="ArgumentException">The pattern is not a regular expression.</exception>
    public static Regex ToRegex(string pattern) =>
        new($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, PatternTimeout);

    private static string? FindPatternProblem(object value)
    {
        try
        {
            _ = ToRegex((string)value);
            return null;
        }
        catch (ArgumentException e)
        {
            return e.Message;
        }
    }
}

internal enum CleanupPolicy
{
    NONE,
    DELETE,
    MOVE,
    MOVEBYDATE,
}

internal enum TimestampMode
{
    PROCESS_TIME,
    FILE_TIME,
    FIELD,
}

internal enum FileOrder
{
    NameAsc,
    NameDesc,
    LengthAsc,
    LengthDesc,
    LastModifiedAsc,
    LastModifiedDesc,
}
