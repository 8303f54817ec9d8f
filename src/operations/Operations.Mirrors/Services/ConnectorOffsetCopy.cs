using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Operations.Services;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Services;

/// <summary>Copies the offsets of one connector. They never get ahead of the records that this cluster has.</summary>
internal sealed class ConnectorOffsetCopy
{
    private const string LastOffsets = "Its last offsets are on their way.";

    /// <summary>
    /// Workers report a connector as stopped before its tasks have stored their last offsets, and give them 5 s for that. So offsets must rest for
    /// this many times <c>switch.quiet.ms</c>, 10 s by default.
    /// </summary>
    private const int QuietFactor = 5;

    /// <summary>A source connector's offsets, which wait for the records that it had written by then.</summary>
    private readonly PendingPositions<Dictionary<string, string>> _positions = new(AreSame);

    /// <summary>The offsets of a stopped connector, and since when they are unchanged.</summary>
    private (Dictionary<string, string> Offsets, long Since)? _resting;

    /// <summary>A sink and its offsets at the source, as they were last read.</summary>
    private (ListedConnector Original, Dictionary<string, string> Offsets)? _sink;

    /// <returns>What the connector waits for before it may run here; null for nothing.</returns>
    public async Task<string?> CopyAsync(
        MirrorContext context, ListedConnector original, JsonService source, JsonService own, CancellationToken cancellation)
    {
        var offsets = await original.ReadOffsetsAsync(source, cancellation);
        _sink = original.IsSink ? (original, offsets) : null;
        _resting = !original.IsStopped ? null
            : _resting is { } last && AreSame(last.Offsets, offsets) ? last : (offsets, context.Time.GetTimestamp());
        var (wanted, obstacle) = original.IsSink
            ? await OfSinkAsync(context, original, offsets, cancellation)
            : await OfSourceAsync(context, await original.ReadTopicsAsync(source, cancellation), offsets, cancellation);
        if (wanted is not null)
        {
            var isFinal = original.IsStopped && AreSame(wanted, offsets);
            await WriteAsync(original, own, isFinal ? wanted : SlotOffsets.Guard(original, wanted), cancellation);
        }

        return !original.IsStopped ? $"To hand it over, stop it at the source. {obstacle}".TrimEnd()
            : obstacle ?? (context.Time.GetElapsedTime(_resting!.Value.Since) < QuietFactor * context.Settings.SwitchQuiet ? LastOffsets : null);
    }

    /// <summary>Moves a sink past the records that have arrived since the last round, as far as the original had written them.</summary>
    /// <remarks>The end of that round may lie inside an object of the sink, whose records it would store again under a new name.</remarks>
    public async Task AdvanceSinkAsync(MirrorContext context, JsonService own, CancellationToken cancellation)
    {
        if (_sink is var (original, offsets) && (await OfSinkAsync(context, original, offsets, cancellation)).Offsets is { } wanted)
        {
            await WriteAsync(original, own, wanted, cancellation);
        }
    }

    /// <summary>Releases the offsets of a source connector whose records have arrived, and postpones those whose records were compacted.</summary>
    public async Task ReleaseAsync(MirrorContext context, CancellationToken cancellation)
    {
        var arrived = await Backlog.ReadArrivedAsync(context, _positions.Awaited, cancellation);
        _positions.Postpone(await CompactionGaps.FindAsync(context, arrived, cancellation));
        _positions.Release(arrived);
    }

    private static bool AreSame(Dictionary<string, string> one, Dictionary<string, string> other) => one.ToHashSet().SetEquals(other);

    private static bool IsOurs(MirrorTopic topic) => topic.State is MirrorState.Switched or MirrorState.Returning;

