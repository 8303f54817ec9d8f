using System.Security.Cryptography;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Storage;

namespace Milena.Host.Recovery;

/// <summary>Reads a stopped node's directories, and changes nothing. Unchanged files give the same result.</summary>
internal sealed class SurvivorReader(IDisk disk, NodeConfiguration configuration)
{
    private readonly string _metadataPath = DataDirectories.MetadataPathOf(configuration);

    /// <exception cref="CommandException">The directories hold no data, or that of several nodes.</exception>
    /// <exception cref="InvalidDataException">A later version wrote the metadata.</exception>
    public Survivor Read()
    {
        var directories = ReadIdentities();
        var metadata = IntactMetadata.Read(disk, _metadataPath);
        var logs = directories.SelectMany(entry => ReadLogs(entry.Path, entry.Identity, metadata)).ToList();
        if (directories.Count == 0 || (metadata.End.EndOffset == 0 && logs.Count == 0))
        {
            throw new CommandException(
                $"'{configuration.DataDirectory}' holds no data. Run this command on a node whose disk has survived, "
                    + "with its --config or --data.");
        }

        var owner = directories[0].Identity;
        var surviving = new SurvivingMetadata(
            metadata.End,
            metadata.AcknowledgedEnd,
            metadata.TimestampMs,
            VoterList.Encode(metadata.Voters),
            [.. ImageRecords.Of(metadata.Image).Select(MetadataRecords.Encode)]);
        var directoryId = directories.Find(entry => entry.Path == _metadataPath).Identity?.DirectoryId
            ?? DeriveMetadataDirectoryId(owner);
        return new Survivor(owner.ClusterId, owner.NodeId, directoryId, GetQuorumEndpoint(), surviving, logs);
    }

    private List<(string Path, MetaProperties Identity)> ReadIdentities()
    {
        List<(string Path, MetaProperties Identity)> directories = [];
        foreach (var path in DataDirectories.AllPathsOf(configuration).Where(disk.FolderExists))
        {
            if (MetaProperties.TryRead(disk, path, out _) is { } identity)
            {
                directories.Add((path, identity));
            }
            else if (disk.Folders(path).Any(folder => LogFiles.TryParseFolder(Path.GetFileName(folder), out _, out _)))
            {
                throw new CommandException(
                    $"'{path}' has logs, but no intact {MetaProperties.FileName}. Start and stop the node once, "
                        + "which restores that file.");
            }
        }

        if (directories.DistinctBy(entry => (entry.Identity.ClusterId, entry.Identity.NodeId)).Count() > 1)
        {
            throw new CommandException($"The directories '{configuration.DataDirectory}' belong to several nodes.");
        }

        return directories;
    }

    /// <summary>The id for a metadata directory whose disk was lost. An export and its recovery must agree.</summary>
    private static Guid DeriveMetadataDirectoryId(MetaProperties owner) =>
        new(SHA256.HashData(owner.DirectoryId.ToByteArray()).AsSpan(0, 16));

    private QuorumEndpoint GetQuorumEndpoint()
    {
        var cluster = configuration.ClusterListen;
        var address = configuration.QuorumListen ?? cluster with { Port = cluster.Port + 1 };
        return new QuorumEndpoint(VoterList.EndpointName, address.Host, (ushort)address.Port);
    }

    private IEnumerable<SurvivingLog> ReadLogs(string directory, MetaProperties identity, IntactMetadata metadata)
    {
        var journaledEnds = JournaledEnds.Read(disk, directory);
        foreach (var folder in disk.Folders(directory).Order(StringComparer.Ordinal))
        {
            var isPartition = LogFiles.TryParseFolder(Path.GetFileName(folder), out var partition, out var isFuture);
            if (!isPartition || isFuture || partition.Topic == TopicNames.ClusterMetadata)
            {
                continue;
            }

            var topicId = PartitionMetadata.TryRead(disk, folder) ?? Guid.Empty;
            var isKnown = metadata.TopicIds.Contains(topicId);
            var (end, maxProducerId) = ReadLogEnd(folder);
            if (journaledEnds.TryGetValue(folder, out var journaled) && journaled.End.EndOffset > end.EndOffset)
            {
                end = journaled.End;
                maxProducerId = Math.Max(maxProducerId, journaled.MaxProducerId);
            }

            yield return new SurvivingLog(
                partition.Topic, partition.Partition, topicId, isKnown, identity.DirectoryId, end, maxProducerId);
        }
    }

    private (EpochEnd End, long MaxProducerId) ReadLogEnd(string folder)
    {
        var endOffset = 0L;
        foreach (var path in disk.Files(folder).OrderDescending(StringComparer.Ordinal))
        {
            if (!LogFiles.TryParse(path, LogFiles.LogSuffix, out var baseOffset))
            {
                continue;
            }

            var (end, maxProducerId) = ReadSegmentEnd(path, baseOffset);
            if (end.Epoch >= 0)
            {
                return (end, maxProducerId);
            }

            endOffset = Math.Max(endOffset, baseOffset);
        }

        return (new EpochEnd(-1, endOffset), -1);
    }

    /// <summary>
    /// Reads only headers. If the node's start finds damaged records, the replica copies them from the others.
    /// </summary>
    private (EpochEnd End, long MaxProducerId) ReadSegmentEnd(string path, long baseOffset)
    {
        using var file = disk.Open(path, FileOpenMode.Read);
        var length = disk.FileLength(path);
        var end = new EpochEnd(-1, baseOffset);
        var maxProducerId = -1L;
        var position = 0L;
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        while (RecordBatchHeader.TryRead(bytes[..file.Read(position, bytes)], out var header) == ErrorCode.None)
        {
            position += header.SizeInBytes;
            if (position > length || header.BaseOffset < end.EndOffset)
            {
                break;
            }

            end = new EpochEnd(header.LeaderEpoch, header.NextOffset);
            maxProducerId = Math.Max(maxProducerId, header.ProducerId);
        }

        return (end, maxProducerId);
    }
}
