using System.Text;
using Avro.File;
using Avro.Generic;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Files;
using Milena.Connectors.S3;
using Milena.Data.Integration.Tests.RoundTrips.Judges;
using Milena.Support;
using Parquet;
using Parquet.Serialization;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>Writes each row to a file, reads it with the SpoolDir source connector and converts it to Avro.</summary>
internal sealed class SourceFiles(TestNode node, string ending) : Converters(node)
{
    private bool IsCsv => ending == "csv";

    public override string Name => $"{ending} files";

    public override bool Reads(Cell cell) => false;

    public override bool Writes(Cell cell) =>
        cell.Format == Format.Avro && cell.Shape.Kind is not (Kind.Enum or Kind.Union)
            && (!IsCsv || cell.Shape is { Inner: null, Kind: not Kind.Bytes });

    public override bool Lacks(Cell cell, Shape leaf, object value) =>
        Spelling.IsOutsideDotNetTimeRange(leaf, value)
        || (IsCsv && value is float or double && Spelling.InJson(leaf, value) is string);

    public override object Taken(Cell cell, Shape leaf, object value) => Spelling.InText(leaf, value);

    public override async Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Node.Folder, $"{cell.Topic}-{ending}")).FullName;
        await using SourceConnector connector = IsCsv
            ? new SpoolDirCsvSourceConnector()
            : new SpoolDirJsonSourceConnector();
        var context = new PluginContext();
        await using var task = connector.CreateTask();
        await task.StartAsync(context, connector.Config.Parse(new Dictionary<string, string?>
        {
            ["input.path"] = folder,
            ["topic"] = cell.Topic,
            ["empty.poll.wait.ms"] = "1",
            ["value.schema"] = Trees.Json(ToSchemaSetting(SchemaOf(cell.Row))),
            ["csv.first.row.as.header"] = "true",
            ["csv.separator.char"] = ",",
            ["csv.file.charset"] = "UTF-8",
        }), default);
        var deadline = Wait.Token();
        var results = new List<object?>();
        foreach (var row in rows)
        {
            var name = $"{results.Count}.{ending}";
            var draft = Path.Combine(folder, "draft.tmp");
            File.WriteAllBytes(
                draft,
                Encoding.UTF8.GetBytes(IsCsv ? $"V,Z\n{PlainTexts.FormatCsvLine(row.Row)}\n" : Trees.Json(row.Row)));
            File.SetLastWriteTimeUtc(draft, DateTime.UtcNow.AddHours(-1));
            File.Move(draft, Path.Combine(folder, name));
            var records = new List<SourceRecord>();
            while (File.Exists(Path.Combine(folder, name)))
            {
                var next = await task.PollAsync(deadline);
                records.AddRange(next.Where(record => !record.IsOffsetAlone));
                await task.ArrivedAsync(next, deadline);
            }

            results.Add(
                records is [var only]
                    ? await CaptureResultAsync(() => SerializeAsync(cell, new(only.ValueSchema, only.Value)))
                    : new Rejection(context.LastMessage));
        }

        return [.. results];
    }

    private static Dictionary<string, object?>? ToSchemaSetting(Schema? schema)
    {
        if (schema is null)
        {
            return null;
        }

        return new()
        {
            ["type"] = $"{schema.Type}",
            ["name"] = schema.Name,
            ["isOptional"] = schema.IsOptional,
            ["parameters"] = schema.Parameters.ToDictionary(
                parameter => parameter.Key, parameter => (object?)parameter.Value),
            ["keySchema"] = ToSchemaSetting(schema.KeySchema),
            ["valueSchema"] = ToSchemaSetting(schema.ValueSchema),
            ["fieldSchemas"] = schema.Fields.ToDictionary(
                field => field.Name, field => (object?)ToSchemaSetting(field.Schema)),
        };
    }
}

/// <summary>
/// Passes Avro records through the S3 sink and reads the uploaded object with a third-party library. The store is a
/// mock that accepts one PUT.
/// </summary>
internal sealed class S3Objects(TestNode node, string format) : Converters(node)
{
    public override string Name => $"S3 in {format}";

    public override bool Writes(Cell cell) => false;

    // Parquet.Net gives only flat rows as plain values.
    public override bool Reads(Cell cell) =>
        cell.Format == Format.Avro
        && (format != "Parquet" || cell.Shape is { Kind: < Kind.Union } or { Kind: Kind.Optional, Inner.Inner: null });

