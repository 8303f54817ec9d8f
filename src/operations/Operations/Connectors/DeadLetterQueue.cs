using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Operations.Records.Masking;
using Milena.Platform;
using Milena.Schemas;

namespace Milena.Operations.Connectors;

/// <summary>
/// Lists the records that a sink has rejected, and sends them again, both with the rights of the given client.
/// </summary>
/// <remarks>
/// Headers are untrusted, because any producer can write them. A record is therefore resent only to a topic that the
/// connector is configured to read.
/// </remarks>
public sealed class DeadLetterQueue(MilenaClient client, ConnectorDetails connector, MaskRules? masks = null)
{
    private const string ContextHeaderPrefix = "__connect.errors.";
    private const int MaxText = 20_000;
    private const int MaxPageBytes = 4 << 20;

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    private readonly string[] _configuredTopics =
        (connector.Settings.GetValueOrDefault("topics") ?? "")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public string Topic { get; } = TopicOf(connector)
        ?? throw new ArgumentException($"{connector.Status.Name} has no dead letter queue.");

    /// <summary>
    /// Whether masking rules may apply to the queue or the sink's topics. If so, records are neither shown nor resent:
    /// an error message may quote a masked field, and a copy in another topic would not be masked.
    /// </summary>
    public bool IsMasked =>
        masks is not null && _configuredTopics.Concat(connector.Topics).Append(Topic).Any(masks.MayConcern);

    /// <returns>Null if the connector has no dead letter queue.</returns>
    public static string? TopicOf(ConnectorDetails connector)
    {
        if (connector.Status.Kind == "source")
        {
            return null;
        }

        var topic = connector.Settings.GetValueOrDefault("errors.deadletterqueue.topic.name")?.Trim();
        return string.IsNullOrEmpty(topic) ? null : topic;
    }

    /// <param name="secrets">
    /// The names of the secret settings to redact. Apache Kafka workers leave their values in error messages.
    /// </param>
    /// <param name="from"><see cref="DeadLetterPage.Next"/>; null for the newest letters.</param>
    /// <exception cref="ClientException">The user may not read the queue, or the cluster does not respond.</exception>
    public async Task<DeadLetterPage> ListAsync(
        ISchemaRegistry? registry,
        IEnumerable<string> secrets,
        IReadOnlyDictionary<int, long>? from = null,
        CancellationToken cancellation = default)
    {
        var redactor = new Redactor();
        foreach (var name in secrets)
        {
            redactor.Add(connector.Settings[name]);
        }

        try
        {
            // Workers write dead letters outside of transactions, and no other writer's transaction may hide one.
            var query = new RecordQuery(Topic)
            {
                From = from,
                ReadCommitted = false,
                MaxText = MaxText,
                MaxBytes = MaxPageBytes,
            };
            var page = await new TopicReader(client, registry, masks)
                .SearchAsync(query, cancellation: cancellation)
                .ConfigureAwait(false);
            var next = page.End == SearchEnd.Complete ? null : page.Next;
            var sent = await SentLetters.ReadAsync(client.Admin, cancellation).ConfigureAwait(false);
            var letters = page.Records.Select(
                record => ToDeadLetter(record, redactor) with { WasSent = sent.Contains(record) });
            return new DeadLetterPage([.. letters], next, page.Unavailable);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            // The topic does not exist until the worker writes the first dead letter.
            return new DeadLetterPage(Letters: [], Next: null, Unavailable: []);
        }
    }

