using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Client;
using Milena.Operations.Records.Masking;
using Milena.Operations.Records.Shapes;
using Milena.Schemas;

namespace Milena.Operations.Records;

/// <summary>Turns the bytes of records into what people read. Safe for several threads.</summary>
/// <param name="registry">Null where there is none: data with a schema is then shown as bytes.</param>
/// <param name="masks">What is not shown; null for nothing.</param>
/// <param name="readsWindows">Whether windowed keys are split into key and <see cref="KeyWindow"/>, instead of shown as bytes.</param>
public sealed class RecordDecoder(ISchemaRegistry? registry, MaskRules? masks = null, bool readsWindows = false)
{
    /// <summary>Non-ASCII letters are not escaped. That is safe, because the text is never put into a page as markup.</summary>
    internal static readonly JsonWriterOptions PlainJson = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private const int MaxJsonDepth = 1000;

    private const int NoSuchSchema = 40403;

    private static readonly TimeSpan ProblemsLast = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<(int? Id, Guid? Guid), KnownSchema> _schemas = new();
    private readonly ConcurrentDictionary<string, TopicMask> _masks = new();

    internal async ValueTask<ShownRecord> DecodeAsync(RawRecord raw, PartFormat keyFormat, PartFormat valueFormat, CancellationToken cancellation)
    {
        var record = raw.Record;
        var mask = masks is null ? null : await MaskOfAsync(record.Topic, masks, cancellation).ConfigureAwait(false);
        IReadOnlyList<ShownHeader> headers = record.Headers.Count == 0 ? [] : HeadersOf(record, mask);
        ShownPart? key, value;
        string? meaning;
        if (keyFormat == PartFormat.Automatic && valueFormat == PartFormat.Automatic && record.Key is { } id && InternalRecords.IsBinary(record.Topic)
            && InternalRecords.Read(record.Topic, id, record.Value) is { } known)
        {
            key = new ShownPart(PartFormat.Internal, known.Key, id.Length);
            value = known.Value is null ? null : new ShownPart(PartFormat.Internal, known.Value, record.Value!.Length);
            key = mask?.Key.Apply(key) ?? key;
            value = mask?.Value.Apply(value) ?? value;
            meaning = known.Meaning;
        }
        else
        {
            key = await ShowAsync(record, isKey: true, keyFormat, mask?.Key, cancellation).ConfigureAwait(false);
            value = await ShowAsync(record, isKey: false, valueFormat, mask?.Value, cancellation).ConfigureAwait(false);
            meaning = key switch
            {
                { Format: PartFormat.Json } => InternalRecords.Meaning(record.Topic, key.Text, value?.Text),
                { Format: PartFormat.Text } => InternalRecords.MeaningOfConnect(record.Topic, key.Text, value?.Text),
                _ => null,
            };
        }

        return new ShownRecord(record.Topic, record.Partition, record.Offset, record.Timestamp, key, value, headers, raw.Bytes)
        {
            Damage = raw.Damage,
            Meaning = key is { IsMasked: true } || value is { IsMasked: true } ? null : meaning,
        };
    }

