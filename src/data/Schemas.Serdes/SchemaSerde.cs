using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text.Json;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Writes the id of a schema before the data or into a header. When reading, looks up the schema by that id.
/// </summary>
/// <remarks>
/// A <see cref="Target"/> caches what is needed to write one schema to one topic. A <see cref="Source"/> caches what is
/// needed to read one schema id. The frame is the bytes that identify the schema.
/// </remarks>
internal sealed partial class SchemaSerde<T>(ISchemaRegistry registry, DataFormat<T> format, SchemaSerdeOptions options)
    : IRecordSerde<T>
{
    private const byte IdMagicByte = 0;

    /// <summary>The magic byte and a big-endian 32-bit schema id.</summary>
    private const int IdFrameBytes = 5;

    private readonly ConcurrentDictionary<(string Topic, bool IsKey, ValueSchema Schema), Target> _targets = new();
    private readonly ConcurrentDictionary<SourceKey, Source> _sources = new();

    /// <summary>
    /// The first registry lookup for each target. All records that arrive before the response wait for the same lookup.
    /// </summary>
    private readonly SharedResults<(string Topic, bool IsKey, ValueSchema Schema), Target> _targetLookups =
        new(TimeProvider.System);
    private readonly Lazy<DataReader<T>> _schemalessReader = new(() => format.CreateReader(writer: null));
    private readonly RecordRules _rules = new(options, (registry as SchemaRegistryClient)?.Keys);

    /// <summary>Whether reading a record needs its schema. Otherwise one reader serves all records.</summary>
    private readonly bool _needsSchema =
        format.NeedsWritersSchema || options.RunRules || options.ValidateJson || options.CheckRecordName;

    private readonly bool _validatesJson = options.ValidateJson && format.Format == SchemaFormat.Json;

    /// <summary>Whether the options select the subject's latest version, which can change at run time.</summary>
    private readonly bool _followsLatestVersion = options.SchemaId is null
        && (options.UseLatestVersion || options.UseLatestWithMetadata is not null);

    /// <summary>Whether data of other schema versions is migrated to the version that the options name.</summary>
    private readonly bool _migrates =
        options.RunRules
            && (options.UseLatestVersion || options.UseLatestWithMetadata is not null || options.SchemaId is not null);

    // Most records have the same topic and schema as the previous record, so the last target and the last source are
    // cached.
    private volatile Target? _lastTarget;
    private volatile Source? _lastSource;

    public ValueTask PrepareToWriteAsync(T value, RecordPart part, CancellationToken cancellation = default)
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
            await _rules.PrepareToWriteAsync(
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
            ValidateJsonData(target.Registered.Schema, data.WrittenSpan);
        }

        target.FieldRules?.Check(data.WrittenSpan);
        return data.WrittenMemory;
    }

    /// <exception cref="FormatException">The JSON does not fit the schema. The message names the place.</exception>
    private static void ValidateJsonData(ParsedSchema schema, ReadOnlySpan<byte> data)
    {
        if (!schema.IsData(data))
        {
            // The quick check gives no reason. A full read throws an error that names the location.
            using var discardingWriter = new Utf8JsonWriter(Stream.Null);
            schema.CreateJsonCodec().Read(data, discardingWriter);
        }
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
                data = _rules.RunOnWrite(target.Rules, data, target.MessageIndexes, part, target.Subject);
            }

            destination.Write(data.Span);
        }
    }

    public ValueTask PrepareToReadAsync(
        ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default)
    {
        if (!_needsSchema)
        {
            return ValueTask.CompletedTask;
        }

        var source = MatchLastSource(bytes, part);
        if (source is null)
        {
            if (!TryReadFrame(bytes, part, out var frame, out _))
            {
                return ValueTask.CompletedTask;
            }

            var key = CreateSourceKey(frame, part);
            if (!_sources.TryGetValue(key, out source) || source.IsOutdated)
            {
                return PrepareFirstReadAsync(key, bytes.ToArray(), part, cancellation);
            }
        }

        if (source.Newest is not null && source.Renewal.IsCompleted)
        {
            source.Renewal = RenewSourceAsync(source);
        }

        return PrepareReadKeysAsync(source, bytes, part, cancellation);
    }

    private async ValueTask PrepareFirstReadAsync(
        SourceKey key, byte[] bytes, RecordPart part, CancellationToken cancellation)
    {
        await LoadSourceAsync(key, cancellation).ConfigureAwait(false);
        await PrepareReadKeysAsync(_sources[key], bytes, part, cancellation).ConfigureAwait(false);
    }

    private ValueTask PrepareReadKeysAsync(
        Source source, ReadOnlySpan<byte> bytes, in RecordPart part, CancellationToken cancellation)
    {
        if (source.Rules is { Keys.Count: > 0 } rules && TryReadFrame(bytes, part, out var frame, out var length))
        {
            return _rules.PrepareToReadAsync(
                rules, bytes[length..].ToArray(), frame.MessageIndexes, part, cancellation);
        }

        return ValueTask.CompletedTask;
    }

    public T Read(ReadOnlySpan<byte> bytes, RecordPart part)
    {
        if (MatchLastSource(bytes, part) is { } last)
        {
            return RunRulesAndRead(last, bytes, IdFrameBytes, messageIndexes: null, part);
        }

        if (!TryReadFrame(bytes, part, out var frame, out var length))
        {
            throw new FormatException(
                $"The {(part.IsKey ? "key" : "value")} does not begin with the id of a schema, and no header has one: "
                + "it was not written with a schema registry.");
        }

        if (!_needsSchema)
        {
            return _schemalessReader.Value(bytes[length..]);
        }

        var source = _sources.GetValueOrDefault(CreateSourceKey(frame, part))
            ?? FindSourceOfAnyTopic(frame)
            ?? throw new InvalidOperationException(
                $"{nameof(PrepareToReadAsync)} has to complete before the bytes are read.");
        if (frame.Id is not null && source.IsKnown && format.Format != SchemaFormat.Protobuf)
        {
            // Protobuf does not use this shortcut, because message indexes follow the id and must be read.
            _lastSource = source;
        }

        return RunRulesAndRead(source, bytes, length, frame.MessageIndexes, part);
    }

    /// <summary>Serves a caller that prepares each schema id only once, whatever topic it reads.</summary>
    private Source? FindSourceOfAnyTopic(SchemaFrame frame) => _migrates
        ? null
        : _sources.FirstOrDefault(entry => entry.Key.Id == frame.Id && entry.Key.Guid == frame.Guid).Value;

    private T RunRulesAndRead(
        Source source, ReadOnlySpan<byte> bytes, int start, IReadOnlyList<int>? messageIndexes, in RecordPart part)
    {
        if (options.CheckRecordName && source.WriterSchema is { } writer)
        {
            format.RequireOwnRecordName(writer, messageIndexes);
        }

        if (source.Rules is null)
        {
            return source.Read(bytes[start..]);
        }

        var data = _rules.RunOnRead(source.Rules, bytes.ToArray(), start, messageIndexes, part);
        return source.Read(data.Span);
    }

    private static SourceKey CreateSourceKey(SchemaFrame frame, in RecordPart part) =>
        new(frame.Id, frame.Guid, part.Topic, part.IsKey);

    /// <summary>
    /// Returns the source of the previous record if these bytes begin with the same schema id, which saves a lookup.
    /// </summary>
    /// <remarks>The field is read only once, because consumers on other threads may replace it at any time.</remarks>
    private Source? MatchLastSource(ReadOnlySpan<byte> bytes, in RecordPart part)
    {
        if (_lastSource is not { Key.Id: { } id } last || !HasIdPrefix(bytes, id) || FindSchemaHeader(part) is not null)
        {
            return null;
        }

        var hasSameSubject = last.Key.Topic == part.Topic && last.Key.IsKey == part.IsKey;
        return hasSameSubject ? last : null;
    }

    private static bool HasIdPrefix(ReadOnlySpan<byte> bytes, int id) =>
        bytes.Length >= IdFrameBytes
        && bytes[0] == IdMagicByte
        && BinaryPrimitives.ReadInt32BigEndian(bytes[1..]) == id;

    private static byte[]? FindSchemaHeader(in RecordPart part)
    {
        if (part.Headers.Count == 0)
        {
            return null;
        }

        var name = part.IsKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
        return part.FindHeader(name);
    }

    /// <param name="length">The number of bytes before the data.</param>
    private bool TryReadFrame(
        ReadOnlySpan<byte> bytes,
        in RecordPart part,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out SchemaFrame? frame,
        out int length)
    {
        if (FindSchemaHeader(part) is { } header && SchemaFrame.TryRead(header, format.Format, out frame, out _))
        {
            length = 0;
            return frame is not null;
        }

        return SchemaFrame.TryRead(bytes, format.Format, out frame, out length) && frame is not null;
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
            return await GetLatestVersionAsync(subject).ConfigureAwait(false);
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

    private ValueTask<RegisteredSchema> GetLatestVersionAsync(string subject)
    {
        if (options.UseLatestWithMetadata is { } properties)
        {
            return registry.GetLatestWithMetadataAsync(subject, properties);
        }

        return registry.GetVersionAsync(subject);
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
            latest = await GetLatestVersionAsync(target.Subject).ConfigureAwait(false);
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

    private async Task LoadSourceAsync(SourceKey key, CancellationToken cancellation)
    {
        Source source;
        try
        {
            var registered = await GetSchemaByIdOrGuidAsync(key, cancellation).ConfigureAwait(false);
            source = await CreateSourceAsync(key, registered).ConfigureAwait(false);
            source.WriterSchema = registered.Schema;
        }
        catch (RegistryException e) when (IsMissingOrInvalidSchema(e) || WasReadWithoutSchema(key))
        {
            // Cache the failure, because the next record would almost certainly get the same response. An id that was
            // already being read without its schema continues to be read that way while the registry is down.
            if (format.NeedsWritersSchema || _validatesJson || options.CheckRecordName)
            {
                source = Source.Unreadable(key, e.Message, e);
            }
            else
            {
                source = new Source(key, _schemalessReader.Value, isKnown: false);
            }
        }
        catch (InvalidSchemaException e)
        {
            source = Source.Unreadable(key, e.Message, e);
        }

        _sources[key] = source;
        if (_lastSource?.Key == key)
        {
            _lastSource = null;
        }
    }

    private ValueTask<RegisteredSchema> GetSchemaByIdOrGuidAsync(SourceKey key, CancellationToken cancellation)
    {
        if (key.Id is not { } id)
        {
            return registry.GetAsync(key.Guid!.Value, cancellation);
        }

        if (registry is SchemaRegistryClient client && FindSubjectOfUnreadRecord(key) is { Length: > 0 } subject)
        {
            return client.GetInSubjectAsync(id, subject, cancellation);
        }

        return registry.GetAsync(id, cancellation: cancellation);
    }

    /// <returns>Null if the subject depends on the record's name, which only its schema tells.</returns>
    private string? FindSubjectOfUnreadRecord(SourceKey key)
    {
        try
        {
            return options.Subject(key.Topic, key.IsKey, recordName: null);
        }
        catch (Exception)
        {
            // An application's own function may fail in any way without a name.
            return null;
        }
    }

    /// <summary>The error codes of the HTTP statuses 404 to 422.</summary>
    private static bool IsMissingOrInvalidSchema(RegistryException error) => error.ErrorCode is >= 40400 and < 42300;

    private bool WasReadWithoutSchema(SourceKey key) =>
        !format.NeedsWritersSchema
        && _sources.TryGetValue(key, out var previous)
        && previous is { IsKnown: false, IsReadable: true };

    private async Task<Source> CreateSourceAsync(SourceKey key, RegisteredSchema writer)
    {
        if (writer.Schema.Format != format.Format)
        {
            return Source.Unreadable(key, $"It was written as {writer.Schema.Format}, and is read as {format.Format}.");
        }

        if (!options.RunRules)
        {
            return new Source(key, GetDataReader(writer));
        }

        if (!_migrates)
        {
            return new Source(key, GetDataReader(writer)) { Rules = ReadingRules.Of([writer]) };
        }

        IReadOnlyList<RegisteredSchema> versions = [writer];
        if (FindSubject(key, writer) is { } subject)
        {
            var readerId = await GetReaderSchemaIdAsync(subject).ConfigureAwait(false);
            versions = await VersionsBetween.FindAsync(registry, subject, writer, readerId).ConfigureAwait(false);
        }

        var rules = ReadingRules.Of(versions);
        var readerVersion = versions[^1];
        var schemaAfterRules = rules?.Migration is null ? writer : readerVersion;
        var followsNewest = options.SchemaId is null && readerVersion.Subject is not null;
        return new Source(key, GetDataReader(schemaAfterRules))
        {
            Rules = rules,
            MigratedSchema = schemaAfterRules.Schema,
            Newest = followsNewest ? readerVersion : null,
        };
    }

    /// <returns>Null for the newest version.</returns>
    private async Task<int?> GetReaderSchemaIdAsync(string subject)
    {
        if (options.SchemaId is { } id)
        {
            return id;
        }

        if (options.UseLatestWithMetadata is null)
        {
            return null;
        }

        try
        {
            var latest = await GetLatestVersionAsync(subject).ConfigureAwait(false);
            return latest.Id;
        }
        catch (RegistryException e) when (e.ErrorCode is >= 40400 and < 40500)
        {
            throw new InvalidSchemaException($"No version of '{subject}' has the metadata that the options name.", e);
        }
    }

    /// <returns>
    /// Null if subjects are named after the schema and the schema has no name. There are no other versions in that
    /// case.
    /// </returns>
    private string? FindSubject(SourceKey key, RegisteredSchema writer)
    {
        try
        {
            return options.Subject(key.Topic, key.IsKey, writer.Schema.Name);
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    private DataReader<T> GetDataReader(RegisteredSchema schema)
    {
        if (format.NeedsWritersSchema)
        {
            return format.CreateReader(schema.Schema);
        }

        return _validatesJson ? ValidateAndRead : _schemalessReader.Value;

        T ValidateAndRead(ReadOnlySpan<byte> data)
        {
            ValidateJsonData(schema.Schema, data);
            return _schemalessReader.Value(data);
        }
    }

    /// <summary>Switches the source to a newer schema version, if there is one.</summary>
    private async Task RenewSourceAsync(Source source)
    {
        try
        {
            var latest = await GetLatestVersionAsync(source.Newest!.Subject!).ConfigureAwait(false);
            if (latest.Id != source.Newest.Id)
            {
                await LoadSourceAsync(source.Key, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (RegistryException)
        {
            // If the registry is down, continue with the current version. The next record asks again.
        }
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

    /// <summary>Records with the same source key are read in the same way.</summary>
    /// <param name="Topic">Decides the subject, and so the context of the id and the reader's version.</param>
    private sealed record SourceKey(int? Id, Guid? Guid, string Topic, bool IsKey);

    /// <summary>How data with one schema id is read.</summary>
    private sealed class Source(SourceKey key, DataReader<T> read, bool isKnown = true)
    {
        private const int RetryAfterSeconds = 10;

        private readonly long _createdAtMs = Environment.TickCount64;

        public SourceKey Key { get; } = key;

        /// <summary>False if the schema could not be loaded or used. The lookup is then retried later.</summary>
        public bool IsKnown { get; } = isKnown;

        public bool IsReadable { get; private init; } = true;

        public DataReader<T> Read { get; } = read;

        /// <summary>Null if the schema could not be loaded.</summary>
        public ParsedSchema? WriterSchema { get; set; }

        /// <summary>Null if there is neither a migration nor a rule to run.</summary>
        public ReadingRules? Rules { get; init; }

        /// <summary>The schema of the data after <see cref="Rules"/>; null if this serde migrates nothing.</summary>
        public ParsedSchema? MigratedSchema { get; init; }

        /// <summary>The reader's schema version, if the reader follows the newest version; otherwise null.</summary>
        public RegisteredSchema? Newest { get; init; }

        /// <summary>The latest check for a newer schema version.</summary>
        public Task Renewal { get; set; } = Task.CompletedTask;

        /// <summary>Whether to ask the registry again: the schema may have been registered in the meantime.</summary>
        public bool IsOutdated => !IsKnown && Environment.TickCount64 - _createdAtMs > RetryAfterSeconds * 1000;

        public static Source Unreadable(SourceKey key, string problem, Exception? inner = null) =>
            new(key, _ => throw new FormatException(problem, inner), isKnown: false) { IsReadable = false };
    }
}
