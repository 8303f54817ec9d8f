using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>The endpoints that create, subscribe, poll and delete consumer instances.</summary>
internal sealed class ConsumerEndpoints(Upstream upstream, ConsumerInstances instances)
{
    private const string InstancePath = "/consumers/{group}/instances/{instance}";

    /// <summary>The limit for matching one topic name. Only a malicious pattern takes longer.</summary>
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(100);

    public void Map(V2Routes routes)
    {
        routes.Post("/consumers/{group}", CreateInstanceAsync);
        routes.Delete(InstancePath, DeleteInstanceAsync);
        routes.Post($"{InstancePath}/subscription", SubscribeAsync);
        routes.Get($"{InstancePath}/subscription", GetSubscriptionAsync);
        routes.Delete(
            $"{InstancePath}/subscription",
            context => UseReaderAndRespondAsync(context, reader => reader.UnsubscribeAsync()));
        routes.Post($"{InstancePath}/assignments", AssignPartitionsAsync);
        routes.Get($"{InstancePath}/assignments", GetAssignmentAsync);
        routes.Get($"{InstancePath}/records", ReadRecordsAsync);
        routes.Post($"{InstancePath}/offsets", CommitOffsetsAsync);
        routes.Get($"{InstancePath}/offsets", GetCommittedOffsetsAsync);
        routes.Post($"{InstancePath}/positions", SeekToPositionsAsync);
        routes.Post(
            $"{InstancePath}/positions/beginning",
            context => SeekPartitionsAsync(context, (consumer, partition) => consumer.SeekToBeginning(partition)));
        routes.Post(
            $"{InstancePath}/positions/end",
            context => SeekPartitionsAsync(context, (consumer, partition) => consumer.SeekToEnd(partition)));
    }

    private async Task CreateInstanceAsync(HttpContext context)
    {
        using var body = await context.ReadDocumentAsync();
        var group = GetGroupId(context);
        var settings = body is null ? new InstanceSettings() : InstanceSettings.Read(body.RootElement);
        var name = await instances.CreateAsync(context, group, settings);
        // An instance lives in this process, so its requests must come back here.
        var url = upstream.Options.AdvertisedUrl?.ToString().TrimEnd('/')
            ?? $"{context.Request.Scheme}://{context.Request.Host}";
        await context.WriteJsonAsync(
            new InstanceResponse(
                name, $"{url}/consumers/{Uri.EscapeDataString(group)}/instances/{Uri.EscapeDataString(name)}"),
            V2Json.Relaxed.InstanceResponse);
    }

    private async Task DeleteInstanceAsync(HttpContext context)
    {
        await instances.DeleteAsync(context.Caller()?.Principal, GetGroupId(context), GetInstanceName(context));
        await context.WriteNoContentAsync();
    }

    private async Task SubscribeAsync(HttpContext context)
    {
        var body = await context.ReadJsonAsync(V2Json.Relaxed.SubscriptionBody);
        if (body.Topics is { Count: 0 })
        {
            await UseReaderAndRespondAsync(context, reader => reader.UnsubscribeAsync());
        }
        else if (body.Topics is { } topics)
        {
            await UseReaderAndRespondAsync(context, reader => RunSynchronously(() => reader.Subscribe(topics)));
        }
        else
        {
            var patternText = body.TopicPattern
                ?? throw V2Errors.Malformed("Name the topics, or give a topic_pattern.");
            var pattern = ParseTopicPattern(patternText);
            await UseReaderAndRespondAsync(context, reader => RunSynchronously(() => reader.Subscribe(pattern)));
        }
    }

    private async Task GetSubscriptionAsync(HttpContext context)
    {
        IReadOnlyList<string> topics = [];
        await UseReaderAsync(context, async reader =>
        {
            var client = await upstream.GetClientAsync(context);
            topics = await reader.ListSubscribedTopicsAsync(client.Admin, context.RequestAborted);
        });
        await context.WriteJsonAsync(new TopicsResponse(topics), V2Json.Relaxed.TopicsResponse);
    }

    private async Task AssignPartitionsAsync(HttpContext context)
    {
        var partitions = GetDistinctPartitions(await context.ReadJsonAsync(V2Json.Relaxed.PartitionsBody));
        await UseReaderAndRespondAsync(context, reader => RunSynchronously(() => reader.Assign(partitions)));
    }

    private async Task GetAssignmentAsync(HttpContext context)
    {
        IReadOnlyCollection<TopicPartition> partitions = [];
        await UseReaderAsync(context, reader => RunSynchronously(() => partitions = reader.Assignment));
        var entries = SortPartitions(partitions)
            .Select(partition => new PartitionBody(partition.Topic, partition.Partition));
        await context.WriteJsonAsync(new PartitionsBody([.. entries]), V2Json.Relaxed.PartitionsBody);
    }

