using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Http;
using Milena.Model;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Shows and changes the offsets of connectors. A source's offsets are in the offsets topic; a sink's are those of its
/// consumer group.
/// </summary>
internal sealed class OffsetEndpoints(ConnectRequests requests)
{
    private const string Topic = "kafka_topic";
    private const string Partition = "kafka_partition";
    private const string Offset = "kafka_offset";

    /// <summary>
    /// The prefix of the extra keys that Milena's connectors add to Kafka-compatible offsets. Responses omit these
    /// keys, because their values would be wrong if a user edited the position and sent the offset back.
    /// </summary>
    private const string HiddenKeyPrefix = "milena_";

    private static readonly TimeSpan TaskStopTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a read waits for stopping tasks to commit. It is shorter than clients' timeouts, so that a client still
    /// gets the current offsets if a task hangs.
    /// </summary>
    private static readonly TimeSpan LastCommitTimeout = TimeSpan.FromSeconds(20);

    public async Task GetAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        if (connector.Target == TargetState.Stopped)
        {
            // The status shows no tasks as soon as the connector is stopped, but they commit once more as they end.
            await TryWaitForTasksAsync(worker, connector, LastCommitTimeout, context.RequestAborted);
        }

        var offsets = await ListOffsetsAsync(worker, connector, context.RequestAborted);
        await RespondWithOffsetsAsync(context, offsets);
    }

    public static async Task RespondWithOffsetsAsync(HttpContext context, IEnumerable<OffsetEntry> offsets)
    {
        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("offsets");
            foreach (var (partition, offset) in offsets)
            {
                json.WriteStartObject();
                json.WritePropertyName("partition");
                SourceMap.Write(json, partition);
                json.WritePropertyName("offset");
                SourceMap.Write(
                    json,
                    offset.Where(part => !part.Key.StartsWith(HiddenKeyPrefix, StringComparison.Ordinal))
                        .ToDictionary());
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }

    public async Task ChangeAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        ThrowIfNotStopped(connector);
        var changes = ReadChanges(await ConnectRequests.ReadBodyAsync(context));
        await MirroredConnectors.PrepareOffsetChangeAsync(context, worker, connector);
        await WaitForTasksAsync(worker, connector, context.RequestAborted);
        if (IsSink(worker, connector))
        {
            await ChangeSinkAsync(worker, connector, changes, context.RequestAborted);
        }
        else
        {
            await ChangeSourceAsync(worker, connector, changes, context.RequestAborted);
        }

        await RespondWithMessageAsync(context, worker, connector, "altered");
    }

    public async Task ResetAsync(HttpContext context)
    {
        var (worker, connector) = await requests.GetConnectorAsync(context);
        ThrowIfNotStopped(connector);
        await MirroredConnectors.PrepareOffsetChangeAsync(context, worker, connector);
        await WaitForTasksAsync(worker, connector, context.RequestAborted);
        if (IsSink(worker, connector))
        {
            var committed = await ListCommittedOffsetsAsync(worker, connector, context.RequestAborted);
            if (committed.Count > 0)
            {
                await worker.Dependencies.Client.Admin.DeleteGroupAsync(
                    SinkGroup.Of(connector), context.RequestAborted);
            }
        }
        else
        {
            var offsets = await ListSourceOffsetsAsync(worker, connector, context.RequestAborted);
            var tombstones = offsets.Select(
                offset => KeyValuePair.Create(offset.Partition, (IReadOnlyDictionary<string, object?>?)null));
            await WriteSourceOffsetsAsync(worker, connector, [.. tombstones], context.RequestAborted);
        }

        await RespondWithMessageAsync(context, worker, connector, "reset");
    }

    private static bool IsSink(Worker worker, ConnectorConfig connector) =>
        ConnectRequests.GetConnectorType(worker, connector.Settings) == PluginKinds.NameOf(PluginKind.Sink);

    /// <summary>Lists a connector's offsets. Those of a sink get the same form as those of a source.</summary>
    private static async Task<IEnumerable<OffsetEntry>> ListOffsetsAsync(
        Worker worker, ConnectorConfig connector, CancellationToken cancellation)
    {
        if (!IsSink(worker, connector))
        {
            var sourceOffsets = await ListSourceOffsetsAsync(worker, connector, cancellation);
            return sourceOffsets.Select(offset => new OffsetEntry(offset.Partition, offset.Offset));
        }

        var committed = await ListCommittedOffsetsAsync(worker, connector, cancellation);
        return committed.Select(
            pair => new OffsetEntry(
                ToPartitionMap(pair.Key), new Dictionary<string, object?> { [Offset] = pair.Value.Offset }));
    }

    private static async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> ListCommittedOffsetsAsync(
        Worker worker, ConnectorConfig connector, CancellationToken cancellation) =>
        await worker.Dependencies.Client.Admin.ListGroupOffsetsAsync(SinkGroup.Of(connector), cancellation);

    private static IReadOnlyDictionary<string, object?> ToPartitionMap(TopicPartition partition) =>
        new Dictionary<string, object?> { [Topic] = partition.Topic, [Partition] = partition.Partition };

    public static void ThrowIfNotStopped(ConnectorConfig connector)
    {
        if (connector.Target != TargetState.Stopped)
        {
            throw ConnectRequests.BadRequest(
                $"The offsets of {connector.Name} can change only while it is STOPPED. Send PUT /connectors/{connector.Name}/stop first.");
        }
    }

    /// <summary>
    /// Waits until the tasks have stopped. A task that is still stopping stores its own offsets, which would overwrite
    /// the user's.
    /// </summary>
    private static async Task WaitForTasksAsync(
        Worker worker, ConnectorConfig connector, CancellationToken cancellation)
    {
        if (!await TryWaitForTasksAsync(worker, connector, TaskStopTimeout, cancellation))
        {
            throw new RejectedException(
                StatusCodes.Status409Conflict, $"The tasks of {connector.Name} have not ended yet. Try again later.");
        }
    }

    /// <returns>False if the time limit passes, or the connector is resumed, before all tasks have stopped.</returns>
    private static async Task<bool> TryWaitForTasksAsync(
        Worker worker, ConnectorConfig connector, TimeSpan limit, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(limit);
        var store = worker.Store;

        // Subscribe before each check, so that no change in between is missed.
        var change = store.NextStatusChange();
        while (store.Statuses.ListTasks(connector.Name).Any())
        {
            if (timeout.IsCancellationRequested
                || store.Connectors.GetValueOrDefault(connector.Name)?.Target != TargetState.Stopped)
            {
                return false;
            }

            await change.WaitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            change = store.NextStatusChange();
        }

        return true;
    }

    public static List<OffsetChange> ReadChanges(JsonElement body)
    {
        if (!body.TryGetProperty("offsets", out var offsets)
            || offsets.ValueKind != JsonValueKind.Array
            || offsets.GetArrayLength() == 0)
        {
            throw ConnectRequests.BadRequest(
                "The request has no offsets to change. List them in 'offsets', each with 'partition' and 'offset'.");
        }

        try
        {
            return [.. offsets.EnumerateArray().Select(ReadChange)];
        }
        catch (Exception e) when (e is FormatException or KeyNotFoundException or InvalidOperationException)
        {
            throw ConnectRequests.BadRequest($"The offsets cannot be read: {e.Message}", e);
        }
    }

    private static OffsetChange ReadChange(JsonElement entry)
    {
        if (!entry.TryGetProperty("partition", out var partitionJson)
            || SourceMap.Read(partitionJson) is not { } partition)
        {
            throw new FormatException("An entry of 'offsets' has no 'partition'.");
        }

        var offset = entry.TryGetProperty("offset", out var offsetJson) ? SourceMap.Read(offsetJson) : null;
        return new OffsetChange(partition, offset);
    }

    private static async Task ChangeSourceAsync(
        Worker worker, ConnectorConfig connector, List<OffsetChange> changes, CancellationToken cancellation)
    {
        var plugin = ConnectorSettings.GetConnectorPlugin(connector.Name, connector.Settings, worker.Plugins);
        await using var source = plugin.Create<SourceConnector>();
        try
        {
            changes.ForEach(change => source.CheckOffset(change.Partition, change.Offset));
        }
        catch (ConnectException e)
        {
            throw ConnectRequests.BadRequest(e.Message, e);
        }

        await WriteSourceOffsetsAsync(
            worker,
            connector,
            [.. changes.Select(change => KeyValuePair.Create(change.Partition, change.Offset))],
            cancellation);
    }

    private static async Task<IReadOnlyList<SourceOffset>> ListSourceOffsetsAsync(
        Worker worker, ConnectorConfig connector, CancellationToken cancellation)
    {
        await using var offsets =
            new ConnectorOffsets(worker.Dependencies, worker.Dependencies.Resolve(connector.Settings));
        return await offsets.ListAsync(connector.Name, cancellation);
    }

    private static async Task WriteSourceOffsetsAsync(
        Worker worker,
        ConnectorConfig connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> changes,
        CancellationToken cancellation)
    {
        if (ExactlyOnce.IsEnabled(worker.Dependencies.WorkerSettings))
        {
            // Fence first: a task that has not yet learned that it is stopped would commit its own offsets.
            await worker.Dependencies.Fence!.FenceAsync(connector.Name, always: true, cancellation);
        }

        await using var offsets =
            new ConnectorOffsets(worker.Dependencies, worker.Dependencies.Resolve(connector.Settings));
        await offsets.WriteAsync(connector.Name, changes, cancellation);
    }

    /// <remarks>A null offset resets its partition, as if it had never been read.</remarks>
    private static async Task ChangeSinkAsync(
        Worker worker, ConnectorConfig connector, List<OffsetChange> changes, CancellationToken cancellation)
    {
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        var partitionsToReset = new List<TopicPartition>();
        foreach (var (partition, offset) in changes)
        {
            if (partition.GetValueOrDefault(Topic) is not string topic
                || partition.GetValueOrDefault(Partition) is not { } index)
            {
                throw ConnectRequests.BadRequest($"A sink's 'partition' needs both '{Topic}' and '{Partition}'.");
            }

            var topicPartition = new TopicPartition(topic, (int)ParseNumber(index, int.MaxValue, "partition"));
            if (offset is null)
            {
                partitionsToReset.Add(topicPartition);
            }
            else
            {
                var value = offset.GetValueOrDefault(Offset)
                    ?? throw ConnectRequests.BadRequest(
                        $"A sink's 'offset' needs '{Offset}'. To delete the offset, give null.");
                offsets[topicPartition] = new CommittedOffset(ParseNumber(value, long.MaxValue, "offset"));
            }
        }

        var admin = worker.Dependencies.Client.Admin;
        var group = SinkGroup.Of(connector);
        try
        {
            if (offsets.Count > 0)
            {
                (await admin.AlterGroupOffsetsAsync(group, offsets, cancellation)).ThrowIfFailed();
            }

            if (partitionsToReset.Count > 0)
            {
                var committed = await ListCommittedOffsetsAsync(worker, connector, cancellation);
                var partitionsWithOffsets = partitionsToReset.FindAll(committed.ContainsKey);
                if (partitionsWithOffsets.Count > 0)
                {
                    (await admin.DeleteGroupOffsetsAsync(group, partitionsWithOffsets, cancellation)).ThrowIfFailed();
                }
            }
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            throw ConnectRequests.BadRequest(
                $"An offset is for a topic or partition that does not exist: {e.Message}", e);
        }
        catch (ClientException e)
        {
            throw new RejectedException(
                StatusCodes.Status500InternalServerError,
                $"The consumer group of {connector.Name} did not take the offsets: {e.Message}",
                e);
        }
    }

    /// <summary>Numbers may be written as strings.</summary>
    private static long ParseNumber(object value, long max, string fieldName)
    {
        var text = Convert.ToString(value, CultureInfo.InvariantCulture);
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number > max)
        {
            throw ConnectRequests.BadRequest(
                $"A sink's {fieldName} is a whole number, and not '{value}'.");
        }

        return number;
    }

    private static async Task RespondWithMessageAsync(
        HttpContext context, Worker worker, ConnectorConfig connector, string action)
    {
        await using var sink = CreateSinkOrNull(worker, connector);
        var message = $"The connector's offsets have been {action}.";
        if (sink?.FindOwnOffsets(connector.Settings) is { } place)
        {
            message = $"The offsets of this connector's consumer group have been {action}. The connector keeps its own in {place}, and those win: "
                + "change or delete them too before it is resumed.";
        }

        await ConnectRequests.RespondAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteString("message", message);
            json.WriteEndObject();
        });
    }

    private static SinkConnector? CreateSinkOrNull(Worker worker, ConnectorConfig connector)
    {
        if (!IsSink(worker, connector))
        {
            return null;
        }

        return ConnectorSettings.GetConnectorPlugin(connector.Name, connector.Settings, worker.Plugins)
            .Create<SinkConnector>();
    }

    public readonly record struct OffsetEntry(
        IReadOnlyDictionary<string, object?> Partition, IReadOnlyDictionary<string, object?> Offset);

    /// <param name="Offset">Null deletes the partition's offset.</param>
    public readonly record struct OffsetChange(
        IReadOnlyDictionary<string, object?> Partition, IReadOnlyDictionary<string, object?>? Offset);
}
