using System.Buffers;
using BitFaster.Caching.Lru;
using Milena.Connect.Api;
using Milena.Connect.Common;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Connect.Runtime;

/// <summary>The base of converters that keep schemas in a registry and put a schema ID into each record.</summary>
public abstract class SchemaConverter : Converter, IUsesSchemaRegistry, IChangesValues
{
    // Error codes of the schema registry.
    private const int SchemaNotFound = 40403;
    private const int Conflict = 409;
    private const int IncompatibleSchema = 40901;
    private const int InvalidSchema = 42201;

    private RegistrySettings _settings = null!;
    private ISchemaRegistry _registry = null!;
    private ISchemaRegistry? _workersRegistry;
    private ConcurrentLru<(string Topic, Schema Schema), Slot<Target>> _targets = null!;
    private ConcurrentLru<(int? Id, Guid? Guid, string Message), Slot<DataReader>> _readers = null!;
    private string _schemaIdHeader = "";
    private string _recordPart = "";

    private protected SchemaConverter(params IReadOnlyList<ConfigKey> keys) =>
        Config = [.. RegistrySettings.Keys, .. keys];

    public override ConfigDefinition Config { get; }

    ISchemaRegistry? IUsesSchemaRegistry.WorkersRegistry
    {
        set => _workersRegistry = value;
    }

    ValueChanges? IChangesValues.Changes
    {
        set => Changes = value;
    }

    private protected ValueChanges? Changes { get; private set; }

    private protected abstract SchemaFormat Format { get; }

    private string Name => GetType().Name;

    public override void Start(ConfigValues config, bool isKey)
    {
        _settings = new RegistrySettings(config, isKey);
        _registry = _settings.ConfiguredClient ?? _workersRegistry
            ?? throw new ConfigException(
                "schema.registry.url is missing, and the worker has no schema registry of its own.");
        _targets = new(_settings.CacheSize);
        _readers = new(_settings.CacheSize);
        _recordPart = isKey ? "key" : "value";
        _schemaIdHeader = isKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
    }

    public sealed override async ValueTask<byte[]?> WriteAsync(
        string topic, IList<KeyValuePair<string, byte[]?>> headers, SchemaAndValue data, CancellationToken cancellation)
    {
        if (data.Value is null)
        {
            return null;
        }

        var schema = data.Schema ?? PlainSchemas.Find(data.Value)
            ?? throw new DataException(
                $"{Name} cannot write a {data.Value.GetType().Name} that has no schema. Its source has to give one.");
        try
        {
            var target = await FindTargetAsync(topic, schema, cancellation);
            var bytes = new ArrayBufferWriter<byte>();
            bytes.Write(target.Frame);
            if (target.Rules is null)
            {
                target.Write(data.Value, bytes);
            }
            else
            {
                var payload = new ArrayBufferWriter<byte>();
                target.Write(data.Value, payload);
                bytes.Write(target.Rules.Run(payload.WrittenMemory).Span);
            }

            return bytes.WrittenSpan.ToArray();
        }
        catch (Exception e) when (ClassifyError(e, $"The {_recordPart} for the topic {topic}") is { } connectError)
        {
            throw connectError;
        }
    }

    public sealed override async ValueTask<SchemaAndValue> ReadAsync(
        string topic,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        byte[]? bytes,
        CancellationToken cancellation)
    {
        if (bytes is null)
        {
            return default;
        }

        var frame = ReadFrame(topic, headers, bytes, out var payloadStart);
        try
        {
            var readerKey = (frame.Id, frame.Guid, string.Join(',', frame.MessageIndexes));
            var slot = _readers.GetOrAdd(readerKey, _ => new Slot<DataReader>());
            if (slot.Value is not { } reader)
            {
                var registered = EnsureFormat(await GetWriterSchemaAsync(frame, cancellation));
                reader = CreateReader(registered.Schema, frame.MessageIndexes) with
                {
                    Rules = DataRules.Of(registered, RuleMode.Read),
                };
                slot.Value = reader;
            }

            ReadOnlyMemory<byte> payload = bytes.AsMemory(payloadStart);
            if (reader.Rules is not null)
            {
                payload = reader.Rules.Run(payload, frame.MessageIndexes);
            }

            return new SchemaAndValue(reader.Schema, reader.Read(payload.Span));
        }
        catch (Exception e) when (ClassifyError(e, $"A record of the topic {topic}") is { } connectError)
        {
            throw connectError;
        }
    }

