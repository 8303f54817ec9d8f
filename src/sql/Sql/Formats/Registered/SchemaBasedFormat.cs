using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Sql.Formats;

/// <summary>
/// Columns in Avro, Protobuf, or JSON with a schema. A registry stores the schemas, and each record has its schema's id. PROTOBUF_NOSR uses no
/// registry: its schema is derived from the columns.
/// </summary>
internal sealed class SchemaBasedFormat : RowFormat
{
    private readonly string _name;
    private readonly SchemaLocation _place;
    private readonly SchemaFormat _format;
    private readonly SqlType _type;
    private readonly ParsedSchema _own;
    private readonly Lazy<Target> _target;
    private readonly ConcurrentDictionary<(int? Id, Guid? Guid, string Message), Origin> _origins = [];

    /// <exception cref="SqlException">The format cannot hold the columns, or there is no registry.</exception>
    public SchemaBasedFormat(string name, IReadOnlyList<Column> columns, bool isWrapped, SchemaLocation place)
        : base(columns)
    {
        _name = name;
        _place = place;
        if (IsRegistered)
        {
            place.Required(name);
        }

        _format = FormatOf(name);
        IsBare = columns.Count == 1 && !isWrapped && (name is "AVRO" or "JSON_SR" || (name == "PROTOBUF_NOSR" && columns[0].Type is StructType));
        _type = IsBare ? columns[0].Type : new StructType([.. columns.Select(column => (column.Name, column.Type))]);
        CheckMaps(_type, _format switch
        {
            SchemaFormat.Avro => "A MAP in Avro needs keys of the type STRING",
            SchemaFormat.Json => "A MAP in JSON needs keys of the type STRING",
            _ => "A MAP in Protobuf needs keys of the type STRING",
        });
        try
        {
            _own = ParsedSchema.Parse(_format, Define());
        }
        catch (InvalidSchemaException e)
        {
            throw new SqlException($"Schema is not compatible with {name}: {e.Message}");
        }

        // PublicationOnly does not cache exceptions: a registry that fails once may respond to the next time.
        _target = new Lazy<Target>(CreateTarget, LazyThreadSafetyMode.PublicationOnly);
    }

    public override bool IsBare { get; }

    private bool IsRegistered => _name != "PROTOBUF_NOSR";

    /// <summary>The schema format for a format name in a statement.</summary>
    public static SchemaFormat FormatOf(string name) =>
        name == "AVRO" ? SchemaFormat.Avro : name == "JSON_SR" ? SchemaFormat.Json : SchemaFormat.Protobuf;

    /// <summary>Registers the schema that this format writes with as the newest version of the subject.</summary>
    /// <param name="onlyFirst">Whether to do nothing if the subject already has a schema.</param>
    /// <exception cref="SqlException">The registry refuses it.</exception>
    public void Register(bool onlyFirst)
    {
        if (!IsRegistered)
        {
            return;
        }

        try
        {
            var newest = _place.FindVersion();
            if (_place.Settings.Id is { } id ? newest?.Id == id : onlyFirst && newest is not null)
            {
                return;
            }

            var schema = _place.Settings.Id is { } given ? SchemaLocation.Wait(_place.Registry!.GetAsync(given)).Schema : _own;
            SchemaLocation.Wait(_place.Registry!.RegisterAsync(_place.Subject, new SchemaDefinition(_format, schema.CanonicalText)));
        }
        catch (RegistryException e)
        {
            throw new SqlException($"The schema of the topic was not registered: {e.Message}", e);
        }
    }

    /// <returns>The newest version of the subject; null if it is the derived schema, or if the statement names a schema id.</returns>
    /// <exception cref="SqlException">The registry does not tell it.</exception>
    public int? FindForeignVersion()
    {
        try
        {
            var newest = IsRegistered && _place.Settings.Id is null ? _place.FindVersion() : null;
            return newest?.Schema.CanonicalText == _own.CanonicalText ? null : newest?.Version;
        }
        catch (RegistryException e)
        {
            throw new SqlException($"The {_place.Part} schema of the topic {_place.Topic} cannot be fetched from the registry: {e.Message}", e);
        }
    }

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        var data = IsBare ? value[0] : value;
        _target.Value.Write(data is null ? null : _target.Value.Fit(data), destination);
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        if (Columns.Count == 0)
        {
            return [];
        }

