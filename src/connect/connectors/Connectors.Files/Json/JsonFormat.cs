using System.Text;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the objects of a JSON file as structs that share one schema.</summary>
internal sealed class JsonFormat(SchemaSettings schemas, Encoding? charset, bool isTolerant) : FileFormat
{
    public override IReadOnlyList<string> Endings => PlainJsonFormat.FileExtensions;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        var encoding = FileCharset.ResolveAndReport(file, charset, notes, out var notices, cancellation);
        var inferenceNotes = isTolerant ? null : notes;
        var valueSchema = schemas.Value
            ?? InferSchema(file, encoding, new BadRecords(file, inferenceNotes, isTolerant, notices), cancellation);
        var keySchema = schemas.ResolveKeySchema(valueSchema);
        var clock = RecordClock.Create(schemas, valueSchema);
        var rounded = new RoundedNumbers();
        var data = new JsonData(schemas.Dates, schemas.Value is null ? rounded : null);
        var warnings = notices.Concat(data.GetWarnings()).Concat(rounded.GetWarnings());
        var mayHaveBadRecords = schemas.Value is not null || clock is not null;
        if (!isTolerant && mayHaveBadRecords)
        {
            // Validate the whole file first. If a record is bad, nothing is sent, so reading the corrected file later
            // creates no duplicates.
            using var trial = CreateReader();
            while (trial.TryRead(out _))
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        return CreateReader();

        JsonRecordReader CreateReader() =>
            new(file, encoding, new BadRecords(file, notes, isTolerant, warnings), CreateRecord);

        FileRecord CreateRecord(long number, ReadOnlyMemory<byte> json)
        {
            using var document = JsonDocument.Parse(json, PlainJsonFormat.LenientOptions);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw CreateNotAnObjectError();
            }

            var fields = (Struct)data.Read(valueSchema, document.RootElement, "The object")!;
            return new FileRecord(
                number, json.Length, valueSchema, fields, keySchema, SchemaSettings.ExtractKey(keySchema, fields),
                clock?.Read(fields));
        }
    }

    private static DataException CreateNotAnObjectError() =>
        new("This is no object. SpoolDirSchemaLessJsonSourceConnector reads values of any kind.");

    private Schema InferSchema(
        OpenedFile file, Encoding encoding, BadRecords badRecords, CancellationToken cancellation)
    {
        var guess = new JsonGuess();
        var fieldCount = 0;
        using var reader = new JsonRecordReader(file, encoding, badRecords, AddToGuess);
        while (reader.TryRead(out _))
        {
            cancellation.ThrowIfCancellationRequested();
        }

        return guess.ToStruct(schemas.ValueName, schemas.Types);

        FileRecord AddToGuess(long number, ReadOnlyMemory<byte> json)
        {
            using var document = JsonDocument.Parse(json, PlainJsonFormat.LenientOptions);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
            {
                throw CreateNotAnObjectError();
            }

            guess.Add(document.RootElement, ref fieldCount);
            return default;
        }
    }
}

/// <summary>JSON values of any kind, without a schema.</summary>
/// <param name="areTexts">
/// Whether the user's converter expects strings. Each value is then sent as its JSON text.
/// </param>
internal sealed class PlainJsonFormat(Encoding? charset, bool areTexts, bool isTolerant) : FileFormat
{
    public static readonly IReadOnlyList<string> FileExtensions = [".json", ".jsonl", ".ndjson"];

    public static readonly JsonDocumentOptions LenientOptions = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
    };

    public override IReadOnlyList<string> Endings => FileExtensions;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        var encoding = FileCharset.ResolveAndReport(file, charset, notes, out var notices, cancellation);
        var rounded = new RoundedNumbers();
        if (!isTolerant)
        {
            // Check the syntax of the whole file before any record is sent.
            using var trial = CreateReader((number, _) => new FileRecord(number, 0, null, null));
            while (trial.TryRead(out _))
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        return CreateReader(CreateRecord);

        FileRecord CreateRecord(long number, ReadOnlyMemory<byte> json)
        {
            using var document = JsonDocument.Parse(json, LenientOptions);
            if (areTexts)
            {
                return new FileRecord(number, json.Length, Schema.String, JsonData.ToCompactJson(document.RootElement));
            }

            return new FileRecord(number, json.Length, null, JsonData.ReadSchemaless(document.RootElement, rounded));
        }

        JsonRecordReader CreateReader(Func<long, ReadOnlyMemory<byte>, FileRecord> createRecord) =>
            new(file, encoding, new BadRecords(
                file, notes, isTolerant, notices.Concat(rounded.GetWarnings())), createRecord);
    }
}