    public override void Dispose()
    {
        _settings?.ConfiguredClient?.Dispose();
        base.Dispose();
    }

    /// <summary>Converts a Connect schema to the schema text that is registered.</summary>
    /// <exception cref="DataException">The format cannot represent the schema.</exception>
    private protected abstract string Define(Schema schema);

    /// <param name="target">
    /// The schema to write with: the value's own definition, or the newest version of its subject.
    /// </param>
    private protected abstract WriteData CreateWriter(Schema schema, ParsedSchema target);

    /// <exception cref="DataException">Connect's types cannot represent the schema.</exception>
    private protected abstract DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes);

    private protected WriteData CreateWriter(Schema schema, ParsedSchema target, TypeRules rules)
    {
        var codec = ValueCodec.Create(target, [], CreateForm(rules));
        return (value, destination) => codec.Write(ConnectForm.WrapFarTimes(schema, value), destination);
    }

    private protected DataReader CreateReader(
        ParsedSchema writer, IReadOnlyList<int> messageIndexes, TypeRules rules)
    {
        var form = CreateForm(rules);
        var codec = ValueCodec.Create(writer, messageIndexes, form);
        return new DataReader(form.SchemaOf(codec.Type), codec.Read);
    }

    private ConnectForm CreateForm(TypeRules rules) =>
        new(rules) { Changes = Changes, IsAvro = Format == SchemaFormat.Avro };

    /// <summary>Maps an error to one that the worker can handle, such as a data error or a retriable error.</summary>
    private static ConnectException? ClassifyError(Exception e, string subject) => e switch
    {
        RegistryException registryError when IsTemporary(registryError.ErrorCode) =>
            new RetriableException($"{subject} has to wait for the schema registry: {e.Message}", e),

        // A problem with an encryption key or a rule's definition affects every record, so it is not a data error.
        RuleException { Rule: { Encrypts: true } or { Problem: not null } } =>
            new ConnectException($"{subject} cannot be converted: {e.Message}", e),

        RegistryException { ErrorCode: SchemaNotFound or Conflict or IncompatibleSchema or InvalidSchema }
            or InvalidSchemaException or FormatException or OverflowException =>
            new DataException($"{subject} cannot be converted: {e.Message}", e),
        RegistryException => new ConnectException($"The schema registry refuses the converter: {e.Message}", e),
        _ => null,
    };

    /// <param name="errorCode">
    /// An HTTP status, the registry's own code (a status followed by two digits), or 0 if there was no response.
    /// </param>
    private static bool IsTemporary(int errorCode)
    {
        var isTimeout = errorCode is 408 or (>= 40800 and < 40900);
        var isThrottled = errorCode is 429 or (>= 42900 and < 43000);
        var isServerError = errorCode is (>= 500 and < 600) or >= 50000;
        return errorCode == 0 || isTimeout || isThrottled || isServerError;
    }

    /// <summary>Reads the schema's id from the record's header, or else from the start of its bytes.</summary>
    private SchemaFrame ReadFrame(
        string topic, IReadOnlyList<KeyValuePair<string, byte[]?>> headers, byte[] bytes, out int payloadStart)
    {
        var headerValue = headers.LastOrDefault(header => header.Key == _schemaIdHeader).Value;
        if (headerValue is not null && SchemaFrame.TryRead(headerValue, Format, out var headerFrame, out _))
        {
            payloadStart = 0;
            return headerFrame!;
        }

        if (!SchemaFrame.TryRead(bytes, Format, out var frame, out payloadStart))
        {
            throw new DataException(
                $"{Name} cannot read a record of the topic {topic}: it does not begin with the id of a schema.");
        }

        return frame!;
    }

    private ValueTask<RegisteredSchema> GetWriterSchemaAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        if (frame.Id is { } id)
        {
            return _registry.GetAsync(id, cancellation: cancellation);
        }

        return _registry.GetAsync(frame.Guid!.Value, cancellation);
    }

    private async ValueTask<Target> FindTargetAsync(string topic, Schema schema, CancellationToken cancellation)
    {
        var slot = _targets.GetOrAdd((topic, schema), _ => new Slot<Target>());
        if (slot.Value is { } cachedTarget && !_settings.UseLatest)
        {
            return cachedTarget;
        }

        var subject = slot.Value?.Subject;
        SchemaDefinition? definition = null;
        if (subject is null)
        {
            definition = new SchemaDefinition(Format, Define(schema));
            subject = _settings.GetSubject(topic, ParseDefinition(definition, schema).Name);
        }

        var registered = EnsureFormat(await ResolveTargetSchemaAsync(subject, definition, cancellation));
        if (slot.Value is { } previousTarget && previousTarget.Id == registered.Id)
        {
            return previousTarget;
        }

        if (!_settings.UseLatest && !_settings.AutoRegister)
        {
            await DataRules.RequireEncryptionKeptAsync(_registry, subject, registered, cancellation);
        }

        var frame = new ArrayBufferWriter<byte>();
        int[] messageIndexes = Format == SchemaFormat.Protobuf ? [0] : [];
        SchemaFrame.OfId(registered.Id, messageIndexes).Write(frame);
        var writer = CreateWriter(schema, registered.Schema);
        var rules = DataRules.Of(registered, RuleMode.Write);
        var target = new Target(subject, registered.Id, frame.WrittenSpan.ToArray(), writer, rules);
        slot.Value = target;
        return target;
    }

    private ValueTask<RegisteredSchema> ResolveTargetSchemaAsync(
        string subject, SchemaDefinition? definition, CancellationToken cancellation)
    {
        if (_settings.UseLatest)
        {
            // The registry's client caches the newest version for a while, so this costs no request per record.
            return _registry.GetVersionAsync(subject, cancellation: cancellation);
        }

        if (_settings.AutoRegister)
        {
            return _registry.RegisterAsync(subject, definition!, _settings.Normalize, cancellation);
        }

        return _registry.FindAsync(subject, definition!, _settings.Normalize, cancellation);
    }

    /// <summary>
    /// Parses the generated schema text. Users never see that text, so an invalid name is reported in terms of their
    /// Connect schema.
    /// </summary>
    private ParsedSchema ParseDefinition(SchemaDefinition definition, Schema schema)
    {
        try
        {
            return ParsedSchema.Parse(Format, definition.Text);
        }
        catch (InvalidSchemaException e) when (FindInvalidFieldName(schema) is { } name)
        {
            throw new DataException(
                $"{Format} has no field '{name}': names consist of letters, digits and _, and do not begin with a digit. "
                    + "Rename it with the setting 'renames' of the transform ReplaceField; scrub.invalid.names is not supported. "
                    + "A source of changes has field.name.adjustment.mode=avro for it.",
                e);
        }
        catch (InvalidSchemaException e) when (schema.Name is { } name && !name.Split('.').All(IsValidName))
        {
            throw new DataException(
                $"{Format} has no schema '{name}': between the dots, names consist of letters, digits and _, and do not begin with a digit. "
                    + "Rename it with the transform SetSchemaMetadata. A source of changes has schema.name.adjustment.mode=avro for it.",
                e);
        }
    }

    private static string? FindInvalidFieldName(Schema? schema)
    {
        if (schema is null)
        {
            return null;
        }

        foreach (var field in schema.Fields)
        {
            if (!IsValidName(field.Name))
            {
                return field.Name;
            }

            if (FindInvalidFieldName(field.Schema) is { } nestedName)
            {
                return nestedName;
            }
        }

        return FindInvalidFieldName(schema.ValueSchema);
    }

    private static bool IsValidName(string name) =>
        !string.IsNullOrEmpty(name)
        && !char.IsAsciiDigit(name[0])
        && name.All(character => char.IsAsciiLetterOrDigit(character) || character == '_');

    private RegisteredSchema EnsureFormat(RegisteredSchema registered)
    {
        if (registered.Schema.Format != Format)
        {
            throw new DataException(
                $"The schema {registered.Id} is one of {registered.Schema.Format}, and {Name} needs one of {Format}.");
        }

        return registered;
    }

    /// <summary>How values with one schema are written to one topic.</summary>
    private sealed record Target(string Subject, int Id, byte[] Frame, WriteData Write, DataRules? Rules);

    /// <summary>
    /// A cache entry that is filled on first use. It needs no lock: concurrent callers each query the registry, and all
    /// get the same response.
    /// </summary>
    private sealed class Slot<T>
        where T : class
    {
        public volatile T? Value;
    }
}
