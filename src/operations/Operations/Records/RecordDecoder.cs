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

/// <summary>Decodes records into readable text. Thread-safe.</summary>
/// <param name="registry">The schema registry. If null, data with a schema is shown as bytes.</param>
/// <param name="masks">The masking rules, if any.</param>
/// <param name="readsWindows">
/// Whether windowed keys are split into key and <see cref="KeyWindow"/>, instead of shown as bytes.
/// </param>
public sealed class RecordDecoder(ISchemaRegistry? registry, MaskRules? masks = null, bool readsWindows = false)
{
    /// <summary>
    /// Non-ASCII letters are not escaped. That is safe, because the text is never put into a page as markup.
    /// </summary>
    internal static readonly JsonWriterOptions PlainJson = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private const int MaxJsonDepth = 1000;

    private const int NoSuchSchema = 40403;

    private static readonly TimeSpan FailureCacheTime = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<(int? Id, Guid? Guid), KnownSchema> _schemas = new();
    private readonly ConcurrentDictionary<string, TopicMask> _masks = new();

    internal async ValueTask<ShownRecord> DecodeAsync(
        RawRecord raw, PartFormat keyFormat, PartFormat valueFormat, CancellationToken cancellation)
    {
        var record = raw.Record;
        var mask = masks is null
            ? null
            : await GetOrLoadMaskAsync(record.Topic, masks, cancellation).ConfigureAwait(false);
        IReadOnlyList<ShownHeader> headers = record.Headers.Count == 0 ? [] : DecodeHeaders(record, mask);
        ShownPart? key, value;
        string? meaning;
        var isAutomatic = keyFormat == PartFormat.Automatic && valueFormat == PartFormat.Automatic;
        var isInternal = isAutomatic && InternalRecords.IsBinary(record.Topic);
        if (isInternal && record.Key is { } keyBytes
            && InternalRecords.Read(record.Topic, keyBytes, record.Value) is { } known)
        {
            key = new ShownPart(PartFormat.Internal, known.Key, keyBytes.Length);
            value = known.Value is null ? null : new ShownPart(PartFormat.Internal, known.Value, record.Value!.Length);
            key = mask?.Key.Apply(key) ?? key;
            value = mask?.Value.Apply(value) ?? value;
            meaning = known.Meaning;
        }
        else
        {
            key = await DecodeAndMaskPartAsync(record, isKey: true, keyFormat, mask?.Key, cancellation)
                .ConfigureAwait(false);
            value = await DecodeAndMaskPartAsync(record, isKey: false, valueFormat, mask?.Value, cancellation)
                .ConfigureAwait(false);
            meaning = key switch
            {
                { Format: PartFormat.Json } => InternalRecords.ExplainJsonRecord(record.Topic, key.Text, value?.Text),
                { Format: PartFormat.Text } =>
                    InternalRecords.ExplainConnectRecord(record.Topic, key.Text, value?.Text),
                _ => null,
            };
        }

        return new ShownRecord(
            record.Topic, record.Partition, record.Offset, record.Timestamp, key, value, headers, raw.Bytes)
        {
            Damage = raw.Damage,
            Meaning = key is { IsMasked: true } || value is { IsMasked: true } ? null : meaning,
        };
    }

    /// <summary>Whether any part of this key would be masked.</summary>
    internal async ValueTask<bool> MasksKeyAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        if (masks is null)
        {
            return false;
        }

