using System.Buffers;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>How values are written into objects.</summary>
internal abstract class RecordFormat
{
    /// <summary>With its dot.</summary>
    public abstract string Extension { get; }

    /// <summary>Whether only values with fields can be written. Keys and headers are put into one then.</summary>
    public virtual bool NeedsFields => false;

    /// <summary>For one object.</summary>
    public abstract ObjectContent Begin();
}

/// <summary>The content of one object. Values wait in a form of their own until the object is complete, since compression and columns need memory that many open objects would not have.</summary>
internal abstract class ObjectContent
{
    /// <summary>Whether a value of this schema can stand in the same object as those before it.</summary>
    public virtual bool Takes(Schema? schema) => true;

    /// <summary>Writes a value as it is to wait.</summary>
    /// <exception cref="DataException">The format has no place for it. What is in <paramref name="to"/> then means nothing.</exception>
    public abstract void Add(Schema? schema, object? value, IBufferWriter<byte> to);

    /// <summary>Makes the object of what waits.</summary>
    /// <param name="count">Of the values.</param>
    public abstract Task WriteAsync(StagedBytes waiting, int count, ObjectUpload to, CancellationToken cancellation);
}
