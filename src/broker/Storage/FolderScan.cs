using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The folders of a log directory, classified by their names.</summary>
/// <param name="Partitions">The path of each partition's folder.</param>
internal sealed record FolderScan(
    IReadOnlyDictionary<TopicPartition, string> Partitions,
    ImmutableArray<string> Futures,
    ImmutableArray<string> ToDelete,
    ImmutableArray<string> Stray,
    ImmutableArray<string> Unknown)
{
    public static FolderScan Take(IDisk disk, string directory)
    {
        var partitions = new Dictionary<TopicPartition, string>();
        var futures = ImmutableArray.CreateBuilder<string>();
        var toDelete = ImmutableArray.CreateBuilder<string>();
        var stray = ImmutableArray.CreateBuilder<string>();
        var unknown = ImmutableArray.CreateBuilder<string>();

        // If a partition has both a numbered folder and one with the plain name, the numbered one comes first and wins.
        // The other can only have been added by a version that does not know numbered folders.
        foreach (var folder in disk.Folders(directory).Order(StringComparer.Ordinal).OrderBy(HasPlainName))
        {
            var name = Path.GetFileName(folder);
            if (LogFiles.IsMarked(name, LogFiles.DeletedFolderSuffix))
            {
                toDelete.Add(folder);
            }
            else if (LogFiles.IsMarked(name, LogFiles.StrayFolderSuffix))
            {
                stray.Add(folder);
            }
            else if (!LogFiles.TryParseFolder(name, out var partition, out var isFuture))
            {
                unknown.Add(folder);
            }
            else if (isFuture)
            {
                futures.Add(folder);
            }
            else if (partition.Topic == TopicNames.ClusterMetadata)
            {
                // The metadata log is opened by the metadata quorum, not by the log directory.
                continue;
            }
            else if (partitions.ContainsKey(partition))
            {
                stray.Add(folder);
            }
            else
            {
                partitions.Add(partition, folder);
            }
        }
        return new FolderScan(
            partitions, futures.ToImmutable(), toDelete.ToImmutable(), stray.ToImmutable(), unknown.ToImmutable());
    }

    private static bool HasPlainName(string folder) => TopicPartition.TryParse(Path.GetFileName(folder), out _);
}
