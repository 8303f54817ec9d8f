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
    private const string LastOffsetsPendingMessage = "Its last offsets are on their way.";

    /// <summary>
    /// Workers report a connector as stopped before its tasks have stored their last offsets, and give them 5 s for
    /// that. So offsets count as final only after staying unchanged for this multiple of <c>switch.quiet.ms</c>, which
    /// gives 10 s by default.
    /// </summary>
    private const int QuietFactor = 5;

    /// <summary>A source connector's offsets, each waiting until the records produced before it are mirrored.</summary>
    private readonly PendingPositions<Dictionary<string, string>> _positions = new(AreOffsetsEqual);

    /// <summary>The offsets of a stopped connector, and since when they are unchanged.</summary>
    private (Dictionary<string, string> Offsets, long Since)? _stoppedOffsets;

    /// <summary>A sink and its offsets at the source, as they were last read.</summary>
    private (ListedConnector Original, Dictionary<string, string> Offsets)? _sink;

    /// <returns>The reason why the local copy may not run yet; null if it is ready.</returns>
    public async Task<string?> CopyAsync(
        MirrorContext context,
        ListedConnector original,
        JsonService source,
        JsonService own,
        CancellationToken cancellation)
    {
        var offsets = await original.ReadOffsetsAsync(source, cancellation);
        _sink = original.IsSink ? (original, offsets) : null;
        if (!original.IsStopped)
        {
            _stoppedOffsets = null;
        }
        else if (_stoppedOffsets is not { } last || !AreOffsetsEqual(last.Offsets, offsets))
        {
            _stoppedOffsets = (offsets, context.Time.GetTimestamp());
        }

        if (original.IsSink)
        {
            await SinkLogCopy.CopyAsync(context, original, source, own, cancellation);
        }

        var (wanted, obstacle) = original.IsSink
            ? await ChooseSinkOffsetsAsync(context, original, offsets, cancellation)
            : await ChooseSourceOffsetsAsync(
                context, await original.ReadTopicsAsync(source, cancellation), offsets, cancellation);
        if (wanted is not null)
        {
            var isFinal = original.IsStopped && AreOffsetsEqual(wanted, offsets);
            var safeOffsets = isFinal ? wanted : SlotOffsets.Guard(original, wanted);
            await WriteOffsetsAsync(original, own, safeOffsets, isCopy: true, cancellation);
        }

        if (!original.IsStopped)
        {
            return $"To hand it over, stop it at the source. {obstacle}".TrimEnd();
        }

        if (obstacle is not null)
        {
            return obstacle;
        }

        var unchangedFor = context.Time.GetElapsedTime(_stoppedOffsets!.Value.Since);
        return unchangedFor < QuietFactor * context.Settings.SwitchQuiet ? LastOffsetsPendingMessage : null;
    }

    /// <summary>
    /// Advances a sink's local offsets over newly mirrored records that the original sink has already written.
    /// </summary>
    /// <remarks>
    /// The previously copied offset may lie in the middle of an object that the sink stored. Resuming there would
    /// store those records again under a new object name.
    /// </remarks>
    public async Task AdvanceSinkAsync(MirrorContext context, JsonService own, CancellationToken cancellation)
    {
        if (_sink is not { } sink)
        {
            return;
        }

        var (wanted, _) = await ChooseSinkOffsetsAsync(context, sink.Original, sink.Offsets, cancellation);
        if (wanted is not null)
        {
            await WriteOffsetsAsync(sink.Original, own, wanted, isCopy: true, cancellation);
        }
    }

    /// <summary>
    /// Releases the offsets of a source connector whose records have arrived, and postpones those whose records were
    /// compacted.
    /// </summary>
    public async Task ReleaseAsync(MirrorContext context, CancellationToken cancellation)
    {
        var arrived = await Backlog.ReadArrivedAsync(context, _positions.AwaitedPartitions, cancellation);
        _positions.Postpone(await CompactionGaps.FindAsync(context, arrived, cancellation));
        _positions.Release(arrived);
    }

    private static bool AreOffsetsEqual(Dictionary<string, string> first, Dictionary<string, string> second) =>
        first.ToHashSet().SetEquals(second);

    private static bool IsWritableHere(MirrorTopic topic) =>
        topic.State is MirrorState.Switched or MirrorState.Returning;

    private async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> ChooseSourceOffsetsAsync(
        MirrorContext context,
        IReadOnlyList<string>? outputTopics,
        Dictionary<string, string> offsets,
        CancellationToken cancellation)
    {
        // Deleting a connector clears its topic list but keeps its offsets. If there are offsets but no topics, the
        // connector may have written to any topic.
        var knownOutputs = outputTopics is [] && offsets.Count > 0 ? null : outputTopics;
        var backlog = await Backlog.ReadAsync(context, knownOutputs, cancellation);
        _positions.Add(offsets, backlog.ToDictionary(missing => missing.Partition, missing => missing.Required));
        await ReleaseAsync(context, cancellation);
        if (backlog.Where(missing => missing.IsLost && missing.Required != LogEnds.Unknown)
            .Min(missing => missing.Partition.Topic) is { } topicWithLostRecords)
        {
            return (_positions.Released,
                $"The source has records in {topicWithLostRecords} that came too late for the cutover, so its offsets there are not taken. "
                    + $"To continue from those that were copied last, unset {ListedConnector.MarkSetting}.");
        }

        var mirrored = context.Topics.Select(topic => topic.Name).ToHashSet();
        var following = context.Topics.Where(
            topic => !IsWritableHere(topic) && (outputTopics is null || outputTopics.Contains(topic.Name))).ToList();
        var obstacles = new List<string>();
        if (backlog.Find(missing => !mirrored.Contains(missing.Partition.Topic)) is { } unmirrored)
        {
            obstacles.Add($"The mirror has not got its topic {unmirrored.Partition.Topic}.");
        }

        if (following.Count > 0)
        {
            obstacles.Add($"Cut over {string.Join(", ", following.Select(topic => topic.Name))}.");
        }

        if (_positions.IsPending)
        {
            obstacles.Add(
                $"Its newest offsets are pending until its records have arrived: {Backlog.Describe(_positions.NewestRequiredEnds)}.");
        }

        var obstacle = obstacles.Count > 0 ? string.Join(' ', obstacles) : null;
        return (_positions.Released, obstacle);
    }

    private static async Task<(Dictionary<string, string>? Offsets, string? Obstacle)> ChooseSinkOffsetsAsync(
        MirrorContext context,
        ListedConnector original,
        Dictionary<string, string> offsets,
        CancellationToken cancellation)
    {
        var topics = context.Topics.ToDictionary(topic => topic.Name);
        var configuredTopics = original.ConfiguredTopics;
        var positions = offsets.Select(offset =>
            (offset.Key, Partition: ParsePartition(offset.Key),
                Offset: (long)JsonNode.Parse(offset.Value)!["kafka_offset"]!))
            .ToList();
        var inputTopics = configuredTopics is { Length: > 0 }
            ? configuredTopics
            : positions.Select(entry => entry.Partition.Topic);
        var missingTopic = inputTopics.FirstOrDefault(name => !topics.ContainsKey(name));
        positions.RemoveAll(entry => !topics.ContainsKey(entry.Partition.Topic));
        var ends = await PartitionOffsets.FindAsync(
            context.Own, positions.ConvertAll(entry => entry.Partition), OffsetSpec.Latest, cancellation);
        if (positions.Exists(entry => !ends.ContainsKey(entry.Partition)))
        {
            return (null, "Not all partitions that it reads have a leader here.");
        }

        var wanted = new Dictionary<string, string>();
        var isBehind = false;
        foreach (var (key, partition, offset) in positions)
        {
            // Cap the offset, because after a cutover the same offsets hold different records in the two clusters.
            var common = Math.Min(
                offset,
                context.CommonEnds(topics[partition.Topic])?.ElementAtOrDefault(partition.Partition) ?? long.MaxValue);
            isBehind |= common > ends[partition];
            wanted[key] = new JsonObject { ["kafka_offset"] = Math.Min(common, ends[partition]) }.ToJsonString();
        }

        if (missingTopic is not null)
        {
            return (wanted, $"It reads {missingTopic}, which the mirror has not got.");
        }

        return (wanted, isBehind ? LastOffsetsPendingMessage : null);

        static TopicPartition ParsePartition(string json)
        {
            var members = JsonNode.Parse(json)!;
            return new((string)members["kafka_topic"]!, (int)members["kafka_partition"]!);
        }
    }

    /// <param name="isCopy">Whether the worker has the mirror's copy, and not the original.</param>
    public static async Task WriteOffsetsAsync(
        ListedConnector original,
        JsonService worker,
        Dictionary<string, string> wanted,
        bool isCopy,
        CancellationToken cancellation)
    {
        var current = await original.ReadOffsetsAsync(worker, cancellation);
        JsonArray changes =
        [
            .. wanted.Keys.Union(current.Keys)
                .Where(key => wanted.GetValueOrDefault(key) != current.GetValueOrDefault(key))
                .Select(key =>
                    new JsonObject
                    {
                        ["partition"] = JsonNode.Parse(key),
                        ["offset"] = JsonNode.Parse(wanted.GetValueOrDefault(key, "null")),
                    }),
        ];
        if (changes.Count > 0)
        {
            await worker.SendAsync(
                HttpMethod.Patch,
                isCopy ? $"{original.Path}/offsets?mirror=true" : $"{original.Path}/offsets",
                new JsonObject { ["offsets"] = changes },
                cancellation);
        }
    }
}
