using System.Buffers;
using Milena.Connect.Api;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Connect.Runtime;

/// <summary>A converter whose records name their schema, which a registry keeps.</summary>
public abstract class SchemaConverter : Converter, IUsesSchemaRegistry
{
    private RegistrySettings _settings = null!;
    private ISchemaRegistry _registry = null!;
    private ISchemaRegistry? _workersRegistry;
    private BoundedCache<(string Topic, Schema Schema), Slot<Target>> _targets = null!;
    private BoundedCache<(int? Id, Guid? Guid, string Message), Slot<DataReader>> _readers = null!;
    private string _header = "";

    private protected SchemaConverter(params IReadOnlyList<ConfigKey> keys) => Config = [.. RegistrySettings.Keys, .. keys];

    public override ConfigDefinition Config { get; }

    ISchemaRegistry? IUsesSchemaRegistry.WorkersRegistry
    {
        set => _workersRegistry = value;
    }

    private protected abstract SchemaFormat Format { get; }

    private string Name => GetType().Name;

    public override void Start(ConfigValues config, bool isKey)
    {
        _settings = new RegistrySettings(config, isKey);
        _registry = _settings.OwnClient ?? _workersRegistry
            ?? throw new ConfigException("schema.registry.url is missing, and the worker has no schema registry of its own.");
        (_targets, _readers) = (new(_settings.CacheSize), new(_settings.CacheSize));
        _header = isKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
    }

    public sealed override async ValueTask<byte[]?> WriteAsync(
        string topic, IList<KeyValuePair<string, byte[]?>> headers, SchemaAndValue data, CancellationToken cancellation)
    {
        if (data.Value is null)
        {
            return null;
        }

        var schema = data.Schema ?? PlainSchemas.Find(data.Value)
            ?? throw new DataException($"{Name} cannot write a {data.Value.GetType().Name} that has no schema. Its source has to give one.");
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
                var written = new ArrayBufferWriter<byte>();
                target.Write(data.Value, written);
                bytes.Write(target.Rules.Run(written.WrittenMemory).Span);
            }

