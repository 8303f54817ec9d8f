using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>Writes the id of a schema before the data or into a header. When reading, looks up the schema by that id.</summary>
internal sealed class SchemaSerde<T>(ISchemaRegistry registry, DataFormat<T> format, SchemaSerdeOptions options) : IRecordSerde<T>
{
    private const int IdBytes = 5;

    private readonly ConcurrentDictionary<(string Topic, bool IsKey, ValueSchema Schema), Target> _targets = new();
    private readonly ConcurrentDictionary<SourceKey, Source> _sources = new();

    /// <summary>The first registry lookup for each target. All records that arrive before the answer wait for the same lookup.</summary>
    private readonly SharedAnswers<(string Topic, bool IsKey, ValueSchema Schema), Target> _resolving = new(TimeProvider.System);
    private readonly Lazy<DataReader<T>> _anyReader = new(() => format.CreateReader(null));
    private readonly RecordRules _rules = new(options);

    /// <summary>Whether reading a record needs its schema. Otherwise one reader serves all records.</summary>
    private readonly bool _needsSchema = format.NeedsWritersSchema || options.RunRules;

    /// <summary>Whether data of other schema versions is migrated to the version that the options name.</summary>
    private readonly bool _migrates = options.RunRules && (options.UseLatestVersion || options.SchemaId is not null);

    // Most records have the same topic and schema as the previous record, so the last target and the last source are cached.
    private volatile Target? _lastTarget;
    private volatile Source? _lastSource;

    public ValueTask PrepareToWriteAsync(T value, RecordPart part, CancellationToken cancellation = default)
    {
        var schema = format.SchemaOf(value);
        if (Find(part, schema) is not { } target)
        {
            var resolving = _resolving.GetAsync((part.Topic, part.IsKey, schema), ResolveAsync, cancellation);
            return resolving.IsCompletedSuccessfully ? ValueTask.CompletedTask : new ValueTask(resolving.AsTask());
        }

        if (options.UseLatestVersion && options.SchemaId is null && target.Renewal.IsCompleted)
        {
            // The registry client caches the newest version for a while, so this usually completes at once. If not, records do not wait for it.
            target.Renewal = RenewAsync(target);
        }

        return ValueTask.CompletedTask;
    }

    public void Write(T value, IBufferWriter<byte> destination, ref RecordPart part)
    {
        var target = Find(part, format.SchemaOf(value))
            ?? throw new InvalidOperationException($"{nameof(PrepareToWriteAsync)} has to complete before the value is written.");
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

        if (target.Rules is null)
        {
            target.Write(value, destination);
        }
        else
        {
            var data = new ArrayBufferWriter<byte>();
            target.Write(value, data);
            destination.Write(_rules.RunOnWritten(target.Rules, data.WrittenMemory, target.MessageIndexes, part, target.Subject).Span);
        }
    }

    public ValueTask PrepareToReadAsync(ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation = default)
    {
        if (!_needsSchema)
        {
            return ValueTask.CompletedTask;
        }

        var source = FindLast(bytes, part);
        if (source is null)
        {
            if (!TryReadFrame(bytes, part, out var frame, out _))
            {
                return ValueTask.CompletedTask;
            }

            var key = KeyOf(frame, part);
            if (!_sources.TryGetValue(key, out source) || source.IsOutdated)
            {
                return new ValueTask(LoadAsync(key, cancellation));
            }
        }

        if (source.Newest is not null && source.Renewal.IsCompleted)
        {
            source.Renewal = RenewAsync(source);
        }

        return ValueTask.CompletedTask;
    }

    public T Read(ReadOnlySpan<byte> bytes, RecordPart part)
    {
        if (FindLast(bytes, part) is { } last)
        {
            return Read(last, bytes, IdBytes, messageIndexes: null, part);
        }

        if (!TryReadFrame(bytes, part, out var frame, out var length))
        {
            throw new FormatException(
                $"The {(part.IsKey ? "key" : "value")} does not begin with the id of a schema, and no header has one: "
                + "it was not written with a schema registry.");
        }

        if (!_needsSchema)
        {
            return _anyReader.Value(bytes[length..]);
        }

        var source = _sources.GetValueOrDefault(KeyOf(frame, part))
            ?? throw new InvalidOperationException($"{nameof(PrepareToReadAsync)} has to complete before the bytes are read.");
        if (frame.Id is not null && source.IsKnown && format.Format != SchemaFormat.Protobuf)
        {
            // Protobuf does not use this shortcut, because message indexes follow the id and must be read.
            _lastSource = source;
        }

        return Read(source, bytes, length, frame.MessageIndexes, part);
    }

    private T Read(Source source, ReadOnlySpan<byte> bytes, int start, IReadOnlyList<int>? messageIndexes, in RecordPart part) => source.Rules is null
        ? source.Read(bytes[start..])
        : source.Read(_rules.RunOnRead(source.Rules, bytes.ToArray(), start, messageIndexes, part).Span);

