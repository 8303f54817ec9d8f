using System.Collections.Concurrent;
using System.Text;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// The file <c>topic-ids</c> of a log directory: for each topic name, the id with which a log of that name was last
/// created.
/// </summary>
/// <remarks>
/// A new log syncs its <c>partition.metadata</c> only with its first flush. A power cut before that can leave records
/// without an id, and a later topic with the same name would take them. This file supplies the id, for one sync per
/// topic. Lines are "name id crc32c", and are appended; the last intact line of a name counts. Kafka and earlier
/// versions ignore the file. Thread-safe.
/// </remarks>
/// <param name="logs">The logs that the directory holds.</param>
internal sealed class TopicIdFile(IDisk disk, string directory, IReadOnlyDictionary<TopicPartition, Log> logs)
{
    public const string Name = "topic-ids";

    /// <summary>
    /// The file is rewritten without deleted topics once it has this many more lines than there are logs.
    /// </summary>
    internal const int MaxExtraLines = 256;

    private readonly string _path = Path.Combine(directory, Name);
    private readonly Lock _writeLock = new();
    private readonly Dictionary<string, Guid> _ids = [];
    private readonly ConcurrentQueue<(string Topic, Guid Id)> _queued = new();
    private int _lineCount;

    /// <summary>
    /// False until this process has replaced the file, whose end may be torn or not durable, and again after a failed
    /// write.
    /// </summary>
    private bool _mayAppend;

    /// <summary>Reads the file, and restores the topic id of each used log that has lost its id file.</summary>
    public void RestoreIds()
    {
        lock (_writeLock)
        {
            if (!disk.FileExists(_path))
            {
                return;
            }

            foreach (var line in Encoding.UTF8.GetString(disk.ReadAll(_path)).Split('\n'))
            {
                if (line.Split(' ') is not [var topic, var idText, _] || !Uuid.TryParse(idText, out var id))
                {
                    continue;
                }

                var hasValidChecksum = FormatLine(topic, id) == line + '\n';
                if (hasValidChecksum)
                {
                    _ids[topic] = id;
                }
            }
            foreach (var (partition, log) in logs)
            {
                // Skip unused logs: they may belong to a newer topic than the one recorded for that name.
                var wasUsed = log.LogEndOffset > 0 || log.LeaderEpochs.Latest is not null;
                if (log.TopicId is null && wasUsed && _ids.TryGetValue(partition.Topic, out var id))
                {
                    log.WriteTopicId(id);
                }
            }
            RemoveOutdatedIds();
        }
    }

    /// <summary>
    /// Completes a <see cref="Record"/> call that a crash may have interrupted. The log's topic id may then be durable
    /// neither in this file nor in its <c>partition.metadata</c>.
    /// </summary>
    public void SyncInterrupted()
    {
        lock (_writeLock)
        {
            foreach (var (partition, log) in logs)
            {
                if (log is not { LogEndOffset: 0, TopicId: { } id } || IsRecorded((partition.Topic, id)))
                {
                    continue;
                }

                PartitionMetadata.Sync(disk, log.Folder);
                disk.SyncFolder(log.Folder);
            }
            if (!disk.FileExists(_path))
            {
                return;
            }

            using var file = disk.Open(_path, FileOpenMode.Existing);
            file.Sync();
        }
    }

    /// <returns>Null if the file has no line for the name.</returns>
    public Guid? Find(string topic)
    {
        lock (_writeLock)
        {
            return _ids.TryGetValue(topic, out var id) ? id : null;
        }
    }

    /// <summary>
    /// Makes the id durable. Call it after the log's own file is written, and before the log is used.
    /// </summary>
    public void Record(string topic, Guid id)
    {
        // Topics that are created during a sync share the next one.
        _queued.Enqueue((topic, id));
        lock (_writeLock)
        {
            var entries = new List<(string Topic, Guid Id)>();
            while (_queued.TryDequeue(out var queued))
            {
                entries.Add(queued);
            }

            entries.Add((topic, id));
            if (!_mayAppend || !entries.TrueForAll(IsRecorded))
            {
                WriteEntries(entries);
            }
        }
    }

