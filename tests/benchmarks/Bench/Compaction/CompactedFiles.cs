using System.Globalization;

namespace Milena.Bench;

/// <summary>Reads a partition's compaction progress from its files, which Kafka and Milena name identically.</summary>
internal sealed class CompactedFiles(string directory, string topic)
{
    private const string LogSuffix = ".log";
    private readonly DirectoryInfo _partition = new(Path.Combine(directory, $"{topic}-0"));

    /// <summary>The total size of the compactable segments: all except the active segment.</summary>
    public long SealedBytes => Segments().SkipLast(1).Sum(segment => segment.Length);

    public bool IsDone
    {
        get
        {
            var checkpoint = Path.Combine(directory, "cleaner-offset-checkpoint");
            if (!File.Exists(checkpoint))
            {
                return false;
            }

            var activeBaseOffset = long.Parse(
                Path.GetFileNameWithoutExtension(Segments()[^1].Name), CultureInfo.InvariantCulture);
            return File.ReadLines(checkpoint)
                .Contains(string.Create(CultureInfo.InvariantCulture, $"{topic} 0 {activeBaseOffset}"));
        }
    }

    /// <summary>False when the directory is not that of the broker.</summary>
    public bool Exist => _partition.Exists;

    private List<FileInfo> Segments() =>
        [
            .. _partition.EnumerateFiles().Where(file => file.Name.EndsWith(LogSuffix, StringComparison.Ordinal))
                .OrderBy(file => file.Name, StringComparer.Ordinal)
        ];
}