    /// <summary>Whether a record with this key would show less than all of it.</summary>
    internal async ValueTask<bool> MasksKeyAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        var record = new RawRecord(new ConsumedRecord<byte[], byte[]>(topic, 0, 0, default, key, null, []));
        return masks is not null
            && await DecodeAsync(record, PartFormat.Automatic, PartFormat.Automatic, cancellation).ConfigureAwait(false) is { Key.IsMasked: true };
    }

    private static List<ShownHeader> HeadersOf(ConsumedRecord<byte[], byte[]> record, TopicMask? mask) =>
    [
        .. record.Headers
            .Select(header =>
                new ShownHeader(header.Key, header.Value is null ? null : Texts.Read(header.Value) ?? $"0x{Convert.ToHexStringLower(header.Value)}"))
            .Select(header => mask?.Apply(header) ?? header)
    ];

    private async ValueTask<TopicMask> MaskOfAsync(string topic, MaskRules rules, CancellationToken cancellation) =>
        _masks.TryGetValue(topic, out var mask) && !mask.IsOutdated
            ? mask
            : _masks[topic] = await TopicMask.LoadAsync(topic, rules, registry, cancellation).ConfigureAwait(false);

    private async ValueTask<ShownPart?> ShowAsync(
        ConsumedRecord<byte[], byte[]> record, bool isKey, PartFormat format, PartMask? mask, CancellationToken cancellation)
    {
        // Where a rule applies, the chosen format does not count: as bytes or text, the data would show its masked fields.
        var part = await DecodeAsync(record, isKey, mask is null ? format : PartFormat.Automatic, cancellation).ConfigureAwait(false);
        return mask?.Apply(part?.Hex is null ? part : part with { Hex = null })
            ?? (mask is null || format == PartFormat.Automatic ? part : await DecodeAsync(record, isKey, format, cancellation).ConfigureAwait(false));
    }

    private async ValueTask<ShownPart?> DecodeAsync(
        ConsumedRecord<byte[], byte[]> record, bool isKey, PartFormat format, CancellationToken cancellation)
    {
        if ((isKey ? record.Key : record.Value) is not { } bytes)
        {
            return null;
        }

        var header = record.Headers.Count == 0 ? null : FindHeader(record, isKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader);
        var whole = await DecodeAsync(bytes, header, format, cancellation).ConfigureAwait(false);
        if (readsWindows && isKey && format == PartFormat.Automatic && whole.Format == PartFormat.Hex)
        {
            foreach (var (key, window) in KeyWindow.Split(record.Topic, bytes))
            {
                if (await DecodeAsync(key, header, format, cancellation).ConfigureAwait(false) is { Format: not PartFormat.Hex } inner)
                {
                    return inner with { Window = window, Hex = whole.Text, Bytes = bytes.Length };
                }
            }
        }

        return whole;
    }

    private async ValueTask<ShownPart> DecodeAsync(byte[] bytes, byte[]? header, PartFormat format, CancellationToken cancellation)
    {
        if (format is not (PartFormat.Automatic or PartFormat.Avro or PartFormat.Protobuf or PartFormat.JsonSchema))
        {
            return As(bytes, format);
        }

        if ((header is null || !SchemaFrame.TryRead(header, SchemaFormat.Avro, out var frame, out _))
            && !SchemaFrame.TryRead(bytes, SchemaFormat.Avro, out frame, out _))
        {
            return format == PartFormat.Automatic ? Guess(bytes) : Bytes(bytes, "No id of a schema stands before the data or in a header.");
        }

        var schema = await FindAsync(frame!, cancellation).ConfigureAwait(false);
        if (schema.Schema is { } registered)
        {
            return Read(bytes, header, registered, schema);
        }

        // An 8-byte number may also begin with a zero byte. If the registry supplies no schema, assume that it is a number.
        return header is null && bytes.Length == sizeof(long) && format == PartFormat.Automatic
            ? Guess(bytes) with { IsUnread = !schema.IsUnknown }
            : Bytes(bytes, schema.Problem!) with { SchemaId = frame!.Id, LacksSchema = schema.IsUnknown || schema.LacksResponse, IsUnread = true };
    }

    private static byte[]? FindHeader(ConsumedRecord<byte[], byte[]> record, string name) =>
        record.Headers.LastOrDefault(header => header.Key == name).Value;

    private static ShownPart Read(byte[] bytes, byte[]? header, RegisteredSchema registered, KnownSchema schema)
    {
        var format = RecordWriter.FormatOf(registered);
        try
        {
            var start = 0;
            if (header is null || !SchemaFrame.TryRead(header, registered.Schema.Format, out var frame, out _))
            {
                if (!SchemaFrame.TryRead(bytes, registered.Schema.Format, out frame, out start))
                {
                    throw new FormatException("The data does not say which message of the schema it is.");
                }
            }

            var (reader, shape) = schema.ReaderOf(frame!.MessageIndexes);
            var buffer = new ArrayBufferWriter<byte>(Math.Max(256, bytes.Length));
            using (var json = new Utf8JsonWriter(buffer, PlainJson))
            {
                // A JSON Schema declares a decimal as a number, so the data fits it only once the decimal is one.
                reader.Read(format == PartFormat.JsonSchema ? Base64Decimals.ToNumbers(bytes.AsSpan(start), shape) : bytes.AsSpan(start), json);
            }

            var text = Texts.OfJson(format == PartFormat.Protobuf ? Base64Decimals.ToNumbers(buffer.WrittenSpan, shape) : buffer.WrittenSpan);
            return new ShownPart(format, text, bytes.Length) { SchemaId = registered.Id, SchemaName = registered.Schema.Name, Shape = shape };
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or JsonException)
        {
            return Bytes(bytes, $"The data does not fit schema {registered.Id}: {e.Message}") with
            {
                SchemaId = registered.Id,
                SchemaName = registered.Schema.Name,
                IsUnread = true,
            };
        }
    }

    private async ValueTask<KnownSchema> FindAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        var key = (frame.Id, frame.Guid);
        if (_schemas.TryGetValue(key, out var known) && !known.IsOutdated)
        {
            return known;
        }

        var name = frame.Id is { } number ? $"schema {number}" : $"schema {frame.Guid}";
        if (registry is null)
        {
            return _schemas[key] = new KnownSchema(null, $"The data names {name}, and there is no schema registry to ask.") { LacksResponse = true };
        }

        try
        {
            var registered = frame.Id is { } id
                ? await registry.GetAsync(id, cancellation: cancellation).ConfigureAwait(false)
                : await registry.GetAsync(frame.Guid!.Value, cancellation).ConfigureAwait(false);
            return _schemas[key] = new KnownSchema(registered, null);
        }
        catch (Exception e) when (e is RegistryException or InvalidSchemaException)
        {
            return _schemas[key] = new KnownSchema(null, $"The data seems to have {name}, which cannot be read: {e.Message}")
            {
                LacksResponse = e is RegistryException { ErrorCode: 0 },
                IsUnknown = e is RegistryException { ErrorCode: NoSuchSchema },
            };
        }
    }

    /// <summary>What bytes without a schema most likely are.</summary>
    private static ShownPart Guess(byte[] bytes)
    {
        var json = RecordJson.Trim(bytes);
        if (IsJson(json) && Texts.Read(json) is { } jsonText)
        {
            return new ShownPart(PartFormat.Json, jsonText, bytes.Length);
        }

        if (Texts.Read(bytes) is { } text)
        {
            return new ShownPart(PartFormat.Text, text, bytes.Length);
        }

        return ReadPacked(bytes, PartFormat.MessagePack, anyValue: false)
            ?? ReadPacked(bytes, PartFormat.Cbor, anyValue: false)
            ?? ReadNumber(bytes, null)
            ?? Bytes(bytes, "The bytes are neither text nor a known format.");
    }

    private static ShownPart As(byte[] bytes, PartFormat format) => format switch
    {
        PartFormat.Text => new ShownPart(format, Encoding.UTF8.GetString(bytes), bytes.Length),
        PartFormat.Json when RecordJson.Trim(bytes) is var json && IsJson(json, anyValue: true) =>
            new ShownPart(format, Encoding.UTF8.GetString(json), bytes.Length),
        PartFormat.Json => Bytes(bytes, "The data is no JSON."),
        PartFormat.Base64 => new ShownPart(format, Convert.ToBase64String(bytes), bytes.Length),
        PartFormat.Integer or PartFormat.Decimal => ReadNumber(bytes, format) ?? Bytes(bytes, $"{bytes.Length} bytes are no such number."),
        PartFormat.MessagePack or PartFormat.Cbor => ReadPacked(bytes, format, anyValue: true) ?? Bytes(bytes, $"The data is no {format}."),
        _ => Bytes(bytes, null),
    };

    private static ShownPart Bytes(byte[] bytes, string? problem) =>
        new(PartFormat.Hex, Convert.ToHexStringLower(bytes), bytes.Length) { Problem = problem };

    /// <param name="anyValue">
    /// Whether to accept values other than an object or array. Nearly any bytes are a valid number or string in these formats.
    /// </param>
    private static ShownPart? ReadPacked(byte[] bytes, PartFormat format, bool anyValue) =>
        (format == PartFormat.Cbor ? CborReader.ToJson(bytes, anyValue) : MessagePackReader.ToJson(bytes, anyValue)) is { } json
            ? new ShownPart(format, json, bytes.Length)
            : null;

    private static bool IsJson(ReadOnlySpan<byte> bytes, bool anyValue = false)
    {
        if (!anyValue && bytes.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..])
        {
            return false;
        }

        try
        {
            var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
            while (reader.Read())
            {
            }

            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <param name="wanted">Null for the kind that gives the more likely number.</param>
    private static ShownPart? ReadNumber(byte[] bytes, PartFormat? wanted)
    {
        const double small = 1e-6, large = 1e12;
        (long Integer, double Decimal)? read = bytes.Length switch
        {
            2 when wanted != PartFormat.Decimal => (BinaryPrimitives.ReadInt16BigEndian(bytes), double.NaN),
            // Four bytes are read as a float only on request: integers and floats look too alike to guess.
            4 =>
                (BinaryPrimitives.ReadInt32BigEndian(bytes), wanted == PartFormat.Decimal ? BinaryPrimitives.ReadSingleBigEndian(bytes) : double.NaN),
            8 => (BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadDoubleBigEndian(bytes)),
            _ => null,
        };
        if (read is not var (integer, number))
        {
            return null;
        }

        // The bits of a typical double make a huge integer, and those of a typical integer a tiny double.
        var isDecimal = wanted == PartFormat.Decimal || (wanted is null && Math.Abs(number) is >= small and <= large);
        return isDecimal
            ? new ShownPart(
                PartFormat.Decimal,
                bytes.Length == 4 ? ((float)number).ToString(CultureInfo.InvariantCulture) : number.ToString(CultureInfo.InvariantCulture),
                bytes.Length)
            : new ShownPart(PartFormat.Integer, integer.ToString(CultureInfo.InvariantCulture), bytes.Length);
    }

    /// <param name="Schema">Null where it cannot be had, for the reason in <paramref name="Problem"/>.</param>
    private sealed record KnownSchema(RegisteredSchema? Schema, string? Problem)
    {
        private readonly ConcurrentDictionary<string, (IJsonReader, SchemaShape)> _readers = new();
        private readonly long _since = Environment.TickCount64;

        /// <summary>Whether the registry is to be asked again: it may respond, or have the schema, by now.</summary>
        public bool IsOutdated => Schema is null && Environment.TickCount64 - _since > ProblemsLast.TotalMilliseconds;

        /// <summary>No registry has responded.</summary>
        public bool LacksResponse { get; init; }

        /// <summary>The registry has responded that it has no such schema.</summary>
        public bool IsUnknown { get; init; }

        public (IJsonReader Reader, SchemaShape Shape) ReaderOf(IReadOnlyList<int> messageIndexes) => _readers.GetOrAdd(
            string.Join(',', messageIndexes),
            static (_, of) => (
                of.Schema.Schema is AvroSchema avro ? new AvroJsonCodec(avro.Type, isPlain: true) : of.Schema.Schema.CreateJsonCodec(of.Indexes),
                new SchemaShape(of.Schema, (of.Schema.Schema as ProtobufSchema)?.ShapeOf(of.Indexes))),
            (Schema: Schema!, Indexes: messageIndexes));
    }
}

/// <param name="Damage">Why the record has neither key nor value.</param>
public readonly record struct RawRecord(ConsumedRecord<byte[], byte[]> Record, string? Damage = null)
{
    /// <summary>Whether this stands for records that were deleted during the read, and not for damaged ones.</summary>
    public bool IsDeleted => DeletedOffsets > 0;

    /// <summary>How many offsets the deleted range has.</summary>
    public long DeletedOffsets { get; init; }

    public int Bytes
    {
        get
        {
            var bytes = (Record.Key?.Length ?? 0) + (Record.Value?.Length ?? 0);
            foreach (var header in Record.Headers)
            {
                bytes += header.Key.Length + (header.Value?.Length ?? 0);
            }

            return bytes;
        }
    }
}