    /// <summary>
    /// Kafka may have recreated a topic, and does not update this file. If a log of that topic later lost its
    /// <c>partition.metadata</c>, it would get the old id, and be set aside as a stray.
    /// </summary>
    private void RemoveOutdatedIds()
    {
        var isOutdated = false;
        var logsByTopic = logs.Values.Where(log => log.TopicId is not null).GroupBy(log => log.TopicPartition.Topic);
        foreach (var topicLogs in logsByTopic)
        {
            var isIdInUse = topicLogs.Any(log => IsRecorded((topicLogs.Key, log.TopicId!.Value)));
            if (!isIdInUse)
            {
                isOutdated |= _ids.Remove(topicLogs.Key);
            }
        }
        if (isOutdated)
        {
            RewriteFile();
        }
    }

    private void WriteEntries(List<(string Topic, Guid Id)> entries)
    {
        var appends = _mayAppend && _lineCount < logs.Count + MaxExtraLines;
        _mayAppend = false;
        var lines = new List<string>();
        foreach (var (topic, id) in entries.Where(entry => !IsRecorded(entry)))
        {
            if (_ids.ContainsKey(topic))
            {
                SyncPartitionMetadata(topic);
            }

            _ids[topic] = id;
            lines.Add(FormatLine(topic, id));
        }
        if (appends)
        {
            AppendLines(lines);
        }
        else
        {
            RewriteFile();
        }

        _mayAppend = true;
    }

    private bool IsRecorded((string Topic, Guid Id) entry) =>
        _ids.TryGetValue(entry.Topic, out var id) && id == entry.Id;

    private static string FormatLine(string topic, Guid id)
    {
        var entry = $"{topic} {Uuid.ToText(id)}";
        return $"{entry} {Crc32C.Compute(Encoding.UTF8.GetBytes(entry))}\n";
    }

    private void AppendLines(List<string> lines)
    {
        using var file = disk.Open(_path, FileOpenMode.ReadWrite);
        file.Write(disk.FileLength(_path), Encoding.UTF8.GetBytes(string.Concat(lines)));
        file.Sync();
        _lineCount += lines.Count;
    }

    private void RewriteFile()
    {
        var topicsOnDisk = FolderScan.Take(disk, directory).Partitions.Keys.Select(partition => partition.Topic)
            .ToList();
        // Sync first, so that a crash cannot bring back a folder renamed for deletion after its line is removed.
        disk.SyncFolder(directory);
        foreach (var topic in _ids.Keys.Except(topicsOnDisk).ToList())
        {
            _ids.Remove(topic);
        }

        var content = string.Concat(_ids.Select(entry => FormatLine(entry.Key, entry.Value)));
        disk.Replace(_path, Encoding.UTF8.GetBytes(content), sync: true);
        _lineCount = _ids.Count;
    }

    /// <summary>
    /// Makes the ids of a topic name's existing folders durable before the name's line is replaced. Folders of the
    /// earlier topic may still await deletion, and this file will no longer supply their id.
    /// </summary>
    private void SyncPartitionMetadata(string topic)
    {
        foreach (var folder in disk.Folders(directory))
        {
            if (!LogFiles.TryParseFolder(Path.GetFileName(folder), out var partition, out var isFuture))
            {
                continue;
            }

            if (isFuture || partition.Topic != topic)
            {
                continue;
            }

            var earlierLog = logs.GetValueOrDefault(partition);
            try
            {
                PartitionMetadata.Sync(disk, folder);
                disk.SyncFolder(folder);
            }
            catch (IOException error) when (!error.IsShortage() && earlierLog is null or { IsClosed: true })
            {
                // The log is being deleted, and its folder was renamed meanwhile. The next sync makes that durable.
            }
        }
        disk.SyncFolder(directory);
    }
}