        var origin = FindOrigin(bytes, out var length);
        var value = origin.Read(bytes[length..]) is { } data ? origin.Fit.Value(data) : null;
        return IsBare ? [value] : (object?[]?)value ?? new object?[Columns.Count];
    }

    /// <summary>Writes as other programs do: with the newest schema of the topic.</summary>
    /// <param name="valueOf">Makes the value for the schema's own type.</param>
    public void WriteAsOthers(Func<SqlType, object?> valueOf, IBufferWriter<byte> destination)
    {
        var target = IsRegistered && _place.FindVersion() is { } newest ? TargetOf(newest) : _target.Value;
        target.Write(valueOf(target.Codec.Type), destination);
    }

    /// <summary>Reads as other programs do: without regard to columns.</summary>
    public (object? Value, SqlType Type) ReadAsOthers(ReadOnlySpan<byte> bytes)
    {
        var origin = FindOrigin(bytes, out var length);
        return (origin.Read(bytes[length..]), origin.Codec.Type);
    }

    private string Define() => _format switch
    {
        SchemaFormat.Avro => KsqlAvroSchemaWriter.Write(_type, _place.Settings.Name ?? KsqlAvroSchemaWriter.ValueName),
        SchemaFormat.Json => KsqlJsonSchemaWriter.Write(_type, isRow: !IsBare),
        _ => new ProtoDefinition(_place.Settings.Nulls).Write((StructType)_type, _place.Settings.Name),
    };

    private Target CreateTarget()
    {
        if (!IsRegistered)
        {
            return new Target([], SchemaCodec.Create(_own, [0]), value => value);
        }

        if (_place.Settings.Id is { } id)
        {
            var target = TargetOf(SchemaLocation.Wait(_place.Registry!.GetAsync(id)));
            return target with { Fit = Conversion.Find(_type, target.Codec.Type) };
        }

        if (new SubjectVersions(_place, _own, _type).FindForWriting() is not { } found)
        {
            return TargetOf(SchemaLocation.Wait(_place.Registry!.RegisterAsync(_place.Subject, new SchemaDefinition(_format, _own.CanonicalText))));
        }

        var other = TargetOf(found);
        return other with
        {
            Fit = Conversion.ToSchema(_type, other.Codec.Type),
            Validator = _format == SchemaFormat.Json ? found.Schema.CreateJsonCodec() : null,
        };
    }

    private Target TargetOf(RegisteredSchema registered)
    {
        var message = MessageOf(registered.Schema, _place.Settings.Name);
        var frame = new ArrayBufferWriter<byte>();
        SchemaFrame.OfId(registered.Id, message).Write(frame);
        return new Target(frame.WrittenSpan.ToArray(), SchemaCodec.Create(registered.Schema, message, padsDecimals: !_place.IsKey), value => value)
        {
            Rules = DataRules.Of(registered, RuleMode.Write),
            Message = message
        };
    }

    /// <summary>The indexes of the Protobuf message with this name, or else of the first message.</summary>
    public static IReadOnlyList<int> MessageOf(ParsedSchema schema, string? name) =>
        schema is ProtobufSchema file ? [Math.Max(0, file.MessageNames.ToList().IndexOf(name ?? ""))] : [];

    /// <param name="length">The length of the frame that precedes the data.</param>
    private Origin FindOrigin(ReadOnlySpan<byte> bytes, out int length)
    {
        length = 0;
        if (!IsRegistered)
        {
            return _origins.GetOrAdd((null, null, ""), _ => new Origin(_target.Value.Codec, new(() => value => value)));
        }

        if (!SchemaFrame.TryRead(bytes, _format, out var frame, out length))
        {
            throw new FormatException($"The {_place.Part} does not begin with the id of a schema, as data in the format {_name} does.");
        }

        var key = (frame!.Id, frame.Guid, frame.MessageIndexes is [] or [0] ? "" : string.Join(',', frame.MessageIndexes));
        if (!_origins.TryGetValue(key, out var origin))
        {
            var registered = SchemaLocation.Wait(frame.Id is { } id ? _place.Registry!.GetAsync(id) : _place.Registry!.GetAsync(frame.Guid!.Value));
            var codec = SchemaCodec.Create(
                registered.Schema.Format == _format
                    ? registered.Schema
                    : throw new FormatException($"The schema {registered.Id} is one of {registered.Schema.Format}, and the format is {_name}."),
                frame.MessageIndexes);
            // PublicationOnly does not cache exceptions: running out of memory once must not be permanent.
            var fit = new Lazy<Func<object, object?>>(() => Conversion.Find(codec.Type, _type), LazyThreadSafetyMode.PublicationOnly);
            origin = _origins[key] = new Origin(codec, fit) { Rules = DataRules.Of(registered, RuleMode.Read), Message = frame.MessageIndexes };
        }

        return origin;
    }

    /// <param name="Frame">The bytes that identify the schema, written before the data.</param>
    /// <param name="Fit">Converts column values to the schema's types.</param>
    private sealed record Target(byte[] Frame, SchemaCodec Codec, Func<object, object?> Fit)
    {
        /// <summary>The data rules of the schema; null if it has none to run.</summary>
        public DataRules? Rules { get; init; }

        public IReadOnlyList<int>? Message { get; init; }

        /// <summary>Checks JSON against what a schema demands beyond types, such as required fields and enums; null for no check.</summary>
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
                using var unused = new Utf8JsonWriter(Stream.Null);
                Validator.Read(result.Span, unused);
            }

            destination.Write(result.Span);
        }
    }

    /// <param name="Fit">Converts the schema's values to the column types.</param>
    private sealed record Origin(SchemaCodec Codec, Lazy<Func<object, object?>> Fit)
    {
        /// <inheritdoc cref="Target.Rules"/>
        public DataRules? Rules { get; init; }

        public IReadOnlyList<int>? Message { get; init; }

        public object? Read(ReadOnlySpan<byte> data) => Codec.Read(Rules is null ? data : Rules.Run(data.ToArray(), Message).Span);
    }
}
