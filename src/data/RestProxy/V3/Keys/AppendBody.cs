using System.Buffers;
using System.Text.Json;
using Milena.Model;
using Milena.RestProxy.Records;
using Milena.RestProxy.V3.Producing;

namespace Milena.RestProxy.V3.Keys;

/// <summary>Reads the records of an append: one JSON object, or an array of them.</summary>
internal static class AppendBody
{
    /// <exception cref="RejectedException">A record is invalid, or there are none or too many.</exception>
    public static async Task<List<KeyRecord<byte[]>>> ReadAsync(ClusterRequest request, RecordCodecs codecs)
    {
        using var body = new MemoryStream();
        await request.Http.Request.Body.CopyToAsync(body, request.Cancellation);
        var records = new List<KeyRecord<byte[]>>();
        var record = new RecordRequest();
        var value = new ArrayBufferWriter<byte>();
        foreach (var json in SplitRecords(body.GetBuffer().AsMemory(0, (int)body.Length)))
        {
            record.Read(json);
            if (record.Key.IsGiven || record.Partition is not null)
            {
                throw V3Errors.BadRequest(
                    "Bad Request: the URL names the key, so a record has neither key nor partition_id.");
            }

            value.ResetWrittenCount();
            var writer =
                await record.Value.FindWriterAsync(codecs, request.Topic, KeyOrValue.Value, request.Cancellation);
            var hasValue = record.Value.Write(writer, value);
            var valueBytes = hasValue ? value.WrittenSpan.ToArray() : null;
            records.Add(new KeyRecord<byte[]>(valueBytes, record.Headers, record.Timestamp));
        }

        return records;
    }

    private static List<ReadOnlyMemory<byte>> SplitRecords(ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span, new JsonReaderOptions { MaxDepth = RecordRequest.MaxDepth });
        var records = new List<ReadOnlyMemory<byte>>();
        try
        {
            if (!json.IsEmpty)
            {
                reader.Read();
            }

            var isArray = reader.TokenType == JsonTokenType.StartArray;
            if (isArray)
            {
                reader.Read();
            }

            while (reader.TokenType == JsonTokenType.StartObject)
            {
                if (records.Count == KeyIndexes.MaxRecordsPerAppend)
                {
                    throw V3Errors.BadRequest(
                        $"The append has too many records. The limit is {KeyIndexes.MaxRecordsPerAppend}.");
                }

                var start = (int)reader.TokenStartIndex;
                reader.Skip();
                records.Add(json[start..(int)reader.BytesConsumed]);
                reader.Read();
            }

            if (records.Count == 0)
            {
                throw CreateShapeError();
            }

            if (isArray && !TryReadEndOfArray(ref reader))
            {
                throw CreateShapeError();
            }

            return records;
        }
        catch (JsonException e)
        {
            throw JsonExchange.Unreadable(e);
        }
    }

    /// <returns>Whether the reader is at the end of the array, and nothing follows it.</returns>
    private static bool TryReadEndOfArray(ref Utf8JsonReader reader) =>
        reader.TokenType == JsonTokenType.EndArray && !reader.Read();

    private static RejectedException CreateShapeError() =>
        V3Errors.InvalidPayload(
            """Send a record such as {"value":{"type":"STRING","data":"hello"}}, or an array of records.""");
}
