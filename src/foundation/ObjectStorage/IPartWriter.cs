namespace Milena.ObjectStorage;

/// <summary>Uploads one object in parts, using the store's multipart protocol.</summary>
internal interface IPartWriter
{
    /// <summary>Sends a full part. More bytes follow.</summary>
    Task AddAsync(ArraySegment<byte> part, CancellationToken cancellation);

    /// <summary>Sends the last part, which is not empty, and makes the object visible.</summary>
    Task CompleteAsync(ArraySegment<byte> last, CancellationToken cancellation);

    /// <summary>Removes the parts that were sent, if the store has a way to.</summary>
    Task AbortAsync(CancellationToken cancellation);
}