            return bytes.WrittenSpan.ToArray();
        }
        catch (Exception e) when (Explain(e, $"The {_header[2..^10]} for the topic {topic}") is { } explained)
        {
            throw explained;
        }
    }

    public sealed override async ValueTask<SchemaAndValue> ReadAsync(
        string topic, IReadOnlyList<KeyValuePair<string, byte[]?>> headers, byte[]? bytes, CancellationToken cancellation)
    {
        if (bytes is null)
        {
            return default;
        }

        var at = 0;
        if (!(headers.LastOrDefault(header => header.Key == _header).Value is { } header && SchemaFrame.TryRead(header, Format, out var frame, out _))
            && !SchemaFrame.TryRead(bytes, Format, out frame, out at))
        {
            throw new DataException($"{Name} cannot read a record of the topic {topic}: it does not begin with the id of a schema.");
        }

        try
        {
            var slot = _readers.GetOrAdd((frame!.Id, frame.Guid, string.Join(',', frame.MessageIndexes)), _ => new Slot<DataReader>());
            if (slot.Value is not { } reader)
            {
                var registered = Checked(
                    frame.Id is { } id
                        ? await _registry.GetAsync(id, cancellation: cancellation)
                        : await _registry.GetAsync(frame.Guid!.Value, cancellation));
                slot.Value = reader = CreateReader(registered.Schema, frame.MessageIndexes) with { Rules = DataRules.Of(registered, RuleMode.Read) };
            }

            return new SchemaAndValue(
                reader.Schema,
                reader.Read(reader.Rules is null ? bytes.AsSpan(at) : reader.Rules.Run(bytes.AsMemory(at), frame.MessageIndexes).Span));
        }
        catch (Exception e) when (Explain(e, $"A record of the topic {topic}") is { } explained)
        {
            throw explained;
        }
    }

    public override void Dispose()
    {
        _settings?.OwnClient?.Dispose();
        base.Dispose();
    }

    /// <summary>The schema as a registry keeps it.</summary>
    /// <exception cref="DataException">The format cannot hold it.</exception>
    private protected abstract string Define(Schema schema);

    /// <param name="target">The schema to write with: the value's own definition, or the newest version of its subject.</param>
    private protected abstract WriteData CreateWriter(Schema schema, ParsedSchema target);

    /// <exception cref="DataException">The schema has what Connect's types cannot hold.</exception>
    private protected abstract DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes);

    private protected static WriteData CreateWriter(Schema schema, ParsedSchema target, TypeRules rules)
    {
        var codec = ValueCodec.Create(target, [], new ConnectForm(rules));
        return (value, destination) => codec.Write(ConnectForm.Marked(schema, value), destination);
    }

    private protected static DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes, TypeRules rules)
    {
        var form = new ConnectForm(rules);
        var codec = ValueCodec.Create(writer, messageIndexes, form);
        return new DataReader(form.SchemaOf(codec.Type), codec.Read);
    }

    /// <summary>Maps an error to one that the worker can handle, such as a data error or a retriable error.</summary>
    private static ConnectException? Explain(Exception e, string subject) => e switch
    {
        RegistryException { ErrorCode: 0 or 408 or 429 or (>= 500 and < 600) or (>= 40800 and < 40900) or (>= 42900 and < 43000) or >= 50000 } =>
            new RetriableException($"{subject} has to wait for the schema registry: {e.Message}", e),

        // Encryption keys and the text of a rule are the same for all records.
        RuleException { Rule: { Encrypts: true } or { Problem: not null } } => new ConnectException($"{subject} cannot be converted: {e.Message}", e),

        // The record's schema is unknown, incompatible or invalid.
        RegistryException { ErrorCode: 40403 or 409 or 40901 or 42201 } or InvalidSchemaException or FormatException or OverflowException =>
            new DataException($"{subject} cannot be converted: {e.Message}", e),
        RegistryException => new ConnectException($"The schema registry refuses the converter: {e.Message}", e),
        _ => null,
    };

    private async ValueTask<Target> FindTargetAsync(string topic, Schema schema, CancellationToken cancellation)
    {
        var slot = _targets.GetOrAdd((topic, schema), _ => new Slot<Target>());
        if (slot.Value is { } known && !_settings.UseLatest)
        {
            return known;
        }

        var subject = slot.Value?.Subject;
        SchemaDefinition? definition = null;
        if (subject is null)
        {
            definition = new SchemaDefinition(Format, Define(schema));
            subject = _settings.SubjectOf(topic, Parse(definition, schema).Name);
        }

        // The registry's client remembers the newest version for a while, so that this costs no request for each record.
        var registered = Checked(_settings.UseLatest ? await _registry.GetVersionAsync(subject, cancellation: cancellation)
            : _settings.AutoRegister ? await _registry.RegisterAsync(subject, definition!, _settings.Normalize, cancellation)
            : await _registry.FindAsync(subject, definition!, _settings.Normalize, cancellation));
        if (slot.Value is { } last && last.Id == registered.Id)
        {
            return last;
        }

        if (!_settings.UseLatest && !_settings.AutoRegister)
        {
            await DataRules.RequireEncryptionKeptAsync(_registry, subject, registered, cancellation);
        }

        var frame = new ArrayBufferWriter<byte>();
        SchemaFrame.OfId(registered.Id, Format == SchemaFormat.Protobuf ? [0] : []).Write(frame);
        return slot.Value = new Target(
            subject, registered.Id, frame.WrittenSpan.ToArray(), CreateWriter(schema, registered.Schema), DataRules.Of(registered, RuleMode.Write));
    }

    /// <summary>Users never see the derived text, so an error about a field's name is given in the terms of their schema.</summary>
    private ParsedSchema Parse(SchemaDefinition definition, Schema schema)
    {
        try
        {
            return ParsedSchema.Parse(Format, definition.Text);
        }
        catch (InvalidSchemaException e) when (FindBadName(schema) is { } name)
        {
            throw new DataException(
                $"{Format} has no field '{name}': names consist of letters, digits and _, and do not begin with a digit. "
                    + "Rename it with the setting 'renames' of the transform ReplaceField; scrub.invalid.names is not supported. "
                    + "A source of changes has field.name.adjustment.mode=avro for it.",
                e);
        }
        catch (InvalidSchemaException e) when (schema.Name is { } name && !name.Split('.').All(IsName))
        {
            throw new DataException(
                $"{Format} has no schema '{name}': between the dots, names consist of letters, digits and _, and do not begin with a digit. "
                    + "Rename it with the transform SetSchemaMetadata. A source of changes has schema.name.adjustment.mode=avro for it.",
                e);
        }

        static string? FindBadName(Schema? schema) => schema is null ? null
            : schema.Fields.Select(field => IsName(field.Name) ? FindBadName(field.Schema) : field.Name).FirstOrDefault(name => name is not null)
                ?? FindBadName(schema.ValueSchema);

        static bool IsName(string name) =>
            name is [not (>= '0' and <= '9'), ..] && name.All(character => char.IsAsciiLetterOrDigit(character) || character == '_');
    }

    private RegisteredSchema Checked(RegisteredSchema registered)
    {
        if (registered.Schema.Format != Format)
        {
            throw new DataException($"The schema {registered.Id} is one of {registered.Schema.Format}, and {Name} needs one of {Format}.");
        }

        return registered;
    }

    /// <summary>How values with one schema are written to one topic.</summary>
    private sealed record Target(string Subject, int Id, byte[] Frame, WriteData Write, DataRules? Rules);

    /// <summary>Filled by the first record that needs it. When several come at once, each asks the registry, and gets the same response.</summary>
    private sealed class Slot<T>
        where T : class
    {
        public volatile T? Value;
    }
}