    /// <summary>With migration, the key includes the topic, because the reader's version depends on the topic's subject.</summary>
    private SourceKey KeyOf(SchemaFrame frame, in RecordPart part) =>
        new(frame.Id, frame.Guid, _migrates ? part.Topic : null, _migrates && part.IsKey);

    /// <summary>Returns the source of the previous record if these bytes begin with the same schema id, which saves a lookup.</summary>
    /// <remarks>The field is read only once, because consumers on other threads may replace it at any time.</remarks>
    private Source? FindLast(ReadOnlySpan<byte> bytes, in RecordPart part) =>
        _lastSource is { Key.Id: { } id } last && bytes.Length >= IdBytes && bytes[0] == 0
        && BinaryPrimitives.ReadInt32BigEndian(bytes[1..]) == id && HeaderOf(part) is null
        && (!_migrates || (last.Key.Topic == part.Topic && last.Key.IsKey == part.IsKey)) ? last : null;

    private static byte[]? HeaderOf(in RecordPart part) =>
        part.Headers.Count == 0 ? null : part.FindHeader(part.IsKey ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader);

    /// <param name="length">The number of bytes before the data.</param>
    private bool TryReadFrame(
        ReadOnlySpan<byte> bytes, in RecordPart part, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out SchemaFrame? frame, out int length)
    {
        if (HeaderOf(part) is { } header && SchemaFrame.TryRead(header, format.Format, out frame, out _))
        {
            length = 0;
            return frame is not null;
        }

        return SchemaFrame.TryRead(bytes, format.Format, out frame, out length) && frame is not null;
    }

    private Target? Find(in RecordPart part, ValueSchema schema)
    {
        if (_lastTarget is { } last && ReferenceEquals(last.Schema, schema) && last.IsKey == part.IsKey && last.Topic == part.Topic)
        {
            return last;
        }

        return _targets.TryGetValue((part.Topic, part.IsKey, schema), out var target) ? _lastTarget = target : null;
    }

    private async Task<Target> ResolveAsync((string Topic, bool IsKey, ValueSchema Schema) key)
    {
        var (topic, isKey, schema) = key;
        var subject = options.Subject(topic, isKey, schema.Name);
        var registered = options.SchemaId is { } id ? await registry.GetAsync(id, subject).ConfigureAwait(false)
            : options.UseLatestVersion ? await registry.GetVersionAsync(subject).ConfigureAwait(false)
            : await RegisterAsync(subject, schema).ConfigureAwait(false);
        if (registered.Schema.Format != format.Format)
        {
            throw new InvalidSchemaException(
                $"The schema {registered.Id} of '{subject}' is one of {registered.Schema.Format}, and the serializer writes {format.Format}.");
        }

        // The registered file may list its messages in another order than the file that the type was generated from.
        var messageIndexes = registered.Schema is ProtobufSchema file && options.Schema is null && schema.Name is { } name
            ? file.IndexesOf(name) ?? schema.MessageIndexes
            : schema.MessageIndexes;
        // A header carries the schema's GUID if the registry returned one, otherwise the id.
        var frame = new ArrayBufferWriter<byte>();
        (options.IdInHeader && registered.Guid is { } guid
            ? SchemaFrame.OfGuid(guid, messageIndexes)
            : SchemaFrame.OfId(registered.Id, messageIndexes)).Write(frame);
        return _targets[key] = _lastTarget = new Target(
            topic, isKey, schema, subject, registered, frame.WrittenSpan.ToArray(), format.CreateWriter(registered.Schema))
        {
            MessageIndexes = messageIndexes,
            Rules = options.RunRules ? DataRules.Of(registered, RuleMode.Write) : null,
        };
    }

