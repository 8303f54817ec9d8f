using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Sql.Formats;

/// <summary>
/// Columns in Avro, Protobuf, or JSON with a schema. A registry stores the schemas, and each record has its schema's
/// id. PROTOBUF_NOSR uses no registry: its schema is derived from the columns.
/// </summary>
internal sealed class SchemaBasedFormat : RowFormat
{
    private readonly string _formatName;
    private readonly SchemaLocation _location;
    private readonly SchemaFormat _format;
    private readonly SqlType _type;
    private readonly ParsedSchema _derivedSchema;
    private readonly Lazy<SchemaWriter> _writer;
    private readonly ConcurrentDictionary<(int? Id, Guid? Guid, string Message), SchemaReader> _readers = [];

    /// <exception cref="SqlException">The format cannot hold the columns, or there is no registry.</exception>
    public SchemaBasedFormat(string name, IReadOnlyList<Column> columns, bool isWrapped, SchemaLocation location)
        : base(columns)
    {
        _formatName = name;
        _location = location;
        if (UsesRegistry)
        {
            location.RequireRegistry(name);
        }

        _format = ToSchemaFormat(name);
        IsBare = columns.Count == 1 && !isWrapped && CanWriteUnwrapped(name, columns[0].Type);
        _type = IsBare ? columns[0].Type : new StructType([.. columns.Select(column => (column.Name, column.Type))]);
        CheckMapKeysAreStrings(_type, _format switch
        {
            SchemaFormat.Avro => "A MAP in Avro needs keys of the type STRING",
            SchemaFormat.Json => "A MAP in JSON needs keys of the type STRING",
            _ => "A MAP in Protobuf needs keys of the type STRING",
        });
        try
        {
            _derivedSchema = ParsedSchema.Parse(_format, GenerateSchemaText());
        }
        catch (InvalidSchemaException e)
        {
            throw new SqlException($"Schema is not compatible with {name}: {e.Message}");
        }

        // PublicationOnly does not cache exceptions: a registry that fails once may respond the next time.
        _writer = new Lazy<SchemaWriter>(ResolveWriter, LazyThreadSafetyMode.PublicationOnly);
    }

    public override bool IsBare { get; }

    private bool UsesRegistry => _formatName != "PROTOBUF_NOSR";

    /// <summary>The schema format for a format name in a statement.</summary>
    public static SchemaFormat ToSchemaFormat(string name) => name switch
    {
        "AVRO" => SchemaFormat.Avro,
        "JSON_SR" => SchemaFormat.Json,
        _ => SchemaFormat.Protobuf,
    };

    /// <summary>Registers the schema that this format writes with as the newest version of the subject.</summary>
    /// <param name="onlyFirst">Whether to do nothing if the subject already has a schema.</param>
    /// <exception cref="SqlException">The registry rejects the schema.</exception>
    public void Register(bool onlyFirst)
    {
        if (!UsesRegistry)
        {
            return;
        }

        try
        {
            var newest = _location.FindVersion();
            if (_location.Settings.Id is { } id)
            {
                if (newest?.Id != id)
                {
                    RegisterSchema(FetchSchema(id).Schema);
                }
            }
            else if (!onlyFirst || newest is null)
            {
                RegisterSchema(_derivedSchema);
            }
        }
        catch (RegistryException e)
        {
            throw new SqlException($"The schema of the topic was not registered: {e.Message}", e);
        }
    }

    /// <summary>
    /// Finds the subject's newest version if its schema differs from the one derived from the columns.
    /// </summary>
    /// <returns>
    /// The newest version of the subject; null if it is the derived schema, or if the statement names a schema id.
    /// </returns>
    /// <exception cref="SqlException">The registry request fails.</exception>
    public int? FindForeignVersion()
    {
        if (!UsesRegistry || _location.Settings.Id is not null)
        {
            return null;
        }

        try
        {
            var newest = _location.FindVersion();
            return newest?.Schema.CanonicalText == _derivedSchema.CanonicalText ? null : newest?.Version;
        }
        catch (RegistryException e)
        {
            throw new SqlException(
                $"The {_location.Part} schema of the topic {_location.Topic} cannot be fetched from the registry: {e.Message}",
                e);
        }
    }

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        var data = IsBare ? value[0] : value;
        var writer = _writer.Value;
        var converted = data is null ? null : writer.Convert(data);
        writer.Write(converted, destination);
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        if (Columns.Count == 0)
        {
            return [];
        }