    public override object Shown(Cell cell, Shape leaf, object value) => (format, leaf.Kind) switch
    {
        ("Avro", _) => Spelling.InAvro(leaf, value),
        ("Json", _) => Spelling.InJson(leaf, value),
        (_, Kind.Date) => ((DateOnly)Spelling.InDotNet(leaf, value)).ToDateTime(default, DateTimeKind.Utc),
        (_, Kind.Time) => value,
        _ => Spelling.InDotNet(leaf, value),
    };

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records)
    {
        // Use only the records that ApacheAvro wrote. The base class already covers those of the other writers.
        var results = await Task.WhenAll(
            records.Select(record => record.Key.StartsWith(nameof(ApacheAvro), StringComparison.Ordinal)
                ? CaptureResultAsync(async () => await DeserializeAsync(cell, record.Bytes))
                : Task.FromResult<object?>(new Unjudged())));
        if (format == "Parquet" && cell.Shape.Leaf.IsTime)
        {
            // The sink rejects years outside of 1 to 9999, and Parquet.Net reads only the times of .NET.
            results = Array.ConvertAll(
                results, result => result is SchemaAndValue { Value: Struct row } && row["V"] is int or long
                    ? new Unjudged()
                    : result);
        }

        var sinkInputs = results.Index().Where(entry => entry.Item is SchemaAndValue)
            .Select(entry => (entry.Index, Data: (SchemaAndValue)entry.Item!)).ToList();
        var upload = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var store = await MockHttpServer.StartAsync(context => ReceiveAsync(context, upload));
        await using var connector = new S3SinkConnector();
        await using var task = connector.CreateTask();
        await task.StartAsync(new PluginContext(), connector.Config.Parse(new Dictionary<string, string?>
        {
            ["store.url"] = store.Address.ToString(),
            ["s3.bucket.name"] = "values",
            ["s3.region"] = "us-east-1",
            ["aws.access.key.id"] = "test",
            ["aws.secret.access.key"] = "test",
            ["flush.size"] = $"{sinkInputs.Count}",
            ["format.class"] = $"io.confluent.connect.s3.format.{format.ToLowerInvariant()}.{format}Format",
            ["json.decimal.format"] = "NUMERIC",
        }), default);
        await task.PutAsync(
            sinkInputs.ConvertAll(entry =>
                new SinkRecord(
                    new(cell.Topic, 0, entry.Index),
                    null,
                    null,
                    entry.Data.Schema,
                    entry.Data.Value,
                    DateTimeOffset.UnixEpoch)),
            default);
        var rows = await ReadRowsAsync(await upload.Task.InTime());
        Assert.Equal(sinkInputs.Count, rows.Count);
        sinkInputs.Zip(rows).ToList().ForEach(entry => results[entry.First.Index] = entry.Second);
        return results;
    }

    private static async Task ReceiveAsync(HttpContext context, TaskCompletionSource<byte[]> upload)
    {
        if (context.Request.Method != HttpMethods.Put)
        {
            await context.Response.WriteAsync("<ListMultipartUploadsResult/>");
            return;
        }

        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        await context.Response.CompleteAsync();
        var bytes = body.ToArray();
        // Amazon's client may send the object as one signed chunk, preceded by a line with its length.
        upload.SetResult(int.TryParse(context.Request.Headers["x-amz-decoded-content-length"], out var length)
            ? bytes.AsSpan(Array.IndexOf(bytes, (byte)'\n') + 1, length).ToArray()
            : bytes);
    }

    private async Task<List<object?>> ReadRowsAsync(byte[] bytes)
    {
        using var file = new MemoryStream(bytes);
        switch (format)
        {
            case "Json":
                return
                [
                    .. Encoding.UTF8.GetString(bytes)
                        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                        .Select(Trees.Parse),
                ];
            case "Avro":
                // Hide the logical types from the library. The new name has the same length, so the header stays valid.
                using (var plain = new MemoryStream(
                    Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(bytes).Replace("logicalType", "unusedField"))))
                using (var reader = DataFileReader<GenericRecord>.OpenReader(plain))
                {
                    return [.. reader.NextEntries.Select(ApacheAvro.TreeOf)];
                }

            default:
                return [.. (await ParquetSerializer.DeserializeUntypedAsync(
                    file, new ParquetOptions { UseBigDecimal = true })).Data
                    .Select(row => row.ToDictionary(pair => pair.Key, pair => LeafOf(pair.Value)))];
        }
    }

    private static object? LeafOf(object? value) =>
        value is Parquet.Data.BigDecimal number ? new BigDecimal(number.UnscaledValue, number.Scale) : value;
}

/// <summary>A fake of the context that a worker gives its tasks.</summary>
internal sealed class PluginContext : ISourceTaskContext, ISinkTaskContext
{
    public string ConnectorName => "values";

    public ILogger Logger => NullLogger.Instance;

    /// <summary>The latest status message that the task reported.</summary>
    public string LastMessage { get; private set; } = "";

    public void ReportStatus(string subject, string? sentence) => LastMessage = sentence ?? LastMessage;

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) => default;

    public void Seek(SinkPartition partition, long offset) => Assert.Fail("The sink keeps no offsets.");

    public void RequestCommit()
    {
        // Nothing is committed: the test reads the objects.
    }

    public ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation) => throw cause;
}
