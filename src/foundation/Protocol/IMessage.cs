using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;

namespace Milena.Protocol;

/// <summary>A message or stored record whose codec is generated from a spec.</summary>
public interface IMessage
{
    /// <exception cref="InvalidOperationException">
    /// The caller has set a field that does not exist in this version.
    /// </exception>
    void Write(ref ProtocolWriter writer, short version);
}

/// <summary>A message that generic code can read.</summary>
public interface IMessage<TSelf> : IMessage
    where TSelf : class, IMessage<TSelf>
{
    static abstract bool TryRead(ReadOnlyMemory<byte> body, short version, [NotNullWhen(true)] out TSelf? message);
}

/// <summary>The key of a record in a coordinator's topic.</summary>
public interface IRecordKey : IMessage
{
    /// <summary>The record type number from the spec. It is written as an int16 before the key.</summary>
    short KeyType { get; }
}

public interface IGroupRecordKey : IRecordKey
{
    string GroupId { get; }
}

public interface IRequestMessage : IMessage;

/// <summary>A request that declares its response type, so that generic methods can infer it.</summary>
public interface IRequestMessage<out TResponse> : IRequestMessage
    where TResponse : IResponseMessage;

public interface IResponseMessage : IMessage;

/// <summary>A response that can tell a client to pause because of a quota.</summary>
public interface IThrottledResponse : IResponseMessage
{
    /// <summary>
    /// How long the client is to wait before its next request. Versions without the field leave it out.
    /// </summary>
    int ThrottleTimeMs { get; set; }
}

/// <summary>
/// Record data that a message references instead of copying, such as a range of a segment file to be sent to a socket.
/// </summary>
public interface IRecordsSource : IDisposable
{
    int Length { get; }

    /// <summary>Whether <see cref="Read"/> only copies from memory, and never waits for a disk.</summary>
    bool IsInMemory => false;

    /// <summary>Whether all bytes were found in the page cache when the source was created.</summary>
    bool WasCached => false;

    /// <summary>
    /// Reads from <paramref name="position"/>. Returns fewer bytes than requested only if the file was truncated.
    /// </summary>
    int Read(int position, Span<byte> destination);

    /// <summary>
    /// Gets the file that holds the bytes, so that the operating system can send them without a copy (sendfile).
    /// </summary>
    /// <param name="file">
    /// The handle. It stays valid until <see cref="ReleaseFile"/> is called or this source is disposed.
    /// </param>
    /// <param name="start">Where the source's first byte is in the file.</param>
    bool TryGetFile([NotNullWhen(true)] out SafeFileHandle? file, out long start)
    {
        file = null;
        start = 0;
        return false;
    }

    /// <summary>
    /// Lets the file of <see cref="TryGetFile"/> be closed, so that a response holds no descriptor while it waits for
    /// its client.
    /// </summary>
    void ReleaseFile()
    {
    }
}

/// <summary>The value of a records field: null, bytes in memory, or bytes still in a file.</summary>
public readonly struct Records : IDisposable
{
    private readonly ReadOnlyMemory<byte> _memory;
    private readonly bool _isSet;

    public Records(ReadOnlyMemory<byte> memory)
    {
        _memory = memory;
        _isSet = true;
    }

    public Records(IRecordsSource source)
    {
        Source = source;
        _isSet = true;
    }

    public static Records Empty => new(ReadOnlyMemory<byte>.Empty);

    public bool IsNull => !_isSet;

    public bool IsEmpty => Length == 0;

    public int Length => Source?.Length ?? _memory.Length;

    public IRecordsSource? Source { get; }

    /// <summary>Empty where the bytes are in a file.</summary>
    public ReadOnlyMemory<byte> Memory => _memory;

    public void Dispose() => Source?.Dispose();
}
