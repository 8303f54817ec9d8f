using System.Buffers;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>How values are written into objects.</summary>
internal abstract class RecordFormat
{
    /// <summary>The file extension, with its dot.</summary>
    public abstract string Extension { get; }

    /// <summary>Whether only values with fields can be written. Keys and headers are then wrapped in a field.</summary>
    public virtual bool NeedsFields => false;

    /// <summary>Starts the content of one object.</summary>
    public abstract ObjectContent Begin();
}

/// <summary>
/// The content of one object. Values are staged in an intermediate form until the object is complete, because
/// compression and columns would need too much memory for many open objects.
/// </summary>
internal abstract class ObjectContent
{
    /// <summary>Whether a value of this schema can go into the same object as the earlier values.</summary>
    public virtual bool Takes(Schema? schema) => true;

    /// <summary>Writes a value in its staged form.</summary>
    /// <exception cref="DataException">
    /// The format cannot hold the value. The content of <paramref name="to"/> is then invalid.
    /// </exception>
    public abstract void Add(Schema? schema, object? value, IBufferWriter<byte> to);

    /// <summary>Builds the object from the staged values.</summary>
    /// <param name="count">The number of values.</param>
    public abstract Task WriteAsync(StagedBytes waiting, int count, ObjectUpload to, CancellationToken cancellation);
}