    private async Task ReadRecordsAsync(HttpContext context)
    {
        var instance = GetInstance(context);
        if (!context.TryRespondIn(V2MediaTypes.ForRecords(instance.Format)))
        {
            throw V2Errors.FormatMismatch(context.Request.Headers.Accept, instance.Format);
        }

        var maxBytes = upstream.Options.MaxReadBytes;
        if (context.GetQueryNumber("max_bytes") is { } requestedBytes and > 0)
        {
            maxBytes = Math.Min(requestedBytes, maxBytes);
        }

        TimeSpan? timeout = null;
        if (context.GetQueryNumber("timeout") is { } milliseconds and > 0)
        {
            timeout = TimeSpan.FromMilliseconds(Math.Min(milliseconds, int.MaxValue));
        }

        RequestMemory.Of(context).Reserve(RecordsResponse.BufferBytes);
        var response = new RecordsResponse(context, await upstream.GetCodecsAsync(context), instance.Format, maxBytes);
        await instance.ReadAsync(response, timeout, context.RequestAborted);
    }

    private async Task CommitOffsetsAsync(HttpContext context)
    {
        using var body = await context.ReadDocumentAsync();
        // The client sends the offset of its last processed record, but a group commits the next offset, so add one.
        var offsets = body?.RootElement.ReadAs(V2Json.Relaxed.OffsetsBody).Offsets
            .GroupBy(offset => new TopicPartition(offset.Topic, offset.Partition),
                offset => new CommittedOffset(offset.Offset + 1, offset.Metadata ?? ""))
            .ToDictionary(group => group.Key, group => group.Last());
        await UseReaderAsync(context, reader => reader.CommitAsync(offsets, context.RequestAborted));
        await context.WriteAsync("[]"u8.ToArray());
    }

    private async Task GetCommittedOffsetsAsync(HttpContext context)
    {
        using var body = await context.ReadDocumentAsync();
        var partitions = body is null
            ? null
            : GetDistinctPartitions(body.RootElement.ReadAs(V2Json.Relaxed.PartitionsBody));
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets = null!;
        // Without a body, report all assigned partitions: many HTTP clients cannot send a body with GET.
        await UseReaderAsync(
            context,
            async reader =>
                offsets = await reader.CommittedAsync(partitions ?? reader.Assignment, context.RequestAborted));
        var entries = SortPartitions(offsets.Keys).Select(partition =>
        {
            var committed = offsets[partition];
            return new OffsetBody(partition.Topic, partition.Partition, committed.Offset, committed.Metadata);
        });
        await context.WriteJsonAsync(new OffsetsBody([.. entries]), V2Json.Relaxed.OffsetsBody);
    }

    private async Task SeekToPositionsAsync(HttpContext context)
    {
        var body = await context.ReadJsonAsync(V2Json.Relaxed.PositionsBody);
        await UseReaderAndRespondAsync(context, async reader =>
        {
            foreach (var offset in body.Offsets ?? [])
            {
                await reader.SeekAsync(
                    new TopicPartition(offset.Topic, offset.Partition),
                    (consumer, partition) => consumer.Seek(partition, offset.Offset),
                    context.RequestAborted);
            }

            foreach (var timestamp in body.Timestamps ?? [])
            {
                await reader.SeekAsync(
                    new TopicPartition(timestamp.Topic, timestamp.Partition),
                    (consumer, partition) => consumer.SeekToTime(timestamp.Timestamp, partition),
                    context.RequestAborted);
            }
        });
    }

    private async Task SeekPartitionsAsync(HttpContext context, Action<Consumer<byte[], byte[]>, TopicPartition> seek)
    {
        var partitions = GetDistinctPartitions(await context.ReadJsonAsync(V2Json.Relaxed.PartitionsBody));
        await UseReaderAndRespondAsync(context, async reader =>
        {
            await reader.WaitForGroupAsync(context.RequestAborted);
            var partitionsToSeek = partitions.Count == 0 ? reader.Assignment : partitions;
            foreach (var partition in partitionsToSeek)
            {
                await reader.SeekAsync(partition, seek, context.RequestAborted);
            }
        });
    }

    private ConsumerInstance GetInstance(HttpContext context) =>
        instances.Find(context.Caller()?.Principal, GetGroupId(context), GetInstanceName(context));

    private Task UseReaderAsync(HttpContext context, Func<InstanceReader, Task> work) =>
        GetInstance(context).UseAsync(work, context.RequestAborted);

    private async Task UseReaderAndRespondAsync(HttpContext context, Func<InstanceReader, Task> work)
    {
        await UseReaderAsync(context, work);
        await context.WriteNoContentAsync();
    }

    private static string GetGroupId(HttpContext context) => context.PathValue("group")!;

    private static string GetInstanceName(HttpContext context) => context.PathValue("instance")!;

    private static List<TopicPartition> GetDistinctPartitions(PartitionsBody body) =>
        [.. body.Partitions.Select(partition => new TopicPartition(partition.Topic, partition.Partition)).Distinct()];

    private static IEnumerable<TopicPartition> SortPartitions(IEnumerable<TopicPartition> partitions) =>
        partitions.OrderBy(partition => partition.Topic, StringComparer.Ordinal)
            .ThenBy(partition => partition.Partition);

    private static Task RunSynchronously(Action work)
    {
        work();
        return Task.CompletedTask;
    }

    /// <summary>The pattern must match the whole name, as in Kafka's consumers.</summary>
    private static Regex ParseTopicPattern(string pattern)
    {
        try
        {
            return new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (ArgumentException e)
        {
            throw V2Errors.Malformed($"The topic_pattern is no regular expression: {e.Message}", e);
        }
    }
}
