using Milena.Platform;

namespace Milena.Wire;

/// <summary>A broker's response, and the buffer that its byte fields point into.</summary>
/// <remarks>
/// Disposing returns the buffer to the pool, which saves an allocation; byte fields must not be read afterwards.
/// Otherwise the buffer is garbage-collected.
/// </remarks>
internal readonly struct Answer<T>(T message, byte[]? buffer = null) : IDisposable, IEquatable<Answer<T>>
{
    /// <summary>The decoded response.</summary>
    public T Message { get; } = message;

    /// <summary>Returns the buffer to the pool. Call it at most once.</summary>
    public void Dispose()
    {
        if (buffer is not null)
        {
            BytePool.Return(buffer);
        }
    }

    /// <summary>Compares the messages, and ignores the buffers.</summary>
    public bool Equals(Answer<T> other) => EqualityComparer<T>.Default.Equals(Message, other.Message);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is Answer<T> other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => Message?.GetHashCode() ?? 0;

    /// <summary>Whether the messages are equal.</summary>
    public static bool operator ==(Answer<T> left, Answer<T> right) => left.Equals(right);

    /// <summary>Whether the messages differ.</summary>
    public static bool operator !=(Answer<T> left, Answer<T> right) => !left.Equals(right);
}
