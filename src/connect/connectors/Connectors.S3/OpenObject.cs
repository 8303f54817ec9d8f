using System.Buffers;
using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>
/// An object that is still collecting records, together with its companion objects for keys and headers.
/// </summary>
/// <param name="name">The name without suffix and extension.</param>
internal sealed class OpenObject(
    string name, string topic, Schema? schema, IReadOnlyList<ObjectPart> parts, StagingArea area) : IDisposable
{
    private readonly List<Part> _parts =
        [.. parts.Select(part => new Part(part, part.Format.Begin(), new StagedBytes(area)))];

    private readonly ObjectOffsets _offsets = new();
    private long _offsetInName;

    /// <summary>The name without suffix and extension.</summary>
    public string Name => name;

    /// <summary>The topic of its records, after the transforms.</summary>
    public string Topic => topic;

    /// <summary>The uploaded object that contains the values. Null until it has been uploaded.</summary>
    public DataFile? File { get; private set; }

    /// <summary>The schema of the values.</summary>
    public Schema? Schema => schema;

    public int Count { get; private set; }

    public long FirstOffset { get; private set; }

    public long LastOffset { get; private set; }

    public long Bytes => _parts.Sum(part => part.Staged.Length);

    public bool HasRoundedIntegers => _parts.Exists(part => part.Content is TableContent { HasRoundedIntegers: true });

    public bool CanAccept(SinkRecord record) =>
        _parts.TrueForAll(part => part.Content.Takes(part.Definition.View(record).Schema));

    /// <param name="offsetForName">The offset after which an object that began with this record would be named.</param>
    /// <exception cref="DataException">The format cannot hold the record. The object is unchanged.</exception>
    public void Add(SinkRecord record, long offsetForName, ArrayBufferWriter<byte> scratch)
    {
        scratch.ResetWrittenCount();
        Span<int> ends = stackalloc int[_parts.Count];
        for (var i = 0; i < _parts.Count; i++)
        {
            var view = _parts[i].Definition.View(record);
            _parts[i].Content.Add(view.Schema, view.Value, scratch);
            ends[i] = scratch.WrittenCount;
        }

        for (var i = 0; i < _parts.Count; i++)
        {
            var start = i == 0 ? 0 : ends[i - 1];
            _parts[i].Staged.Write(scratch.WrittenSpan[start..ends[i]]);
        }

        if (Count == 0)
        {
            FirstOffset = record.Origin.Offset;
            _offsetInName = offsetForName;
        }

        _offsets.Add(offsetForName - _offsetInName);
        Count++;
        LastOffset = record.Origin.Offset;
    }

    /// <inheritdoc cref="TableContent.SealSchema"/>
    /// <returns>Null for an object without values, and for a format without a schema.</returns>
    public Schema? SealSchema() =>
        (_parts.Find(part => part.Definition.IsValue)?.Content as TableContent)?.SealSchema();

    /// <summary>Whether the store has an object of this name, with its companions.</summary>
    public async Task<bool> ExistsAsync(ObjectStore store, CancellationToken cancellation)
    {
        var stored = await store.Bucket.ListAsync(name, () => { }, cancellation);
        return _parts.TrueForAll(part => stored.Any(listed => listed.Name == name + part.Definition.Ending));
    }

    /// <summary>Uploads the object and its companions. Those that are already stored are skipped.</summary>
    /// <remarks>
    /// The main object (the values, or the keys for tombstones) is uploaded last, so that a reader who finds it also
    /// finds its companions.
    /// </remarks>
    /// <param name="mayBeLeft">Whether an earlier attempt may have left an incomplete multipart upload.</param>
    public async Task StoreAsync(ObjectStore store, ObjectTags? tags, bool mayBeLeft, CancellationToken cancellation)
    {
        var metadata = _offsets.ToMetadata();
        foreach (var part in _parts.Where(part => !part.IsStored).Reverse())
        {
            var key = name + part.Definition.Ending;
            if (mayBeLeft)
            {
                await store.AbortIncompleteUploadsAsync(key, cancellation);
            }

            await using (var upload = store.Upload(key, part.Staged.Length, metadata))
            {
                try
                {
                    await part.Content.WriteAsync(part.Staged, Count, upload, cancellation);
                }
                catch (DataException e)
                {
                    // Fail the task: values are checked before they are staged, so no single record can be rejected
                    // now.
                    throw new ConnectException($"The object {key} cannot be written: {e.Message}", e);
                }

                await upload.CompleteAsync(cancellation);
                if (part.Definition.IsValue)
                {
                    File = new DataFile(key, Count, upload.Length);
                }
            }

            if (tags is not null)
            {
                await tags.AddAsync(store, key, this, cancellation);
            }

            part.IsStored = true;
        }
    }

    public void Dispose() => _parts.ForEach(part => part.Staged.Dispose());

    private sealed class Part(ObjectPart definition, ObjectContent content, StagedBytes staged)
    {
        public ObjectPart Definition => definition;

        public ObjectContent Content => content;

        public StagedBytes Staged => staged;

        public bool IsStored { get; set; }
    }
}
