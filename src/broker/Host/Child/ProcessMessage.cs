using System.Buffers.Binary;
using System.Text.Json;

namespace Milena.Host.Child;

/// <summary>
/// The messages between a broker's process and its child. Both run the same build, so none is versioned.
/// </summary>
internal enum MessageKind : byte
{
    /// <summary>To the child, first: <see cref="ChildLaunch"/>.</summary>
    Launch,

    /// <summary>To the child, second and then at each change: see <see cref="MetadataMessages"/>.</summary>
    Metadata,

    /// <summary>To the child: <see cref="Child.BrokerStatus"/>.</summary>
    BrokerStatus,

    /// <summary>To the child, which responds with <see cref="Metrics"/>.</summary>
    ReadMetrics,

    /// <summary>To the child, which stops its services in order, and exits.</summary>
    Stop,

    /// <summary>From a child whose services are still starting.</summary>
    Heartbeat,

    /// <summary>From the child, in place of the heartbeat: <see cref="Child.ChildStatus"/>.</summary>
    ChildStatus,

    /// <summary>From the child: the message of its <see cref="Configuration.StartupException"/>.</summary>
    StartFailed,

    /// <summary>From the child: its page of metrics, in Prometheus' text format.</summary>
    Metrics,
}

/// <summary>
/// One message on a pipe: its kind in one byte, the payload's length as a big-endian i32, and the payload.
/// </summary>
internal sealed record ProcessMessage(MessageKind Kind, ReadOnlyMemory<byte> Payload = default)
{
    private const int HeaderBytes = 1 + sizeof(int);

    public static ProcessMessage FromJson<T>(MessageKind kind, T value) =>
        new(kind, JsonSerializer.SerializeToUtf8Bytes(value));

    /// <summary>Blocks until a message has arrived.</summary>
    /// <returns>Null if the other process has closed the pipe, also within a message.</returns>
    /// <exception cref="InvalidDataException">The payload is longer than <paramref name="maxBytes"/>.</exception>
    public static ProcessMessage? Read(Stream pipe, int maxBytes)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (!TryFill(pipe, header))
        {
            return null;
        }

        var length = BinaryPrimitives.ReadInt32BigEndian(header[1..]);
        if (length < 0 || length > maxBytes)
        {
            throw new InvalidDataException($"A message has {length} bytes, and at most {maxBytes} are allowed.");
        }

        var payload = new byte[length];
        return TryFill(pipe, payload) ? new ProcessMessage((MessageKind)header[0], payload) : null;
    }

    public T ReadJson<T>() =>
        JsonSerializer.Deserialize<T>(Payload.Span) ?? throw new InvalidDataException($"The message {Kind} is empty.");

    /// <exception cref="IOException">The other process has closed the pipe.</exception>
    public void WriteTo(Stream pipe)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = (byte)Kind;
        BinaryPrimitives.WriteInt32BigEndian(header[1..], Payload.Length);
        pipe.Write(header);
        pipe.Write(Payload.Span);
    }

    private static bool TryFill(Stream pipe, Span<byte> bytes) =>
        bytes.IsEmpty || pipe.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length;
}
