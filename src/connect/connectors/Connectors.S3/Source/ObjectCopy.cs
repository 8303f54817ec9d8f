using System.IO.Compression;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

internal sealed record StoredRecord(SchemaAndValue Key, SchemaAndValue Value, IReadOnlyList<Header> Headers);

/// <summary>
/// A local copy of a values object and its companion objects for keys and headers. It reassembles the records that the
/// sink split by <see cref="ObjectPart"/>.
/// </summary>
internal sealed class ObjectCopy(SinkObject original) : IDisposable
{
    /// <summary>Larger objects go into a temporary file.</summary>
    private const long MaxInMemoryBytes = 8 << 20;

    private readonly Dictionary<SinkObjectPart, Stream> _contents = [];

    /// <summary>Null if the object does not store its offsets.</summary>
    public ObjectOffsets? Offsets { get; private set; }

    public static async Task<ObjectCopy> FetchAsync(Bucket bucket, SinkObject stored, CancellationToken cancellation)
    {
        var copy = new ObjectCopy(stored);
        try
        {
            foreach (var part in new[] { stored.Values, stored.Keys, stored.Headers }.OfType<SinkObjectPart>())
            {
                var content = CreateBuffer(part.Listed.Size);
                copy._contents[part] = content;
                if (part == stored.Main)
                {
                    var metadata = await bucket.CopyWithMetadataAsync(part.Listed.Name, content, cancellation);
                    copy.Offsets = ObjectOffsets.FromMetadata(metadata);
                }
                else
                {
                    await bucket.CopyToAsync(part.Listed.Name, content, cancellation);
                }
            }

            return copy;
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }

    /// <exception cref="ConnectException">An object is damaged.</exception>
    public async IAsyncEnumerable<StoredRecord> ReadAsync(ISourceTaskContext context, ConfigValues config)
    {
        if (_contents.Count > 1 && _contents.Keys.Any(part => part.Format == FormatConfig.Bytes))
        {
            await CheckCountsAsync(context, config);
        }

        await using var values = OpenReader(original.Values, context, config);
        await using var keys = OpenReader(original.Keys, context, config);
        await using var headers = OpenReader(original.Headers, context, config);
        while (await MoveNextAsync(values ?? keys!, original.Main))
        {
            SchemaAndValue key = default;
            if (keys is not null)
            {
                // Without values, the loop's condition has advanced the keys.
                key = values is null ? keys.Current : await ReadRequiredAsync(keys, original.Keys!);
            }

            if (original.Keys?.Format == FormatConfig.Parquet)
            {
                key = GetField(key.Value, "key", original.Keys);
            }

            var value = values?.Current ?? default;
            List<Header>? recordHeaders = null;
            if (headers is not null)
            {
                var storedHeaders = await ReadRequiredAsync(headers, original.Headers!);
                recordHeaders = ParseHeaders(storedHeaders.Value, original.Headers!);
            }

            yield return new StoredRecord(key, value, recordHeaders ?? []);
        }
    }

    public void Dispose()
    {
        foreach (var content in _contents.Values)
        {
            content.Dispose();
        }
    }

    private static Stream CreateBuffer(long size)
    {
        if (size > MaxInMemoryBytes)
        {
            return new FileStream(StagingArea.CreateFile(), FileAccess.ReadWrite, StagingArea.BlockBytes);
        }

        return new MemoryStream((int)size);
    }

    private static async ValueTask<bool> MoveNextAsync(IAsyncEnumerator<SchemaAndValue> reader, SinkObjectPart part)
    {
        try
        {
            return await reader.MoveNextAsync();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The libraries report damaged input with errors of every kind.
            throw CreateDamageError(part, e.Message, e);
        }
    }

    private static async ValueTask<SchemaAndValue> ReadRequiredAsync(
        IAsyncEnumerator<SchemaAndValue> reader, SinkObjectPart part)
    {
        if (!await MoveNextAsync(reader, part))
        {
            throw CreateDamageError(part, "It has fewer records than the object that it belongs to.");
        }

        return reader.Current;
    }

    private static ConnectException CreateDamageError(SinkObjectPart part, string reason, Exception? cause = null) =>
        new($"The object {part.Listed.Name} cannot be read: {reason} Replace or delete it to go on.", cause);

    private static SchemaAndValue GetField(object? value, string name, SinkObjectPart part) => value switch
    {
        Struct fields when fields.Schema.FieldOf(name) is { } field => new SchemaAndValue(field.Schema, fields[name]),
        IReadOnlyDictionary<object, object?> fields when fields.TryGetValue(name, out var found) =>
            new SchemaAndValue(null, found),
        _ => throw CreateDamageError(part, $"A record has no field '{name}'."),
    };

    private static List<Header> ParseHeaders(object? value, SinkObjectPart part)
    {
        var unwrapped = value is IReadOnlyList<object?> ? value : GetField(value, "headers", part).Value;
        if (unwrapped is not IReadOnlyList<object?> list)
        {
            throw CreateDamageError(part, "A record has no list of headers.");
        }

        var headers = new List<Header>(list.Count);
        foreach (var item in list)
        {
            var name = GetField(item, "key", part).Value as string
                ?? throw CreateDamageError(part, "A header has no name.");
            headers.Add(new Header(name, Schema.String.Optional(), GetField(item, "value", part).Value));
        }

        return headers;
    }

    /// <summary>
    /// Checks, before any record is returned, that all parts have the same record count. A separator inside a key or
    /// value would misalign all later records.
    /// </summary>
    private async Task CheckCountsAsync(ISourceTaskContext context, ConfigValues config)
    {
        var counts = new Dictionary<SinkObjectPart, long>();
        foreach (var part in _contents.Keys)
        {
            await using var reader = OpenReader(part, context, config)!;
            counts[part] = 0;
            while (await MoveNextAsync(reader, part))
            {
                counts[part]++;
            }
        }

        if (counts.Keys.FirstOrDefault(part => counts[part] != counts[original.Main]) is { } other)
        {
            throw CreateDamageError(
                original.Main,
                $"It has {counts[original.Main]} records, and {other.Listed.Name} has {counts[other]}. "
                + $"A key or a value may hold the {FormatConfig.BytesSeparator}.");
        }
    }

    private IAsyncEnumerator<SchemaAndValue>? OpenReader(
        SinkObjectPart? part, ISourceTaskContext context, ConfigValues config) =>
        part is null ? null : ReadValuesAsync(part, context, config).GetAsyncEnumerator();

    private async IAsyncEnumerable<SchemaAndValue> ReadValuesAsync(
        SinkObjectPart part, ISourceTaskContext context, ConfigValues config)
    {
        _contents[part].Position = 0;
        await using var unpacked = part.IsGzip
            ? new GZipStream(_contents[part], CompressionMode.Decompress, leaveOpen: true)
            : null;
        var content = unpacked ?? _contents[part];
        var values = part.Format switch
        {
            FormatConfig.Parquet => ParquetValues.ReadAsync(content),
            FormatConfig.Avro => StreamValues.ReadAvro(content, context).ToAsyncEnumerable(),
            FormatConfig.Json => StreamValues.ReadJson(content).ToAsyncEnumerable(),
            _ => StreamValues.ReadBytes(content, Encoding.UTF8.GetBytes(BytesFormat.GetSeparator(config)))
                .ToAsyncEnumerable(),
        };
        await foreach (var value in values)
        {
            yield return value;
        }
    }
}