    /// <summary>
    /// Writes the rejected record to its topic and partition again, with its key, value, headers and timestamp. The
    /// dead letter remains in the queue, and is marked as sent.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The letter is gone, masked or was sent since it was listed, its target is not a topic of the connector, or it is
    /// sent but cannot be marked.
    /// </exception>
    /// <exception cref="ClientException">
    /// The user may not read the queue or write the topic, or the topic refuses the record.
    /// </exception>
    public async Task<RecordPosition> SendAgainAsync(DeadLetter letter, CancellationToken cancellation = default)
    {
        if (IsMasked)
        {
            throw new InvalidOperationException("Masked records cannot be sent again.");
        }

        var record = await ReadRawRecordAsync(letter.Record, cancellation).ConfigureAwait(false);
        var (ownHeaderCount, context) = SplitHeaders(
        [
            .. record.Headers.Select(
                header => new ShownHeader(header.Key, Encoding.UTF8.GetString(header.Value ?? []))),
        ]);
        if (FindTargetTopic(context) is not { } target || target != letter.Target)
        {
            throw new InvalidOperationException(
                $"The record is not known to come from a topic that {connector.Status.Name} reads.");
        }

        var sent = await SentLetters.ReadAsync(client.Admin, cancellation).ConfigureAwait(false);
        if (sent.Contains(letter.Record) && !letter.WasSent)
        {
            throw new InvalidOperationException(
                $"The dead letter at offset {letter.Record.Offset} was sent again meanwhile. Reload the list.");
        }

        // Describing the topic also fails if it was deleted, which keeps the producer from auto-creating it.
        var partitions = (await client.Admin.DescribeTopicAsync(target, cancellation: cancellation)
            .ConfigureAwait(false)).Partitions.Count;
        var hasPartition = int.TryParse(
            context.GetValueOrDefault("partition"), NumberStyles.None, CultureInfo.InvariantCulture, out var partition);
        int? targetPartition = hasPartition && partition < partitions ? partition : null;
        var headers = ForwardedHeaders.SelectForResend(record.Headers.Take(ownHeaderCount));
        var resent = new ForwardedRecord(target, record.Key, record.Value, headers)
        {
            Partition = targetPartition,
            Timestamp = record.Timestamp,
        };
        await using var forwarder = new RecordForwarder(client, client.Options.Producer.WithAllAcks());
        var position = await forwarder.SendAsync(resent, cancellation).ConfigureAwait(false);
        try
        {
            await SentLetters.MarkAsync(client.Admin, letter.Record, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException)
        {
            throw new InvalidOperationException(
                $"The dead letter at offset {letter.Record.Offset} was sent, but not marked: {e.Message}", e);
        }

        return position;
    }

    /// <summary>
    /// Separates the record's headers from the error context that the worker appended. The context starts at the last
    /// topic header; any earlier context headers were already part of the record.
    /// </summary>
    /// <returns>The number of the record's own headers, and the context by names without their prefix.</returns>
    private static (int Own, Dictionary<string, string?> Context) SplitHeaders(List<ShownHeader> headers)
    {
        var contextStart = headers.FindLastIndex(header => header.Name == $"{ContextHeaderPrefix}topic");
        var lastOrdinaryHeader = headers.FindLastIndex(
            header => !header.Name.StartsWith(ContextHeaderPrefix, StringComparison.Ordinal));
        var ownHeaderCount = contextStart > lastOrdinaryHeader ? contextStart : headers.Count;
        var context = headers.Skip(ownHeaderCount).DistinctBy(header => header.Name);
        return (ownHeaderCount,
            context.ToDictionary(header => header.Name[ContextHeaderPrefix.Length..], header => header.Value));
    }

    private DeadLetter ToDeadLetter(ShownRecord record, Redactor redactor)
    {
        var (ownHeaderCount, context) = SplitHeaders([.. record.Headers]);
        var origin = context.GetValueOrDefault("topic");
        var letter = new DeadLetter(record, Target: null)
        {
            Connector = context.GetValueOrDefault("connector.name"),
            Stage = context.GetValueOrDefault("stage"),
            Origin = origin is null
                ? null
                : (origin, context.GetValueOrDefault("partition"), context.GetValueOrDefault("offset")),
        };
        if (IsMasked || IsOriginMasked())
        {
            return letter with
            {
                Record = record with { Key = null, Value = null, Headers = [] },
                Cause = MaskRules.Sign,
            };
        }

        var target = record.Damage is null ? FindTargetTopic(context) : null;
        var cause = context.GetValueOrDefault("exception.message")
            ?? context.GetValueOrDefault("exception.class.name") ?? record.Damage;
        return letter with
        {
            Record = record with { Headers = [.. record.Headers.Take(ownHeaderCount)] },
            Target = target,
            Cause = cause is null ? null : redactor.Hide(cause),
        };

        bool IsOriginMasked() => origin is not null && masks is not null && masks.MayConcern(origin);
    }

    private string? FindTargetTopic(Dictionary<string, string?> context)
    {
        if (context.GetValueOrDefault("topic") is not { } topic)
        {
            return _configuredTopics is [var only] ? only : null;
        }

        return context.GetValueOrDefault("connector.name") == connector.Status.Name && IsInputTopic(topic)
            ? topic
            : null;
    }

    private bool IsInputTopic(string topic)
    {
        var pattern = connector.Settings.GetValueOrDefault("topics.regex");
        if (string.IsNullOrEmpty(pattern))
        {
            return _configuredTopics.Contains(topic);
        }

        return connector.Topics.Contains(topic)
            && Regex.IsMatch(topic, $"^(?:{pattern})$", RegexOptions.CultureInvariant, MatchTimeout);
    }

    private async Task<ConsumedRecord<byte[], byte[]>> ReadRawRecordAsync(
        ShownRecord letter, CancellationToken cancellation)
    {
        await using var reader = new WindowReader(client, Topic, partitions: 1);
        var window = new Dictionary<int, (long, long)> { [letter.Partition] = (letter.Offset, letter.Offset + 1) };
        var raw = await reader.StreamAsync(window, _ => { }, cancellation)
            .Take(1)
            .ToListAsync(cancellation)
            .ConfigureAwait(false);
        if (raw is not [{ Damage: null, Record: var record }]
            || record.Offset != letter.Offset
            || letter.Topic != Topic)
        {
            throw new InvalidOperationException($"The dead letter at offset {letter.Offset} is no longer in {Topic}.");
        }

        return record;
    }
}