        var reader = GetOrCreateReader(bytes, out var frameLength);
        var data = reader.Read(bytes[frameLength..]);
        var value = data is null ? null : reader.Convert.Value(data);
        if (IsBare)
        {
            return [value];
        }

        return (object?[]?)value ?? new object?[Columns.Count];
    }

    /// <summary>Writes a value with the topic's newest schema, as an ordinary producer would.</summary>
    /// <param name="valueOf">Creates the value to write, given the schema's type.</param>
    public void WriteWithNewestSchema(Func<SqlType, object?> valueOf, IBufferWriter<byte> destination)
    {
        var writer = UsesRegistry && _location.FindVersion() is { } newest ? CreateWriter(newest) : _writer.Value;
        writer.Write(valueOf(writer.Codec.Type), destination);
    }

    /// <summary>Reads a value with the schema it was written with, without converting it to the column types.</summary>
    public (object? Value, SqlType Type) ReadWithWriterSchema(ReadOnlySpan<byte> bytes)
    {
        var reader = GetOrCreateReader(bytes, out var frameLength);
        return (reader.Read(bytes[frameLength..]), reader.Codec.Type);
    }

    private static bool CanWriteUnwrapped(string formatName, SqlType type) => formatName switch
    {
        "AVRO" or "JSON_SR" => true,
        "PROTOBUF_NOSR" => type is StructType,
        _ => false,
    };

    private RegisteredSchema FetchSchema(int id) => SchemaLocation.Wait(_location.Registry!.GetAsync(id));

    private RegisteredSchema FetchSchema(Guid guid) => SchemaLocation.Wait(_location.Registry!.GetAsync(guid));

    private RegisteredSchema RegisterSchema(ParsedSchema schema)
    {
        var definition = new SchemaDefinition(_format, schema.CanonicalText);
        return SchemaLocation.Wait(_location.Registry!.RegisterAsync(_location.Subject, definition));
    }

    private string GenerateSchemaText() => _format switch
    {
        SchemaFormat.Avro =>
            KsqlAvroSchemaWriter.Write(_type, _location.Settings.Name ?? KsqlAvroSchemaWriter.ValueName),
        SchemaFormat.Json => KsqlJsonSchemaWriter.Write(_type, isRow: !IsBare),
        _ => new ProtoDefinition(_location.Settings.Nulls).Write((StructType)_type, _location.Settings.Name),
    };

    private SchemaWriter ResolveWriter()
    {
        if (!UsesRegistry)
        {
            return new SchemaWriter([], SchemaCodec.Create(_derivedSchema, [0]), value => value);
        }

        if (_location.Settings.Id is { } id)
        {
            var writer = CreateWriter(FetchSchema(id));
            return writer with { Convert = Conversion.Find(_type, writer.Codec.Type) };
        }

        if (new SubjectVersions(_location, _derivedSchema, _type).FindForWriting() is not { } existingVersion)
        {
            return CreateWriter(RegisterSchema(_derivedSchema));
        }

        var existingVersionWriter = CreateWriter(existingVersion);
        return existingVersionWriter with
        {
            Convert = Conversion.ToSchema(_type, existingVersionWriter.Codec.Type),
            Validator = _format == SchemaFormat.Json ? existingVersion.Schema.CreateJsonCodec() : null,
        };
    }

    private SchemaWriter CreateWriter(RegisteredSchema registered)
    {
        var messageIndexes = GetMessageIndexes(registered.Schema, _location.Settings.Name);
        var frame = new ArrayBufferWriter<byte>();
        SchemaFrame.OfId(registered.Id, messageIndexes).Write(frame);
        var codec = SchemaCodec.Create(registered.Schema, messageIndexes, padsDecimals: !_location.IsKey);
        return new SchemaWriter(frame.WrittenSpan.ToArray(), codec, value => value)
        {
            Rules = DataRules.Of(registered, RuleMode.Write),
            Message = messageIndexes
        };
    }

    /// <summary>The indexes of the Protobuf message with this name, or else of the first message.</summary>
    public static IReadOnlyList<int> GetMessageIndexes(ParsedSchema schema, string? name)
    {
        if (schema is not ProtobufSchema file)
        {
            return [];
        }

        var index = file.MessageNames.ToList().IndexOf(name ?? "");
        return [Math.Max(0, index)];
    }

    /// <param name="frameLength">The length of the frame that precedes the data.</param>
    private SchemaReader GetOrCreateReader(ReadOnlySpan<byte> bytes, out int frameLength)
    {
        frameLength = 0;
        if (!UsesRegistry)
        {
            // Without a registry there is only the derived schema, so one reader suffices and no conversion is needed.
            return _readers.GetOrAdd(
                (null, null, ""), _ => new SchemaReader(_writer.Value.Codec, new(() => value => value)));
        }

        if (!SchemaFrame.TryRead(bytes, _format, out var frame, out frameLength))
        {
            throw new FormatException(
                $"The {_location.Part} does not begin with the id of a schema, as data in the format {_formatName} does.");
        }

        var message = frame!.MessageIndexes is [] or [0] ? "" : string.Join(',', frame.MessageIndexes);
        var key = (frame.Id, frame.Guid, message);
        if (!_readers.TryGetValue(key, out var reader))
        {
            reader = CreateReader(frame);
            _readers[key] = reader;
        }

        return reader;
    }

    private SchemaReader CreateReader(SchemaFrame frame)
    {
        var registered = frame.Id is { } id ? FetchSchema(id) : FetchSchema(frame.Guid!.Value);
        if (registered.Schema.Format != _format)
        {
            throw new FormatException(
                $"The schema {registered.Id} is one of {registered.Schema.Format}, and the format is {_formatName}.");
        }

        var codec = SchemaCodec.Create(registered.Schema, frame.MessageIndexes);
        // PublicationOnly does not cache exceptions: running out of memory once must not be permanent.
        var convert = new Lazy<Func<object, object?>>(
            () => ReadRules.CreateConverter(codec.Schema, _type, _location.IsKey),
            LazyThreadSafetyMode.PublicationOnly);
        return new SchemaReader(codec, convert)
        {
            Rules = DataRules.Of(registered, RuleMode.Read),
            Message = frame.MessageIndexes,
        };
    }

    /// <param name="Frame">The bytes that identify the schema, written before the data.</param>
    /// <param name="Convert">Converts column values to the schema's types.</param>
    private sealed record SchemaWriter(byte[] Frame, SchemaCodec Codec, Func<object, object?> Convert)
    {
        /// <summary>The data rules of the schema; null if it has none to run.</summary>
        public DataRules? Rules { get; init; }

        /// <summary>The indexes that select the message type within a Protobuf file.</summary>
        public IReadOnlyList<int>? Message { get; init; }

        /// <summary>
        /// Validates JSON against the schema's constraints other than types, such as required fields and enums. Null
        /// disables validation.
        /// </summary>
        public IJsonReader? Validator { get; init; }

        public void Write(object? value, IBufferWriter<byte> destination)
        {
            destination.Write(Frame);
            if (Rules is null && Validator is null)
            {
                Codec.Write(value, destination);
                return;
            }

            var data = new ArrayBufferWriter<byte>();
            Codec.Write(value, data);
            var result = Rules is null ? data.WrittenMemory : Rules.Run(data.WrittenMemory, Message);
            if (Validator is not null)
            {
                using var discardingWriter = new Utf8JsonWriter(Stream.Null);
                Validator.Read(result.Span, discardingWriter);
            }

            destination.Write(result.Span);
        }
    }

    /// <param name="Convert">Converts the schema's values to the column types.</param>
    private sealed record SchemaReader(SchemaCodec Codec, Lazy<Func<object, object?>> Convert)
    {
        /// <inheritdoc cref="SchemaWriter.Rules"/>
        public DataRules? Rules { get; init; }

        /// <inheritdoc cref="SchemaWriter.Message"/>
        public IReadOnlyList<int>? Message { get; init; }

        public object? Read(ReadOnlySpan<byte> data)
        {
            if (Rules is not null)
            {
                data = Rules.Run(data.ToArray(), Message).Span;
            }

            return Codec.Read(data);
        }
    }
}