        var record = new RawRecord(new ConsumedRecord<byte[], byte[]>(topic, 0, 0, default, key, null, []));
        var decoded =
            await DecodeAsync(record, PartFormat.Automatic, PartFormat.Automatic, cancellation).ConfigureAwait(false);
        return decoded.Key is { IsMasked: true };
    }

    private static List<ShownHeader> DecodeHeaders(ConsumedRecord<byte[], byte[]> record, TopicMask? mask) =>
    [
        .. record.Headers
            .Select(header => new ShownHeader(header.Key, DecodeHeaderValue(header.Value)))
            .Select(header => mask?.Apply(header) ?? header)
    ];

    private static string? DecodeHeaderValue(byte[]? value)
    {
        if (value is null)
        {
            return null;
        }

        return Texts.DecodeIfReadable(value) ?? $"0x{Convert.ToHexStringLower(value)}";
    }

    private async ValueTask<TopicMask> GetOrLoadMaskAsync(string topic, MaskRules rules, CancellationToken cancellation)
    {
        if (!_masks.TryGetValue(topic, out var mask) || mask.IsOutdated)
        {
            mask = await TopicMask.LoadAsync(topic, rules, registry, cancellation).ConfigureAwait(false);
            _masks[topic] = mask;
        }

        return mask;
    }

    private async ValueTask<ShownPart?> DecodeAndMaskPartAsync(
        ConsumedRecord<byte[], byte[]> record,
        bool isKey,
        PartFormat format,
        PartMask? mask,
        CancellationToken cancellation)
    {
        if (mask is not null)
        {
            // If a masking rule applies, ignore the requested format. Raw bytes or text would reveal masked fields.
            var part = await DecodePartAsync(record, isKey, PartFormat.Automatic, cancellation).ConfigureAwait(false);
            var withoutHex = part?.Hex is null ? part : part with { Hex = null };
            if (mask.Apply(withoutHex) is { } masked)
            {
                return masked;
            }

            if (format == PartFormat.Automatic)
            {
                return part;
            }
        }

        return await DecodePartAsync(record, isKey, format, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<ShownPart?> DecodePartAsync(
        ConsumedRecord<byte[], byte[]> record, bool isKey, PartFormat format, CancellationToken cancellation)
    {
        var bytes = isKey ? record.Key : record.Value;
        if (bytes is null)
        {
            return null;
        }

        var headerName = isKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
        var header = record.Headers.Count == 0 ? null : FindHeader(record, headerName);
        var whole = await DecodeBytesAsync(bytes, header, format, cancellation).ConfigureAwait(false);
        var isUnrecognized = format == PartFormat.Automatic && whole.Format == PartFormat.Hex;
        if (readsWindows && isKey && isUnrecognized)
        {
            foreach (var (key, window) in KeyWindow.Split(record.Topic, bytes))
            {
                var inner = await DecodeBytesAsync(key, header, format, cancellation).ConfigureAwait(false);
                if (inner.Format != PartFormat.Hex)
                {
                    return inner with { Window = window, Hex = whole.Text, Bytes = bytes.Length };
                }
            }
        }

        return whole;
    }

    private async ValueTask<ShownPart> DecodeBytesAsync(
        byte[] bytes, byte[]? header, PartFormat format, CancellationToken cancellation)
    {
        if (format is not (PartFormat.Automatic or PartFormat.Avro or PartFormat.Protobuf or PartFormat.JsonSchema))
        {
            return DecodeAs(bytes, format);
        }

        if ((header is null || !SchemaFrame.TryRead(header, SchemaFormat.Avro, out var frame, out _))
            && !SchemaFrame.TryRead(bytes, SchemaFormat.Avro, out frame, out _))
        {
            return format == PartFormat.Automatic
                ? DecodeWithGuessedFormat(bytes)
                : ShowAsHex(bytes, "No id of a schema stands before the data or in a header.");
        }

        var schema = await GetOrLoadSchemaAsync(frame!, cancellation).ConfigureAwait(false);
        if (schema.Schema is { } registered)
        {
            return DecodeWithSchema(bytes, header, registered, schema);
        }

        // An 8-byte number can begin with a zero byte, just like a schema id prefix. Since the registry supplied no
        // schema, assume that the data is a number.
        if (header is null && bytes.Length == sizeof(long) && format == PartFormat.Automatic)
        {
            return DecodeWithGuessedFormat(bytes) with { IsUnread = !schema.IsUnknown };
        }

        return ShowAsHex(bytes, schema.Problem!) with
        {
            SchemaId = frame!.Id,
            LacksSchema = schema.IsUnknown || schema.LacksResponse,
            IsUnread = true,
        };
    }

    private static byte[]? FindHeader(ConsumedRecord<byte[], byte[]> record, string name) =>
        record.Headers.LastOrDefault(header => header.Key == name).Value;

    private static ShownPart DecodeWithSchema(
        byte[] bytes, byte[]? header, RegisteredSchema registered, KnownSchema schema)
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

            var (reader, shape) = schema.GetOrCreateReader(frame!.MessageIndexes);
            var buffer = new ArrayBufferWriter<byte>(Math.Max(256, bytes.Length));
            using (var json = new Utf8JsonWriter(buffer, PlainJson))
            {
                ReadOnlySpan<byte> payload = bytes.AsSpan(start);
                if (format == PartFormat.JsonSchema)
                {
                    // A JSON Schema declares a decimal as a number, so decimals in base64 must be converted first.
                    payload = Base64Decimals.ToNumbers(payload, shape);
                }

                reader.Read(payload, json);
            }

            var text = Texts.OfJson(
                format == PartFormat.Protobuf
                    ? Base64Decimals.ToNumbers(buffer.WrittenSpan, shape)
                    : buffer.WrittenSpan);
            return new ShownPart(format, text, bytes.Length)
            {
                SchemaId = registered.Id,
                SchemaName = registered.Schema.Name,
                Shape = shape,
            };
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or JsonException)
        {
            return ShowAsHex(bytes, $"The data does not fit schema {registered.Id}: {e.Message}") with
            {
                SchemaId = registered.Id,
                SchemaName = registered.Schema.Name,
                IsUnread = true,
            };
        }
    }

    private async ValueTask<KnownSchema> GetOrLoadSchemaAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        var key = (frame.Id, frame.Guid);
        if (_schemas.TryGetValue(key, out var known) && !known.IsOutdated)
        {
            return known;
        }

        var loaded = await LoadSchemaAsync(frame, cancellation).ConfigureAwait(false);
        _schemas[key] = loaded;
        return loaded;
    }

    private async ValueTask<KnownSchema> LoadSchemaAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        var name = frame.Id is { } number ? $"schema {number}" : $"schema {frame.Guid}";
        if (registry is null)
        {
            return new KnownSchema(null, $"The data names {name}, and there is no schema registry to ask.")
            {
                LacksResponse = true,
            };
        }

        try
        {
            var registered = frame.Id is { } id
                ? await registry.GetAsync(id, cancellation: cancellation).ConfigureAwait(false)
                : await registry.GetAsync(frame.Guid!.Value, cancellation).ConfigureAwait(false);
            return new KnownSchema(registered, null);
        }
        catch (Exception e) when (e is RegistryException or InvalidSchemaException)
        {
            return new KnownSchema(null, $"The data seems to have {name}, which cannot be read: {e.Message}")
            {
                LacksResponse = e is RegistryException { ErrorCode: 0 },
                IsUnknown = e is RegistryException { ErrorCode: NoSuchSchema },
            };
        }
    }

    /// <summary>Decodes data without a schema by trying JSON, text, MessagePack, CBOR and numbers in turn.</summary>
    private static ShownPart DecodeWithGuessedFormat(byte[] bytes)
    {
        var json = RecordJson.Trim(bytes);
        if (IsJson(json) && Texts.DecodeIfReadable(json) is { } jsonText)
        {
            return new ShownPart(PartFormat.Json, jsonText, bytes.Length);
        }

        if (Texts.DecodeIfReadable(bytes) is { } text)
        {
            return new ShownPart(PartFormat.Text, text, bytes.Length);
        }

        return ReadPacked(bytes, PartFormat.MessagePack, anyValue: false)
            ?? ReadPacked(bytes, PartFormat.Cbor, anyValue: false)
            ?? ReadNumber(bytes, wanted: null)
            ?? ShowAsHex(bytes, "The bytes are neither text nor a known format.");
    }

    private static ShownPart DecodeAs(byte[] bytes, PartFormat format) => format switch
    {
        PartFormat.Text => new ShownPart(format, Encoding.UTF8.GetString(bytes), bytes.Length),
        PartFormat.Json => DecodeAsJson(bytes),
        PartFormat.Base64 => new ShownPart(format, Convert.ToBase64String(bytes), bytes.Length),
        PartFormat.Integer or PartFormat.Decimal =>
            ReadNumber(bytes, format) ?? ShowAsHex(bytes, $"{bytes.Length} bytes are no such number."),
        PartFormat.MessagePack or PartFormat.Cbor =>
            ReadPacked(bytes, format, anyValue: true) ?? ShowAsHex(bytes, $"The data is no {format}."),
        _ => ShowAsHex(bytes, problem: null),
    };

    private static ShownPart DecodeAsJson(byte[] bytes)
    {
        var json = RecordJson.Trim(bytes);
        if (!IsJson(json, anyValue: true))
        {
            return ShowAsHex(bytes, "The data is no JSON.");
        }

        return new ShownPart(PartFormat.Json, Encoding.UTF8.GetString(json), bytes.Length);
    }

    private static ShownPart ShowAsHex(byte[] bytes, string? problem) =>
        new(PartFormat.Hex, Convert.ToHexStringLower(bytes), bytes.Length) { Problem = problem };

    /// <param name="anyValue">
    /// Whether to accept values other than an object or array. Nearly any bytes are a valid number or string in these
    /// formats.
    /// </param>
    private static ShownPart? ReadPacked(byte[] bytes, PartFormat format, bool anyValue)
    {
        var isCbor = format == PartFormat.Cbor;
        var json = isCbor ? CborReader.ToJson(bytes, anyValue) : MessagePackJson.ToJson(bytes, anyValue);
        return json is null ? null : new ShownPart(format, json, bytes.Length);
    }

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

    /// <param name="wanted">Integer or Decimal; null to choose whichever gives the more plausible value.</param>
    private static ShownPart? ReadNumber(byte[] bytes, PartFormat? wanted)
    {
        const double minTypicalDouble = 1e-6, maxTypicalDouble = 1e12;
        (long Integer, double Decimal)? read = bytes.Length switch
        {
            2 when wanted != PartFormat.Decimal => (BinaryPrimitives.ReadInt16BigEndian(bytes), double.NaN),
            // Four bytes are read as a float only on request: integers and floats look too alike to guess.
            4 =>
                (BinaryPrimitives.ReadInt32BigEndian(bytes),
                    wanted == PartFormat.Decimal ? BinaryPrimitives.ReadSingleBigEndian(bytes) : double.NaN),
            8 => (BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadDoubleBigEndian(bytes)),
            _ => null,
        };
        if (read is not var (integer, number))
        {
            return null;
        }

        // The bits of a typical double make a huge integer, and those of a typical integer a tiny double.
        var isDecimal = wanted == PartFormat.Decimal
            || (wanted is null && Math.Abs(number) is >= minTypicalDouble and <= maxTypicalDouble);
        if (!isDecimal)
        {
            return new ShownPart(PartFormat.Integer, integer.ToString(CultureInfo.InvariantCulture), bytes.Length);
        }

        if (bytes.Length == sizeof(float))
        {
            return new ShownPart(
                PartFormat.Decimal, ((float)number).ToString(CultureInfo.InvariantCulture), bytes.Length);
        }

        return new ShownPart(PartFormat.Decimal, number.ToString(CultureInfo.InvariantCulture), bytes.Length);
    }

    /// <param name="Schema">Null if the schema could not be loaded; <paramref name="Problem"/> then says why.</param>
    private sealed record KnownSchema(RegisteredSchema? Schema, string? Problem)
    {
        private readonly ConcurrentDictionary<string, (IJsonReader, SchemaShape)> _readers = new();
        private readonly long _loadedAtMs = Environment.TickCount64;

        /// <summary>Whether this is a cached failure that is old enough to retry.</summary>
        public bool IsOutdated =>
            Schema is null && Environment.TickCount64 - _loadedAtMs > FailureCacheTime.TotalMilliseconds;

        /// <summary>No registry has responded.</summary>
        public bool LacksResponse { get; init; }

        /// <summary>The registry has responded that it has no such schema.</summary>
        public bool IsUnknown { get; init; }

        public (IJsonReader Reader, SchemaShape Shape) GetOrCreateReader(IReadOnlyList<int> messageIndexes) =>
            _readers.GetOrAdd(
                string.Join(',', messageIndexes),
                static (_, state) => CreateReader(state.Schema, state.Indexes),
                (Schema: Schema!, Indexes: messageIndexes));

        private static (IJsonReader, SchemaShape) CreateReader(RegisteredSchema registered, IReadOnlyList<int> indexes)
        {
            IJsonReader reader = registered.Schema switch
            {
                AvroSchema avro => new AvroJsonCodec(avro.Type, isPlain: true),
                _ => registered.Schema.CreateJsonCodec(indexes),
            };
            return (reader,
                new SchemaShape(registered, (registered.Schema as ProtobufSchema)?.GetMessageShape(indexes)));
        }
    }
}

/// <summary>An undecoded record, or a placeholder for records that are damaged or were deleted.</summary>
/// <param name="Damage">For a placeholder, why the records could not be read; otherwise null.</param>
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
