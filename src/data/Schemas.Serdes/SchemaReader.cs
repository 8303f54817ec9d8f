using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Milena.Client;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>Looks up the schema that a record names by its id, and reads the record's data with it.</summary>
/// <remarks>
/// A <see cref="Source"/> caches what is needed to read one schema id. The frame is the bytes that identify the schema.
/// </remarks>
internal sealed class SchemaReader<T>(
    ISchemaRegistry registry, DataFormat<T> format, SchemaSerdeOptions options, RecordRules recordRules)
{
    private const byte IdMagicByte = 0;

    /// <summary>The magic byte and a big-endian 32-bit schema id.</summary>
    private const int IdFrameBytes = 5;

    private readonly ConcurrentDictionary<SourceKey, Source> _sources = new();
    private readonly Lazy<DataReader<T>> _schemalessReader = new(() => format.CreateReader(writer: null));

    /// <summary>Whether reading a record needs its schema. Otherwise one reader serves all records.</summary>
    private readonly bool _needsSchema =
        format.NeedsWritersSchema || options.RunRules || options.ValidateJson || options.CheckRecordName;

    private readonly bool _validatesJson = options.ValidateJson && format.Format == SchemaFormat.Json;

    /// <summary>Whether data of other schema versions is migrated to the version that the options name.</summary>
    private readonly bool _migrates =
        options.RunRules
            && (options.UseLatestVersion || options.UseLatestWithMetadata is not null || options.SchemaId is not null);

    /// <summary>Most records have the same topic and schema as the previous record.</summary>
    private volatile Source? _lastSource;

    public ValueTask PrepareToReadAsync(ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation)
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
            return recordRules.PrepareToReadAsync(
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

    /// <returns>Null if the bytes have no schema that this serde can read.</returns>
    public async Task<UntypedValue?> ReadUntypedValueAsync(
        byte[] bytes, RecordPart part, CancellationToken cancellation)
    {
        if (!TryReadFrame(bytes, part, out var frame, out var start))
        {
            return null;
        }

        var key = CreateSourceKey(frame, part);
        await PrepareFirstReadAsync(key, bytes, part, cancellation).ConfigureAwait(false);
        if (_sources[key] is not { IsReadable: true, WriterSchema: { } schema } source)
        {
            return null;
        }

        if (source.Rules is not { } rules)
        {
            return UntypedValue.Read(schema, frame.MessageIndexes, bytes.AsSpan(start));
        }

        var data = recordRules.RunOnRead(rules, bytes, start, frame.MessageIndexes, part);
        return rules.Migration is { } migration
            ? UntypedValue.Read(source.MigratedSchema!, migration.IndexesAfter(frame.MessageIndexes), data.Span)
            : UntypedValue.Read(schema, frame.MessageIndexes, data.Span);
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

        var data = recordRules.RunOnRead(source.Rules, bytes.ToArray(), start, messageIndexes, part);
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
        [NotNullWhen(true)] out SchemaFrame? frame,
        out int length)
    {
        if (FindSchemaHeader(part) is { } header && SchemaFrame.TryRead(header, format.Format, out frame, out _))
        {
            length = 0;
            return frame is not null;
        }

        return SchemaFrame.TryRead(bytes, format.Format, out frame, out length) && frame is not null;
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
            var latest = await registry.GetLatestVersionAsync(options, subject).ConfigureAwait(false);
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
            schema.Schema.ValidateJson(data);
            return _schemalessReader.Value(data);
        }
    }

    /// <summary>Switches the source to a newer schema version, if there is one.</summary>
    private async Task RenewSourceAsync(Source source)
    {
        try
        {
            var latest = await registry.GetLatestVersionAsync(options, source.Newest!.Subject!).ConfigureAwait(false);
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
