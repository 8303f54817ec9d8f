namespace Milena.Tier;

/// <summary>The store of sealed segments: objects with path-like names, written whole and never modified.</summary>
/// <remarks>
/// Thread-safe. Every method may fail with any exception: the caller keeps its data and retries later.
/// </remarks>
public interface ITierStore : IDisposable
{
    /// <summary>
    /// Writes an object, replacing any object with the same name. Completes when the object is durable.
    /// </summary>
    /// <param name="content">A stream that supports <see cref="Stream.Length"/>. It is read once.</param>
    Task PutAsync(string name, Stream content, CancellationToken cancellation);

    /// <summary>Reads a part of an object.</summary>
    /// <returns>Bytes read; fewer than asked for only at the object's end.</returns>
    /// <exception cref="FileNotFoundException">There is no such object.</exception>
    Task<int> ReadAsync(string name, long position, Memory<byte> destination, CancellationToken cancellation);

    /// <summary>The objects whose names begin with a prefix, which is empty or ends with a slash.</summary>
    Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation);

    /// <inheritdoc cref="ListAsync(string, CancellationToken)"/>
    /// <param name="responded">Called after each page, where the store gives a long list in pages.</param>
    Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, Action responded, CancellationToken cancellation) =>
        ListAsync(prefix, cancellation);

    /// <summary>Deletes an object. A missing object is not an error.</summary>
    Task DeleteAsync(string name, CancellationToken cancellation);
}

/// <summary>An object as a store lists it.</summary>
/// <param name="Written">By the store's clock.</param>
public readonly record struct StoredObject(string Name, long Size, DateTimeOffset Written);
