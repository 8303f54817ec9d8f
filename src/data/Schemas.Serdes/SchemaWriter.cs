using System.Buffers;
using System.Collections.Concurrent;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>Finds or registers the schema of a value, and writes its id before the data or into a header.</summary>
/// <remarks>
/// A <see cref="Target"/> caches what is needed to write one schema to one topic. The frame is the bytes that identify
/// the schema.
/// </remarks>
internal sealed class SchemaWriter<T>(
    ISchemaRegistry registry, DataFormat<T> format, SchemaSerdeOptions options, RecordRules recordRules)
{
    private readonly ConcurrentDictionary<(string Topic, bool IsKey, ValueSchema Schema), Target> _targets = new();

    /// <summary>
    /// The first registry lookup for each target. All records that arrive before the response wait for the same lookup.
    /// </summary>
    private readonly SharedResults<(string Topic, bool IsKey, ValueSchema Schema), Target> _targetLookups =
        new(TimeProvider.System);

    private readonly bool _validatesJson = options.ValidateJson && format.Format == SchemaFormat.Json;

    /// <summary>Whether the options select the subject's latest version, which can change at run time.</summary>
    private readonly bool _followsLatestVersion = options.SchemaId is null
        && (options.UseLatestVersion || options.UseLatestWithMetadata is not null);

    /// <summary>Most records have the same topic and schema as the previous record.</summary>
    private volatile Target? _lastTarget;

    public ValueTask PrepareToWriteAsync(T value, RecordPart part, CancellationToken cancellation)
    {
        var schema = format.SchemaOf(value);
        if (FindTarget(part, schema) is not { } target)
        {
            return PrepareFirstWriteAsync(value, part, schema, cancellation);
        }

        if (_followsLatestVersion && target.Renewal.IsCompleted)
        {
            // The registry client caches the newest version for a while, so this usually completes at once. If not,
            // records do not wait for it.
            target.Renewal = RenewTargetAsync(target);
        }

        if (target.Rules is { Keys.Count: > 0 } || target.Next is not null)
        {
            return PrepareWriteKeysAsync(target, value, part, cancellation);
        }

        return ValueTask.CompletedTask;
    }

    private async ValueTask PrepareFirstWriteAsync(
        T value, RecordPart part, ValueSchema schema, CancellationToken cancellation)
    {
        var key = (part.Topic, part.IsKey, schema);
        var resolved = await _targetLookups.GetAsync(key, ResolveTargetAsync, cancellation).ConfigureAwait(false);
        var target = _targets.GetOrAdd(key, resolved);
        await PrepareWriteKeysAsync(target, value, part, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Fetches the keys for a value. A newer version that encrypts is activated once its keys are cached.
    /// </summary>
    private async ValueTask PrepareWriteKeysAsync(
        Target current, T value, RecordPart part, CancellationToken cancellation)
    {
        var target = current.Next ?? current;
        if (target.Rules is { Keys.Count: > 0 } rules)
        {
            await recordRules.PrepareToWriteAsync(
                rules,
                () => SerializeAndValidate(target, value),
                target.MessageIndexes,
                part,
                target.Subject,
                cancellation)
                .ConfigureAwait(false);
        }

        if (!ReferenceEquals(current, target))
        {
            ActivateTarget(target);
        }
    }

    private void ActivateTarget(Target target)
    {
        _lastTarget = target;
        _targets[(target.Topic, target.IsKey, target.Schema)] = target;
    }

    /// <exception cref="FormatException">The data does not pass the checks that the options ask for.</exception>
    private ReadOnlyMemory<byte> SerializeAndValidate(Target target, T value)
    {
        var data = new ArrayBufferWriter<byte>();
        target.Write(value, data);
        if (_validatesJson)
        {
            target.Registered.Schema.ValidateJson(data.WrittenSpan);
        }

        target.FieldRules?.Check(data.WrittenSpan);
        return data.WrittenMemory;
    }

    private Target GetPreparedTarget(T value, RecordPart part) =>
        FindTarget(part, format.SchemaOf(value))
        ?? throw new InvalidOperationException(
            $"{nameof(PrepareToWriteAsync)} has to complete before the value is written.");

    public void Write(T value, IBufferWriter<byte> destination, ref RecordPart part)
    {
        var target = GetPreparedTarget(value, part);
        var header = part.IsKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
        if (options.IdInHeader)
        {
            part.SetHeader(header, target.Frame);
        }
        else
        {
            // A forwarded record may still have a schema header, which would give readers the wrong schema.
            part.RemoveHeader(header);
            destination.Write(target.Frame);
        }

        if (target.Rules is null && target.FieldRules is null && !_validatesJson)
        {
            target.Write(value, destination);
        }
        else
        {
            var data = SerializeAndValidate(target, value);
            if (target.Rules is not null)
            {
                data = recordRules.RunOnWrite(target.Rules, data, target.MessageIndexes, part, target.Subject);
            }

            destination.Write(data.Span);
        }
    }

    public byte[] SerializeForComparison(T value, RecordPart part)
    {
        var target = GetPreparedTarget(value, part);
        var data = new ArrayBufferWriter<byte>();
        data.Write(target.Frame);
        target.Write(value, data);
        return data.WrittenSpan.ToArray();
    }

    private Target? FindTarget(in RecordPart part, ValueSchema schema)
    {
        if (_lastTarget is { } last && last.IsFor(part, schema))
        {
            return last;
        }

        if (!_targets.TryGetValue((part.Topic, part.IsKey, schema), out var target))
        {
            return null;
        }

        _lastTarget = target;
        return target;
    }

    private async Task<Target> ResolveTargetAsync((string Topic, bool IsKey, ValueSchema Schema) key)
    {
        var (topic, isKey, schema) = key;
        var subject = options.Subject(topic, isKey, schema.Name);
        var registered = await GetWriterSchemaAsync(subject, schema).ConfigureAwait(false);
        if (registered.Schema.Format != format.Format)
        {
            throw new InvalidSchemaException(
                $"The schema {registered.Id} of '{subject}' is one of {registered.Schema.Format}, and the serializer writes {format.Format}.");
        }

        await CheckCanWriteWithAsync(subject, schema, registered).ConfigureAwait(false);
        var messageIndexes = GetMessageIndexes(schema, registered);
        var frame = new ArrayBufferWriter<byte>();
        CreateFrame(registered, messageIndexes).Write(frame);
        var writer = format.CreateWriter(registered.Schema);
        var rules = options.RunRules ? DataRules.Of(registered, RuleMode.Write) : null;
        var fieldRules = options.CheckFieldRules ? new FieldRules(registered.Schema, messageIndexes) : null;
        return new Target(topic, isKey, schema, subject, registered, frame.WrittenSpan.ToArray(), writer)
        {
            MessageIndexes = messageIndexes,
            Rules = rules,
            FieldRules = fieldRules,
        };
    }

    private async Task<RegisteredSchema> GetWriterSchemaAsync(string subject, ValueSchema schema)
    {
        if (options.SchemaId is { } id)
        {
            return await registry.GetAsync(id, subject).ConfigureAwait(false);
        }

        if (_followsLatestVersion)
        {
            return await registry.GetLatestVersionAsync(options, subject).ConfigureAwait(false);
        }

        return await RegisterOrFindSchemaAsync(subject, schema).ConfigureAwait(false);
    }

    private IReadOnlyList<int> GetMessageIndexes(ValueSchema schema, RegisteredSchema registered)
    {
        // The registered file may list its messages in another order than the file that the type was generated from.
        if (registered.Schema is ProtobufSchema file && options.Schema is null && schema.Name is { } name)
        {
            return file.FindMessageIndexes(name) ?? schema.MessageIndexes;
        }

        return schema.MessageIndexes;
    }

    private SchemaFrame CreateFrame(RegisteredSchema registered, IReadOnlyList<int> messageIndexes)
    {
        // A header carries the schema's GUID if the registry returned one, otherwise the id.
        if (options.IdInHeader && registered.Guid is { } guid)
        {
            return SchemaFrame.OfGuid(guid, messageIndexes);
        }

        return SchemaFrame.OfId(registered.Id, messageIndexes);
    }

    /// <exception cref="InvalidSchemaException">
    /// The serializer must not write values of its own schema with the registered one.
    /// </exception>
    private async Task CheckCanWriteWithAsync(string subject, ValueSchema ownSchema, RegisteredSchema registered)
    {
        if (!options.RunRules && registered.Rules is { Encrypts: true })
        {
            throw new InvalidSchemaException(
                $"The schema {registered.Id} of '{subject}' encrypts data, which would be written in clear without {nameof(options.RunRules)}.");
        }

        var writesOwnSchema = !_followsLatestVersion && options.SchemaId is null;
        if (writesOwnSchema && !options.AutoRegister)
        {
            await DataRules.RequireEncryptionKeptAsync(registry, subject, registered).ConfigureAwait(false);
        }

        if (!writesOwnSchema && options.StrictCompatibility)
        {
            await CheckStrictCompatibilityAsync(subject, ownSchema, registered).ConfigureAwait(false);
        }
    }

    private async Task CheckStrictCompatibilityAsync(string subject, ValueSchema ownSchema, RegisteredSchema registered)
    {
        var references = ownSchema.Imports.Select(ToReferencedSchema).ToList();
        foreach (var reference in ownSchema.Definition.References)
        {
            var referenced = await registry.GetVersionAsync(reference.Subject, reference.Version).ConfigureAwait(false);
            references.Add(new ReferencedSchema(reference.Name, referenced.Schema.TextAs("resolved"), []));
        }

        var writer = ParsedSchema.Parse(format.Format, ownSchema.Definition.Text, references);
        var problems = registered.Schema.FindProblemsReading(writer);
        if (problems.Count > 0)
        {
            throw new InvalidSchemaException(
                $"The schema {registered.Id} of '{subject}' cannot read data of the serializer's own schema: {string.Join(", ", problems)}");
        }
    }

    private static ReferencedSchema ToReferencedSchema(ValueSchema import) =>
        new(import.Name!, import.Definition.Text, [.. import.Imports.Select(ToReferencedSchema)]);

    /// <summary>Switches the target to a newer schema version, if there is one.</summary>
    private async Task RenewTargetAsync(Target target)
    {
        RegisteredSchema? latest = null;
        try
        {
            latest = await registry.GetLatestVersionAsync(options, target.Subject).ConfigureAwait(false);
            if (latest.Id != (target.Next ?? target).Registered.Id)
            {
                var next = await ResolveTargetAsync((target.Topic, target.IsKey, target.Schema)).ConfigureAwait(false);
                if (next.Rules is { Keys.Count: > 0 })
                {
                    target.Next = next;
                }
                else
                {
                    ActivateTarget(next);
                }
            }
        }
        catch (InvalidSchemaException e)
            when (latest?.Rules is { Encrypts: true } && target.Registered.Rules is not { Encrypts: true })
        {
            // The new version encrypts, but cannot be used. Fail all writes, because the current version would write
            // plaintext.
            ActivateTarget(
                target with
                {
                    Write = (_, _) => throw new InvalidSchemaException(e.Message, e),
                    Renewal = Task.CompletedTask,
                });
        }
        catch (Exception e) when (e is RegistryException or InvalidSchemaException)
        {
            // If the registry is down or the type does not fit the new version, continue with the current version. The
            // next record asks again.
        }
    }

    private async Task<RegisteredSchema> RegisterOrFindSchemaAsync(string subject, ValueSchema schema)
    {
        var references = new List<SchemaReference>(schema.Definition.References);
        foreach (var import in schema.Imports)
        {
            var name = import.Name!;
            var registered = await RegisterOrFindSchemaAsync(name, import).ConfigureAwait(false);
            // Only newer registries return the version in the response to a registration.
            if (registered.Version is null)
            {
                registered = await registry.FindAsync(name, import.Definition, options.Normalize).ConfigureAwait(false);
            }

            var version = registered.Version
                ?? throw new RegistryException(0, $"The registry does not tell the version of '{name}'.");
            references.Add(new SchemaReference(name, name, version));
        }

        var definition = schema.Definition with { References = references };
        if (options.AutoRegister)
        {
            return await registry.RegisterAsync(subject, definition, options.Normalize).ConfigureAwait(false);
        }

        return await registry.FindAsync(subject, definition, options.Normalize).ConfigureAwait(false);
    }

    /// <summary>How values of one schema are written to one topic, as keys or as values.</summary>
    private sealed record Target(
        string Topic,
        bool IsKey,
        ValueSchema Schema,
        string Subject,
        RegisteredSchema Registered,
        byte[] Frame,
        DataWriter<T> Write)
    {
        /// <summary>Protobuf only: the position of the message in the registered file.</summary>
        public IReadOnlyList<int> MessageIndexes { get; init; } = [];

        /// <summary>Null if there are no rules to run.</summary>
        public DataRules? Rules { get; init; }

        /// <summary>Null unless the options ask for them.</summary>
        public FieldRules? FieldRules { get; init; }

        /// <summary>
        /// A newer version with encryption rules. It replaces this target only after its keys have been fetched.
        /// </summary>
        public Target? Next { get; set; }

        /// <summary>The latest check for a newer schema version.</summary>
        public Task Renewal { get; set; } = Task.CompletedTask;

        public bool IsFor(in RecordPart part, ValueSchema schema) =>
            ReferenceEquals(Schema, schema) && IsKey == part.IsKey && Topic == part.Topic;
    }
}
