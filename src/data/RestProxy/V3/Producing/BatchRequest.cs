using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Splits a request body into its records, each of which has an id.</summary>
internal static partial class BatchRequest
{
    private const int InvalidBatchCode = 42208;

    /// <returns>The JSON of each record, by its id.</returns>
    /// <exception cref="RejectedException">The body is not a batch, or an id is missing or duplicated.</exception>
    public static async Task<IReadOnlyList<(string Id, ReadOnlyMemory<byte> Json)>> ReadAsync(
        Stream body, CancellationToken cancellation)
    {
        using var buffer = new MemoryStream();
        await body.CopyToAsync(buffer, cancellation);
        var json = buffer.GetBuffer().AsMemory(0, (int)buffer.Length);
        if (json.IsEmpty)
        {
            throw new RejectedException(
                InvalidBatchCode, "The request has no body. Send the records as JSON in 'entries'.");
        }

        var entries = SplitEntries(json);
        if (entries.Count == 0)
        {
            throw new RejectedException(InvalidBatchCode, "Empty batch.");
        }

        var record = new RecordRequest();
        var ids = new HashSet<string>();
        var batch = new List<(string, ReadOnlyMemory<byte>)>(entries.Count);
        foreach (var entry in entries)
        {
            record.Read(entry, isInBatch: true);
            if (record.Id is not { } id || !Id().IsMatch(id))
            {
                throw new RejectedException(
                    InvalidBatchCode, "The id of an entry takes 1 to 80 letters, digits, '-' and '_'.");
            }

            if (!ids.Add(id))
            {
                throw new RejectedException(InvalidBatchCode, $"Each entry needs its own id, and {id} comes twice.");
            }

            batch.Add((id, entry));
        }

        return batch;
    }

    private static List<ReadOnlyMemory<byte>> SplitEntries(ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span, new JsonReaderOptions { MaxDepth = RecordRequest.MaxDepth });
        var entries = new List<ReadOnlyMemory<byte>>();
        try
        {
            reader.Read();
            // Each iteration reads one property. It starts at the opening brace, or at the end of the previous array.
            while (reader.TokenType == JsonTokenType.StartObject || reader.TokenType == JsonTokenType.EndArray)
            {
                reader.Read();
                if (reader.TokenType != JsonTokenType.PropertyName)
                {
                    return entries;
                }

                if (!reader.ValueTextEquals("entries"u8))
                {
                    break;
                }

                reader.Read();
                if (reader.TokenType != JsonTokenType.StartArray)
                {
                    break;
                }

                while (reader.Read() && reader.TokenType == JsonTokenType.StartObject)
                {
                    var start = (int)reader.TokenStartIndex;
                    reader.Skip();
                    entries.Add(json[start..(int)reader.BytesConsumed]);
                }
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // InvalidOperationException means an unpaired surrogate in a name.
            throw V3Errors.BadRequest($"Bad Request: {e.Message}", e);
        }

        throw V3Errors.BadRequest(
            """Bad Request: a batch is an object such as {"entries":[{"id":"1","value":{"type":"STRING","data":"hello"}}]}.""");
    }

    [GeneratedRegex(@"\A[0-9a-zA-Z_-]{1,80}\z")]
    private static partial Regex Id();
}