    /// <summary>Switches the target to a newer schema version, if there is one.</summary>
    private async Task RenewAsync(Target target)
    {
        try
        {
            if ((await registry.GetVersionAsync(target.Subject).ConfigureAwait(false)).Id != target.Registered.Id)
            {
                await ResolveAsync((target.Topic, target.IsKey, target.Schema)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is RegistryException or InvalidSchemaException)
        {
            // If the registry is down or the type does not fit the new version, continue with the current version. The next record asks again.
        }
    }

    private async Task<RegisteredSchema> RegisterAsync(string subject, ValueSchema schema)
    {
        var references = new List<SchemaReference>(schema.Definition.References);
        foreach (var import in schema.Imports)
        {
            var name = import.Name!;
            var registered = await RegisterAsync(name, import).ConfigureAwait(false);
            // Only newer registries return the version in the answer to a registration.
            var version = registered.Version ?? (await registry.FindAsync(name, import.Definition, options.Normalize).ConfigureAwait(false)).Version;
            references.Add(new SchemaReference(
                name, name, version ?? throw new RegistryException(0, $"The registry does not tell the version of '{name}'.")));
        }

        var definition = schema.Definition with { References = references };
        return options.AutoRegister
            ? await registry.RegisterAsync(subject, definition, options.Normalize).ConfigureAwait(false)
            : await registry.FindAsync(subject, definition, options.Normalize).ConfigureAwait(false);
    }

    private async Task LoadAsync(SourceKey key, CancellationToken cancellation)
    {
        Source source;
        try
        {
            var registered = key.Id is { } known
                ? await registry.GetAsync(known, cancellation: cancellation).ConfigureAwait(false)
                : await registry.GetAsync(key.Guid!.Value, cancellation).ConfigureAwait(false);
            source = registered.Schema.Format == format.Format
                ? await MakeSourceAsync(key, registered).ConfigureAwait(false)
                : Source.Unreadable(key, $"It was written as {registered.Schema.Format}, and is read as {format.Format}.");
        }
        catch (RegistryException e) when (e.ErrorCode is >= 40400 and < 42300
            || (!format.NeedsWritersSchema && _sources.TryGetValue(key, out var before) && before is { IsKnown: false, IsReadable: true }))
        {
            // Cache the result: the registry will hardly give another answer for the next record. Also, data that was already read without its schema
            // is still read that way while the registry is down.
            source = format.NeedsWritersSchema ? Source.Unreadable(key, e.Message, e) : new Source(key, _anyReader.Value, isKnown: false);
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

    private async Task<Source> MakeSourceAsync(SourceKey key, RegisteredSchema writer)
    {
        if (!options.RunRules)
        {
            return new Source(key, ReaderOf(writer));
        }

        if (!_migrates)
        {
            return new Source(key, ReaderOf(writer)) { Rules = ReadingRules.Of([writer]) };
        }

        var versions = SubjectOf(key, writer) is { } subject
            ? await VersionsBetween.FindAsync(registry, subject, writer, options.SchemaId).ConfigureAwait(false)
            : [writer];
        var rules = ReadingRules.Of(versions);
        return new Source(key, ReaderOf(rules?.Migration is null ? writer : versions[^1]))
        {
            Rules = rules,
            Newest = options.SchemaId is null && versions[^1].Subject is not null ? versions[^1] : null,
        };
    }

    /// <returns>Null if subjects are named after the schema and the schema has no name. There are no other versions in that case.</returns>
    private string? SubjectOf(SourceKey key, RegisteredSchema writer)
    {
        try
        {
            return options.Subject(key.Topic!, key.IsKey, writer.Schema.Name);
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    private DataReader<T> ReaderOf(RegisteredSchema schema) => format.NeedsWritersSchema ? format.CreateReader(schema.Schema) : _anyReader.Value;

    /// <summary>Switches the source to a newer schema version, if there is one.</summary>
    private async Task RenewAsync(Source source)
    {
        try
        {
            if ((await registry.GetVersionAsync(source.Newest!.Subject!).ConfigureAwait(false)).Id != source.Newest.Id)
            {
                await LoadAsync(source.Key, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (RegistryException)
        {
            // If the registry is down, continue with the current version. The next record asks again.
        }
    }

    /// <summary>How values of one schema are written to one topic, as keys or as values.</summary>
    private sealed record Target(
        string Topic, bool IsKey, ValueSchema Schema, string Subject, RegisteredSchema Registered, byte[] Frame, DataWriter<T> Write)
    {
        /// <summary>Protobuf only: the position of the message in the registered file.</summary>
        public IReadOnlyList<int> MessageIndexes { get; init; } = [];

        /// <summary>Null if there are no rules to run.</summary>
        public DataRules? Rules { get; init; }

        /// <summary>The latest check for a newer schema version.</summary>
        public Task Renewal { get; set; } = Task.CompletedTask;
    }

    /// <summary>Records with the same source key are read in the same way.</summary>
    /// <param name="Topic">Null if data is not migrated.</param>
    private sealed record SourceKey(int? Id, Guid? Guid, string? Topic, bool IsKey);

    /// <summary>How data with one schema id is read.</summary>
    private sealed class Source(SourceKey key, DataReader<T> read, bool isKnown = true)
    {
        private const int SecondsBeforeNextTry = 10;

        private readonly long _since = Environment.TickCount64;

        public SourceKey Key { get; } = key;

        public bool IsKnown { get; } = isKnown;

        public bool IsReadable { get; private init; } = true;

        public DataReader<T> Read { get; } = read;

        /// <summary>Null if there is neither a migration nor a rule to run.</summary>
        public ReadingRules? Rules { get; init; }

        /// <summary>The reader's schema version, if the reader follows the newest version; otherwise null.</summary>
        public RegisteredSchema? Newest { get; init; }

        /// <summary>The latest check for a newer schema version.</summary>
        public Task Renewal { get; set; } = Task.CompletedTask;

        /// <summary>Whether to ask the registry again: the schema may have been registered in the meantime.</summary>
        public bool IsOutdated => !IsKnown && Environment.TickCount64 - _since > SecondsBeforeNextTry * 1000;

        public static Source Unreadable(SourceKey key, string problem, Exception? inner = null) =>
            new(key, _ => throw new FormatException(problem, inner), isKnown: false) { IsReadable = false };
    }
}
