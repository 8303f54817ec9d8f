using System.Text;

namespace Milena.Connectors.Http;

/// <summary>A record as it is sent. Records with the same address and headers fit into one request.</summary>
internal sealed record Outgoing(
    SinkRecord Record,
    HttpMethod Method,
    Uri Address,
    IReadOnlyList<KeyValuePair<string, string>> Headers,
    ReadOnlyMemory<byte> Body)
{
    public bool CanShareRequestWith(Outgoing other) =>
        Method != HttpMethod.Delete
        && Method == other.Method
        && Address == other.Address
        && Headers.SequenceEqual(other.Headers);
}

/// <summary>Builds the sink's HTTP requests from records.</summary>
internal sealed class SinkRequests(SinkSettings settings)
{
    /// <summary>
    /// Whether the address has parts of the record's key or value, so that a wrong address may be the record's fault.
    /// </summary>
    public bool HasDataInAddress { get; } = UsesRecordData(settings.Url);

    public bool HasDataInHeaders { get; } = settings.Headers.Any(header => UsesRecordData(header.Value));

    /// <returns>Null if the record is a tombstone and tombstones are ignored.</returns>
    /// <exception cref="DataException">The record cannot be sent.</exception>
    public Outgoing? CreateOutgoing(SinkRecord record)
    {
        if (record.Value is null && settings.NullValues != NullBehavior.Delete)
        {
            if (settings.NullValues != NullBehavior.Ignore)
            {
                throw new DataException(
                    "The record has no value. behavior.on.null.values leaves such records out, or sends them as DELETE.");
            }

            return null;
        }

        var isDeletion = record.Value is null;
        var address = FillTemplate(settings.Url, record, Uri.EscapeDataString);
        if (isDeletion && !settings.Url.Names.Contains("key"))
        {
            var key = RecordText.Format(record.Key)
                ?? throw new DataException("The record has neither a key nor a value.");
            address = $"{address.TrimEnd('/')}/{Uri.EscapeDataString(key)}";
        }

        Addresses.RejectDotSegments(address);
        if (!Uri.TryCreate(address, UriKind.Absolute, out var target))
        {
            throw new DataException("The values of the record make an address that is none.");
        }

        var headers = settings.Headers.Select(
            header => KeyValuePair.Create(
                header.Key, FillTemplate(header.Value, record, HeaderList.ReplaceControlCharacters))).ToList();
        if (isDeletion)
        {
            return new Outgoing(record, HttpMethod.Delete, target, headers, Body: default);
        }

        AddContentType(headers, record.Value!);
        return new Outgoing(record, settings.Method, target, headers, SerializeValue(record.Value!));
    }

    /// <param name="batch">Records of one partition, in order.</param>
    public HttpCall ToCall(IReadOnlyList<Outgoing> batch)
    {
        var first = batch[0];
        var last = batch[^1].Record.Origin;
        var headers = first.Headers;
        if (settings.IdempotencyHeader.Length > 0)
        {
            var (topic, partition, offset) = first.Record.Origin;
            var key = batch.Count == 1
                ? $"{topic}-{partition}-{offset}"
                : $"{topic}-{partition}-{offset}-{last.Offset}";
            headers = [.. headers, new(settings.IdempotencyHeader, key)];
        }

        return new HttpCall(first.Method, first.Address)
        {
            Headers = headers,
            Body = first.Method == HttpMethod.Delete && first.Body.IsEmpty ? null : JoinBodies(batch)
        };
    }

    private static bool UsesRecordData(Template template) =>
        template.Names.Any(name => name is not ("topic" or "partition" or "offset"));

    private static string FillTemplate(Template template, SinkRecord record, Func<string, string> escape)
    {
        if (!template.HasPlaceholders)
        {
            return template.Text;
        }

        var values = template.Names.Distinct()
            .ToDictionary(name => name, name => RecordText.Format(FindValue(record, name)));
        return template.Fill(values, escape)
            ?? throw new DataException(
                $"The record has no {template.ListMissingProperties(values)} for {template.Text}.");
    }

    private static object? FindValue(SinkRecord record, string name) => name switch
    {
        "topic" => record.Topic,
        "partition" => record.Origin.Partition,
        "offset" => record.Origin.Offset,
        "key" => record.Key,
        _ when name.StartsWith("key.", StringComparison.Ordinal) =>
            RecordText.FindField(record.Key, name["key.".Length..]),
        _ when name.StartsWith("value.", StringComparison.Ordinal) =>
            RecordText.FindField(record.Value, name["value.".Length..]),
        _ => RecordText.FindField(record.Value, name),
    };

    private void AddContentType(List<KeyValuePair<string, string>> headers, object value)
    {
        if (!headers.Any(header => header.Key.Equals("Content-Type", StringComparison.OrdinalIgnoreCase)))
        {
            headers.Add(new("Content-Type", settings.MediaType ?? InferMediaType(value)));
        }
    }

    private string InferMediaType(object value)
    {
        if (settings.QuotesTexts || !RecordText.IsStringOrBytes(value))
        {
            return "application/json";
        }

        return value is string ? "text/plain; charset=utf-8" : "application/octet-stream";
    }

    private ReadOnlyMemory<byte> SerializeValue(object value) => value switch
    {
        string text when !settings.QuotesTexts => Encoding.UTF8.GetBytes(text),
        byte[] bytes when !settings.QuotesTexts => bytes,
        _ => RecordText.ToJson(value, settings.HasNumericDecimals),
    };

    private ReadOnlyMemory<byte> JoinBodies(IReadOnlyList<Outgoing> batch)
    {
        if (settings.BatchSize == 1 && settings.Prefix.Length == 0)
        {
            return batch[0].Body;
        }

        using var body = new MemoryStream();
        body.Write(Encoding.UTF8.GetBytes(settings.Prefix));
        for (var i = 0; i < batch.Count; i++)
        {
            if (i > 0)
            {
                body.Write(Encoding.UTF8.GetBytes(settings.Separator));
            }

            body.Write(batch[i].Body.Span);
        }

        body.Write(Encoding.UTF8.GetBytes(settings.Suffix));
        return body.ToArray();
    }
}
