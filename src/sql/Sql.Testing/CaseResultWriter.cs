using System.Text.Json;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Testing;

/// <summary>Writes the result of one test case as JSON.</summary>
internal sealed class CaseResultWriter(Utf8JsonWriter writer, Engine? engine, TestHost host)
{
    public void Write((int? Statement, string Message)? error, IReadOnlyList<string> requests)
    {
        writer.WriteStartObject();
        writer.WritePropertyName("error");
        if (error is not null)
        {
            var (statement, message) = error.Value;
            writer.WriteStartObject();
            WriteNumber("statement", statement);
            writer.WriteString("message", message);
            writer.WriteEndObject();
        }
        else
        {
            writer.WriteNullValue();
        }

        WriteList("records", host.Records.Where(record => !record.IsInput), WriteRecord);
        WriteList("sources", engine?.Sources ?? [], WriteSource);
        WriteList("topics", host.Topics, topic =>
        {
            writer.WriteString("name", topic.Key);
            writer.WriteNumber("partitions", topic.Value);
            writer.WriteString("keySchema", host.Schemas.TextOf($"{topic.Key}-key"));
            writer.WriteString("valueSchema", host.Schemas.TextOf($"{topic.Key}-value"));
        });
        WriteList("responses", requests, WriteResponse);
        writer.WriteEndObject();
    }

    private void WriteResponse(string request)
    {
        PullQueries.PullQueryResult response;
        List<object?[]> rows;
        try
        {
            // The records are in memory, so this does not block.
            response = engine!.RunPullQuery(request, host);
            rows = [.. response.Rows.ToBlockingEnumerable()];
        }
        catch (Exception e) when (SqlTests.IsCausedByTestCase(e))
        {
            writer.WriteString("error", e.Message);
            return;
        }

        writer.WriteString("schema", response.Schema);
        writer.WriteStartArray("rows");
        foreach (var row in rows)
        {
            writer.WriteStartArray();
            for (var i = 0; i < row.Length; i++)
            {
                SqlJsonCodec.Write(writer, row[i], response.Columns[i].Type);
            }

            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }

    private void WriteRecord(TestRecord record)
    {
        var source = engine!.Sources.First(source => source.Topic == record.Topic);
        writer.WriteString("topic", record.Topic);
        writer.WritePropertyName("key");
        var window = TopicValues.WriteKey(writer, record.Key, source);
        writer.WritePropertyName("value");
        TopicValues.WriteValue(writer, record.Value, source);
        writer.WriteNumber("timestamp", record.TimestampMs);
        writer.WritePropertyName("window");
        if (window is null)
        {
            writer.WriteNullValue();
        }
        else
        {
            writer.WriteStartObject();
            writer.WriteNumber("start", window.Start);
            writer.WriteNumber("end", window.End);
            writer.WriteEndObject();
        }

        WriteList("headers", record.Headers, header =>
        {
            writer.WriteString("key", header.Key);
            writer.WritePropertyName("value");
            if (header.Value is null)
            {
                writer.WriteNullValue();
            }
            else
            {
                writer.WriteBase64StringValue(header.Value);
            }
        });
    }

    private void WriteSource(Source source)
    {
        writer.WriteString("name", source.Name);
        writer.WriteString("type", source.IsTable ? "TABLE" : "STREAM");
        writer.WriteString("schema", source.Schema);
        writer.WriteString("topic", source.Topic);
        writer.WriteString("keyFormat", source.KeyFormat);
        writer.WriteString("valueFormat", source.ValueFormat);
        writer.WritePropertyName("window");
        if (source.Window is not { } window)
        {
            writer.WriteNullValue();
            return;
        }

        writer.WriteStartObject();
        writer.WriteString("type", window.Kind);
        WriteNumber("size", window.Kind == "SESSION" ? null : (long)window.Size.TotalMilliseconds);
        writer.WriteEndObject();
    }

    private void WriteNumber(string name, long? number)
    {
        if (number is { } value)
        {
            writer.WriteNumber(name, value);
        }
        else
        {
            writer.WriteNull(name);
        }
    }

    private void WriteList<T>(string name, IEnumerable<T> items, Action<T> write)
    {
        writer.WriteStartArray(name);
        foreach (var item in items)
        {
            writer.WriteStartObject();
            write(item);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