    private async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> OfSourceAsync(
        MirrorContext context, IReadOnlyList<string>? written, Dictionary<string, string> offsets, CancellationToken cancellation)
    {
        // A worker forgets a connector's topics when it is deleted, and keeps its offsets. Their records may then be in any topic.
        var backlog = await Backlog.ReadAsync(context, written is [] && offsets.Count > 0 ? null : written, cancellation);
        _positions.Add(offsets, backlog.ToDictionary(missing => missing.Partition, missing => missing.Required));
        await ReleaseAsync(context, cancellation);
        if (backlog.Where(missing => missing.IsLost && missing.Required != LogEnds.Unknown).Min(missing => missing.Partition.Topic) is { } left)
        {
            return (_positions.Released, $"The source has records in {left} that came too late for the cutover, so its offsets there are not taken. "
                + $"To continue from those that were copied last, unset {ListedConnector.MarkSetting}.");
        }

        var mirrored = context.Topics.Select(topic => topic.Name).ToHashSet();
        var following = context.Topics.Where(topic => !IsOurs(topic) && written?.Contains(topic.Name) != false).ToList();
        string?[] obstacles =
        [
            backlog.Find(missing => !mirrored.Contains(missing.Partition.Topic)) is { } coming
                ? $"The mirror has not got its topic {coming.Partition.Topic}."
                : null,
            following.Count > 0 ? $"Cut over {string.Join(", ", following.Select(topic => topic.Name))}." : null,
            _positions.IsPending ? $"Its newest offsets are pending until its records have arrived: {Backlog.Describe(_positions.Newest)}." : null,
        ];
        return (_positions.Released, obstacles.Any(obstacle => obstacle is not null) ? string.Join(' ', obstacles.OfType<string>()) : null);
    }

    private static async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> OfSinkAsync(
        MirrorContext context, ListedConnector original, Dictionary<string, string> offsets, CancellationToken cancellation)
    {
        var topics = context.Topics.ToDictionary(topic => topic.Name);
        var named = original.Settings.GetValueOrDefault("topics")
            ?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var read = offsets.Select(offset =>
            (offset.Key, Partition: PartitionIn(offset.Key), Offset: (long)JsonNode.Parse(offset.Value)!["kafka_offset"]!))
            .ToList();
        var absent = (named is { Length: > 0 } ? named : read.Select(entry => entry.Partition.Topic))
            .FirstOrDefault(name => !topics.ContainsKey(name));
        read.RemoveAll(entry => !topics.ContainsKey(entry.Partition.Topic));
        var ends = await PartitionOffsets.FindAsync(context.Own, read.ConvertAll(entry => entry.Partition), OffsetSpec.Latest, cancellation);
        if (read.Exists(entry => !ends.ContainsKey(entry.Partition)))
        {
            return (null, "Not all partitions that it reads have a leader here.");
        }

        var wanted = new Dictionary<string, string>();
        var isBehind = false;
        foreach (var (key, partition, offset) in read)
        {
            // What the source got after a cutover is not what this cluster has at these offsets.
            var common = Math.Min(offset, context.CommonEnds(topics[partition.Topic])?.ElementAtOrDefault(partition.Partition) ?? long.MaxValue);
            isBehind |= common > ends[partition];
            wanted[key] = new JsonObject { ["kafka_offset"] = Math.Min(common, ends[partition]) }.ToJsonString();
        }

        return (wanted, absent is not null ? $"It reads {absent}, which the mirror has not got." : isBehind ? LastOffsets : null);

        static TopicPartition PartitionIn(string json) =>
            JsonNode.Parse(json) is var members ? new((string)members!["kafka_topic"]!, (int)members["kafka_partition"]!) : default;
    }

    private static async Task WriteAsync(ListedConnector original, JsonService own, Dictionary<string, string> wanted, CancellationToken cancellation)
    {
        var there = await original.ReadOffsetsAsync(own, cancellation);
        JsonArray changes =
        [
            .. wanted.Keys.Union(there.Keys).Where(key => wanted.GetValueOrDefault(key) != there.GetValueOrDefault(key)).Select(key =>
                new JsonObject { ["partition"] = JsonNode.Parse(key), ["offset"] = JsonNode.Parse(wanted.GetValueOrDefault(key, "null")) }),
        ];
        if (changes.Count > 0)
        {
            await own.SendAsync(HttpMethod.Patch, $"{original.Path}/offsets?mirror=true", new JsonObject { ["offsets"] = changes }, cancellation);
        }
    }
}
