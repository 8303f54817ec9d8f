using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Decides which objects a task reads next, and knows how far it has read.</summary>
internal sealed class ReadPlan(Bucket bucket, ISourceTaskContext context, ConfigValues config)
{
    private readonly SinkObjects _names = new(config);
    private readonly bool? _wantsKeys = FindBoolean(config, FormatConfig.StoresKeys);
    private readonly bool? _wantsHeaders = FindBoolean(config, FormatConfig.StoresHeaders);

    private readonly (int TaskIndex, int TaskCount) _share = ParseShare(config);

    /// <summary>
    /// The names in the last listing that do not follow the sink's naming scheme. Null before the first listing.
    /// </summary>
    private HashSet<string>? _foreignNames;

    /// <summary>The read position of each <see cref="SinkObject.Series"/>.</summary>
    public Dictionary<string, ReadPosition> Positions { get; } = [];

    /// <returns>The objects that have unread records, ordered by offset.</returns>
    public async Task<IReadOnlyList<SinkObject>> ListUnreadObjectsAsync(CancellationToken cancellation)
    {
        var unread = (await ListAssignedObjectsAsync(cancellation)).Where(IsUnread);
        var newest = unread.GroupBy(GetPartition)
            .ToDictionary(objects => objects.Key, objects => objects.Last().Offset);
        var next = new List<SinkObject>();
        string? waitNotice = null;
        if (newest.Count > 0)
        {
            // A listing is not atomic: it may show an object and miss an earlier one. So list again, and read only as
            // far as the first listing went.
            var secondListing = await ListAssignedObjectsAsync(cancellation);
            foreach (var partition in secondListing.GroupBy(GetPartition))
            {
                var maxOffset = newest.GetValueOrDefault(partition.Key, -1);
                var notice = CollectReadableObjects([.. partition], maxOffset, next);
                waitNotice = notice ?? waitNotice;
            }
        }

        context.ReportStatus("waiting", waitNotice);
        return [.. next.OrderBy(stored => stored.Offset)];
    }

    /// <returns>A notice if an object must wait for its keys or headers; otherwise null.</returns>
    private string? CollectReadableObjects(List<SinkObject> partition, long maxOffset, List<SinkObject> readable)
    {
        var hasKeys = _wantsKeys ?? partition.Any(stored => stored.Keys is not null);
        var hasHeaders = _wantsHeaders ?? partition.Any(stored => stored.Headers is not null);
        var lastOffsets = partition
            .GroupBy(stored => stored.Series)
            .ToDictionary(series => series.Key, series => series.Last().Offset);
        if (hasKeys && lastOffsets.Count > 1)
        {
            var topic = partition[0].Topic;
            context.ReportDataLoss(
                $"order of {topic}",
                $"A partition of {topic} spans several folders, so the records of a key can change their order. "
                + "A compacted topic may then keep an old value, or lose a new one to a tombstone.");
        }

        foreach (var stored in partition.Where(stored => stored.Offset <= maxOffset && IsUnread(stored)))
        {
            // Other sinks write keys and headers after the values, but before the next object of the series.
            var lacksKeys = hasKeys && stored.Keys is null;
            var lacksHeaders = hasHeaders && stored.Headers is null;
            var isIncomplete = lacksKeys || lacksHeaders;
            if (isIncomplete && stored.Offset == lastOffsets[stored.Series])
            {
                var setting = lacksKeys ? FormatConfig.StoresKeys : FormatConfig.StoresHeaders;
                return $"{stored.Main.Listed.Name} waits for the object that {setting} writes beside it. {setting}=false reads on without.";
            }

            var keys = hasKeys || stored.Values is null ? stored.Keys : null;
            var headers = hasHeaders ? stored.Headers : null;
            readable.Add(stored with { Keys = keys, Headers = headers });
        }

        return null;
    }

    private static (int TaskIndex, int TaskCount) ParseShare(ConfigValues config)
    {
        var parts = (config.Settings.GetValueOrDefault(SourceConfig.Share) ?? "0/1").Split('/');
        return (int.Parse(parts[0], CultureInfo.InvariantCulture), int.Parse(parts[1], CultureInfo.InvariantCulture));
    }

    private static bool? FindBoolean(ConfigValues config, string name) =>
        config.Find(name) is null ? null : config.GetBoolean(name);

    private static (string Topic, int Partition) GetPartition(SinkObject stored) => (stored.Topic, stored.Partition);

    private bool IsUnread(SinkObject stored) => Positions[stored.Series].HasUnreadRecordsIn(stored);

    /// <summary>
    /// All folders of a partition are assigned to the same task, so that the task can read their objects in order.
    /// </summary>
    private bool IsAssignedToThisTask(SinkObject stored)
    {
        long topicHash = Crc32.HashToUInt32(Encoding.UTF8.GetBytes(stored.Topic));
        return (topicHash + stored.Partition) % _share.TaskCount == _share.TaskIndex;
    }

    private async Task<List<SinkObject>> ListAssignedObjectsAsync(CancellationToken cancellation)
    {
        var listing = new List<ListedObject>();
        foreach (var prefix in _names.Prefixes)
        {
            listing.AddRange(await bucket.ListAsync(prefix, () => { }, cancellation));
        }

        var (objects, foreignObjects) = _names.ClassifyListing(listing);
        string? status = null;
        if (foreignObjects.Count > 0)
        {
            status = $"Objects whose names are not the sink's are not read: {foreignObjects.Count}, such as {foreignObjects[0].Name}.";
        }
        else if (objects.Count == 0)
        {
            status = $"There are no objects below '{string.Join("', '", _names.Prefixes)}' in {bucket.Where}.";
        }

        context.ReportStatus("objects", status);
        objects.RemoveAll(stored => !IsAssignedToThisTask(stored));
        foreach (var stored in objects.Where(candidate => !Positions.ContainsKey(candidate.Series)))
        {
            Positions[stored.Series] = ReadPosition.FromOffset(
                await context.FindOffsetAsync(ReadPosition.CreateSourcePartition(stored.Series), cancellation));
        }

        ReportForeignObjects(foreignObjects);
        return objects;
    }

    /// <summary>
    /// Reports new objects that do not follow the sink's naming scheme. Only task 0 reports them. After a restart,
    /// objects older than the newest object read are skipped, because an earlier run has reported them.
    /// </summary>
    private void ReportForeignObjects(List<ListedObject> foreignObjects)
    {
        var readUntil = _foreignNames is null
            ? Positions.Values.Select(position => position.Written).DefaultIfEmpty().Max()
            : 0;
        var added = foreignObjects.FindAll(
            other => _foreignNames?.Contains(other.Name) != true && other.Written.ToUnixTimeMilliseconds() > readUntil);
        _foreignNames = [.. foreignObjects.Select(other => other.Name)];
        if (added.Count > 0 && _share.TaskIndex == 0)
        {
            context.ReportDropped(
                added[^1].Name, "The object is not read, because its name is none that the sink gives.", added.Count);
        }
    }
}
