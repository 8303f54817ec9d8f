using System.Globalization;

namespace Milena.Bench;

/// <summary>How far a broker has compacted a partition, as its files say; Kafka and Milena name them alike.</summary>
internal sealed class CompactedFiles(string directory, string topic)
{
    private const string LogSuffix = ".log";
    private readonly DirectoryInfo _partition = new(Path.Combine(directory, $"{topic}-0"));

    /// <summary>Bytes of the segments that can be compacted, which are all but the one that is written to.</summary>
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

            var active = long.Parse(
                Path.GetFileNameWithoutExtension(Segments()[^1].Name), CultureInfo.InvariantCulture);
            return File.ReadLines(checkpoint)
                .Contains(string.Create(CultureInfo.InvariantCulture, $"{topic} 0 {active}"));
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
