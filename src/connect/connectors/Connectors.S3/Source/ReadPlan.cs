using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Decides which objects a task reads next, and knows how far it has read.</summary>
internal sealed class ReadPlan(Bucket bucket, ISourceTaskContext context, ConfigValues config)
{
    private readonly SinkObjects _names = new(config);
    private readonly bool? _wantsKeys = Choice(config, FormatConfig.StoresKeys);
    private readonly bool? _wantsHeaders = Choice(config, FormatConfig.StoresHeaders);

    /// <summary>This task's index, and the number of tasks.</summary>
    private readonly int[] _share = Array.ConvertAll(
        (config.Settings.GetValueOrDefault(SourceConfig.Share) ?? "0/1").Split('/'), text => int.Parse(text, CultureInfo.InvariantCulture));

    /// <summary>The objects of the last listing that are not the sink's; null before the first.</summary>
    private HashSet<string>? _others;

    /// <summary>The read position of each <see cref="SinkObject.Series"/>.</summary>
    public Dictionary<string, ReadPosition> Positions { get; } = [];

    /// <returns>The objects with unread records, those of each partition in the order of their offsets.</returns>
    public async Task<IReadOnlyList<SinkObject>> NextAsync(CancellationToken cancellation)
    {
        var unread = (await ListAsync(cancellation)).Where(IsUnread);
        var newest = unread.GroupBy(PartitionOf).ToDictionary(objects => objects.Key, objects => objects.Last().Offset);
        var next = new List<SinkObject>();
        var waitNotice = default(string);
        // A listing is not atomic: it may show an object and miss an earlier one. So list again, and read only as far as the first listing went.
        foreach (var partition in newest.Count == 0 ? [] : (await ListAsync(cancellation)).GroupBy(PartitionOf))
        {
            var hasKeys = _wantsKeys ?? partition.Any(stored => stored.Keys is not null);
            var hasHeaders = _wantsHeaders ?? partition.Any(stored => stored.Headers is not null);
            var lastOffsets = partition.GroupBy(stored => stored.Series).ToDictionary(series => series.Key, series => series.Last().Offset);
            var maxOffset = newest.GetValueOrDefault(partition.Key, -1);
            foreach (var stored in partition.Where(stored => stored.Offset <= maxOffset && IsUnread(stored)))
            {
                // Other sinks write keys and headers after the values, but before the next object of the series.
                var missing = hasKeys && stored.Keys is null ? FormatConfig.StoresKeys
                    : hasHeaders && stored.Headers is null ? FormatConfig.StoresHeaders
                    : null;
                if (missing is not null && stored.Offset == lastOffsets[stored.Series])
                {
                    waitNotice = $"{stored.Main.Listed.Name} waits for the object that {missing} writes beside it. {missing}=false reads on without.";
                    break;
                }

                var keys = hasKeys || stored.Values is null ? stored.Keys : null;
                next.Add(stored with { Keys = keys, Headers = hasHeaders ? stored.Headers : null });
            }
        }

        context.ReportStatus("waiting", waitNotice);
        return [.. next.OrderBy(stored => stored.Offset)];
    }

    private static bool? Choice(ConfigValues config, string name) => config.Find(name) is null ? null : config.GetBoolean(name);

    private static (string Topic, int Partition) PartitionOf(SinkObject stored) => (stored.Topic, stored.Partition);

    private bool IsUnread(SinkObject stored) => Positions[stored.Series].Lacks(stored);

    /// <summary>One task reads all folders of a partition, so that it can order them.</summary>
    private bool IsOwn(SinkObject stored) =>
        (Crc32.HashToUInt32(Encoding.UTF8.GetBytes(stored.Topic)) + (long)stored.Partition) % _share[1] == _share[0];

    private async Task<List<SinkObject>> ListAsync(CancellationToken cancellation)
    {
        var listing = new List<ListedObject>();
        foreach (var prefix in _names.Prefixes)
        {
            listing.AddRange(await bucket.ListAsync(prefix, () => { }, cancellation));
        }

        var (objects, others) = _names.In(listing);
        context.ReportStatus(
            "objects",
            others.Count > 0 ? $"Objects whose names are not the sink's are not read: {others.Count}, such as {others[0].Name}."
            : objects.Count == 0 ? $"There are no objects below '{string.Join("', '", _names.Prefixes)}' in {bucket.Where}."
            : null);
        objects.RemoveAll(stored => !IsOwn(stored));
        foreach (var stored in objects.Where(candidate => !Positions.ContainsKey(candidate.Series)))
        {
            Positions[stored.Series] = ReadPosition.Of(await context.FindOffsetAsync(ReadPosition.PartitionOf(stored.Series), cancellation));
        }

        ReportOthers(others);
        return objects;
    }

    /// <summary>Only the first task reports them. An earlier run has reported those that are older than the objects that it has read.</summary>
    private void ReportOthers(List<ListedObject> others)
    {
        var readUntil = _others is null ? Positions.Values.Select(position => position.Written).DefaultIfEmpty().Max() : 0;
        var added = others.FindAll(other => _others?.Contains(other.Name) != true && other.Written.ToUnixTimeMilliseconds() > readUntil);
        _others = [.. others.Select(other => other.Name)];
        if (added.Count > 0 && _share[0] == 0)
        {
            context.ReportDropped(added[^1].Name, "The object is not read, because its name is none that the sink gives.", added.Count);
        }
    }
}
