using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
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

    /// <summary>A source connector's offsets, and the ends of its topics after they were read. They wait for the records up to these ends.</summary>
    private (Dictionary<string, string> Offsets, IReadOnlyDictionary<TopicPartition, long> Ends)? _waiting;

    /// <summary>The offsets of a stopped connector, and since when they are unchanged.</summary>
    private (Dictionary<string, string> Offsets, long Since)? _resting;

    /// <returns>What the connector waits for before it may run here; null for nothing.</returns>
    public async Task<string?> CopyAsync(
        MirrorContext context, ListedConnector original, JsonService source, JsonService own, CancellationToken cancellation)
    {
        var offsets = await original.ReadOffsetsAsync(source, cancellation);
        _resting = !original.IsStopped ? null
            : _resting is { } last && AreSame(last.Offsets, offsets) ? last : (offsets, context.Time.GetTimestamp());
        var (wanted, obstacle) = original.IsSink
            ? await OfSinkAsync(context, original, offsets, cancellation)
            : await OfSourceAsync(context, await original.ReadTopicsAsync(source, cancellation), offsets, cancellation);
        if (wanted is not null)
        {
            await WriteAsync(original, own, wanted, cancellation);
        }

        return !original.IsStopped ? $"To hand it over, stop it at the source. {obstacle}".TrimEnd()
            : obstacle ?? (context.Time.GetElapsedTime(_resting!.Value.Since) < QuietFactor * context.Settings.SwitchQuiet ? LastOffsets : null);
    }

    private static bool AreSame(Dictionary<string, string> one, Dictionary<string, string> other) => one.ToHashSet().SetEquals(other);

    private static bool IsOurs(MirrorTopic topic) => topic.State is MirrorState.Switched or MirrorState.Returning;

    private async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> OfSourceAsync(
        MirrorContext context, IReadOnlyList<string>? written, Dictionary<string, string> offsets, CancellationToken cancellation)
    {
        var following = context.Topics.Where(topic => !IsOurs(topic) && written?.Contains(topic.Name) != false).ToList();
        // A topic that the mirror is about to create counts too: its records are not here yet.
        var coming = written?.FirstOrDefault(name => context.Settings.TakesTopic(name) && !context.Topics.Any(topic => topic.Name == name)
            && !context.Stored.Deleted.Contains(name));
        if (coming is not null && await ExistsAsync(context, coming, cancellation))
        {
            return (null, $"The mirror has not got its topic {coming}.");
        }

        if (await FindLeftBehindAsync(context, written, cancellation) is { } left)
        {
            return (null, $"The source has records in {left} that came too late for the switch, so its offsets there are not taken. "
                + $"To go on from those that were copied last, unset {ListedConnector.MarkSetting}.");
        }

        if (following.Count == 0)
        {
            _waiting = null;
            return (offsets, null);
        }

        var (ready, obstacle) = (default(Dictionary<string, string>), $"Switch {string.Join(", ", following.Select(topic => topic.Name))}.");
        var asked = following.SelectMany(topic => Enumerable.Range(0, topic.PartitionCount).Select(index => new TopicPartition(topic.Name, index)))
            .ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await context.Source.Admin.ListOffsetsAsync(asked, cancellation: cancellation);
        ends.ThrowIfFailed();
        var reached = await PartitionOffsets.FindAsync(context.Own, asked.Keys, OffsetSpec.Latest, cancellation);
        var now = (Offsets: offsets, Ends: ends.Values.ToDictionary(one => one.Key, one => one.Value.Offset ?? 0));
        if (HaveArrived(now.Ends))
        {
            (ready, _waiting) = (offsets, null);
        }
        else if (_waiting is not { } waiting || HaveArrived(waiting.Ends))
        {
            (ready, _waiting) = (_waiting?.Offsets, now);
        }

        return (ready, obstacle);

        bool HaveArrived(IReadOnlyDictionary<TopicPartition, long> wanted) =>
            wanted.All(end => !asked.ContainsKey(end.Key) || reached.GetValueOrDefault(end.Key) >= end.Value);
    }

    /// <summary>A switched topic whose last records at the source will never arrive. Offsets that cover them would lose them.</summary>
    private static async Task<string?> FindLeftBehindAsync(MirrorContext context, IReadOnlyList<string>? written, CancellationToken cancellation)
    {
        var common = context.Topics.Where(topic => written?.Contains(topic.Name) != false)
            .SelectMany(topic => (topic.CommonEnds() ?? []).Select((end, index) => (new TopicPartition(topic.Name, index), end))).ToDictionary();
        var ends = await context.Source.Admin.ListOffsetsAsync(
            common.ToDictionary(one => one.Key, _ => OffsetSpec.Latest), cancellation: cancellation);
        if (ends.Errors.Values.Any(error => error.Code != ErrorCode.UnknownTopicOrPartition))
        {
            ends.ThrowIfFailed();
        }

        return ends.Values.Where(end => end.Value.Offset > common[end.Key]).Select(end => end.Key.Topic).Min(StringComparer.Ordinal);
    }

    private static async Task<bool> ExistsAsync(MirrorContext context, string topic, CancellationToken cancellation) =>
        (await context.Source.Admin.DescribeTopicsAsync([topic], cancellation: cancellation)).Errors.Values
            .All(error => error.Code != ErrorCode.UnknownTopicOrPartition);

    private static async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> OfSinkAsync(
        MirrorContext context, ListedConnector original, Dictionary<string, string> offsets, CancellationToken cancellation)
    {
        var topics = context.Topics.ToDictionary(topic => topic.Name);
        var named = original.Settings.GetValueOrDefault("topics")
            ?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var read = offsets.Select(one => (one.Key, Partition: PartitionIn(one.Key), Offset: (long)JsonNode.Parse(one.Value)!["kafka_offset"]!))
            .ToList();
        var absent = (named is { Length: > 0 } ? named : read.Select(one => one.Partition.Topic)).FirstOrDefault(name => !topics.ContainsKey(name));
        read.RemoveAll(one => !topics.ContainsKey(one.Partition.Topic));
        var ends = await PartitionOffsets.FindAsync(context.Own, read.ConvertAll(one => one.Partition), OffsetSpec.Latest, cancellation);
        if (read.Exists(one => !ends.ContainsKey(one.Partition)))
        {
            return (null, "Not all partitions that it reads have a leader here.");
        }

        var (wanted, isBehind) = (new Dictionary<string, string>(), false);
        foreach (var (key, partition, offset) in read)
        {
            // What the source got after a switch is not what this cluster has at these offsets.
            var common = Math.Min(offset, topics[partition.Topic].CommonEnds()?.ElementAtOrDefault(partition.Partition) ?? long.MaxValue);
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
