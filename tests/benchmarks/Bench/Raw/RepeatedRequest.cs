using System.Buffers.Binary;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Bench.Raw;

/// <summary>
/// A request for one partition, which is encoded once and which one connection sends again and again.
/// </summary>
/// <remarks>
/// The versions are from before tagged fields, so that each field of a response has a fixed position.
/// </remarks>
public abstract class RepeatedRequest
{
    private readonly ApiKey _key;
    private readonly int _errorAt;

    protected RepeatedRequest(LoadTarget target, ApiKey key, short version, IRequestMessage request)
    {
        using var frame = Frames.Encode(key, version, correlationId: 1, clientId: "raw", request);
        Frame = frame.ToArray();
        Target = target;
        _key = key;

        // The number of topics, the topic's name, the number of partitions, and the partition's index.
        var addressBytes = sizeof(int) + sizeof(short) + target.Topic.Length + sizeof(int) + sizeof(int);
        _errorAt = CountResponseHeaderBytes(key) + addressBytes;
    }

    public LoadTarget Target { get; }

    /// <summary>Whether the connection has no more requests to send.</summary>
    public bool IsDone { get; protected set; }

    /// <summary>The next request, with its length in front.</summary>
    internal byte[] Frame { get; }

    /// <summary>A response begins with the correlation id. In a fetch's, the throttle time follows.</summary>
    internal static int CountResponseHeaderBytes(ApiKey key) => key == ApiKey.Fetch ? 2 * sizeof(int) : sizeof(int);

    /// <returns>The bytes that count as throughput.</returns>
    /// <exception cref="BenchException">The response has an error, or the wrong records.</exception>
    internal int ReadResponse(ReadOnlySpan<byte> response)
    {
        var error = (ErrorCode)BinaryPrimitives.ReadInt16BigEndian(response[_errorAt..]);
        if (error != ErrorCode.None)
        {
            throw CreateFailure($"failed with {error}");
        }

        return ReadPartition(response[(_errorAt + sizeof(short))..]);
    }

    /// <summary>Writes the current time into the request's batch, if it has one.</summary>
    internal virtual void StampSendTime()
    {
    }

    /// <param name="fields">What follows the partition's error code.</param>
    /// <returns>The bytes that count as throughput.</returns>
    protected abstract int ReadPartition(ReadOnlySpan<byte> fields);

    protected BenchException CreateFailure(string reason) =>
        new($"{_key} for {Target.Topic}-{Target.Partition} {reason}.", BenchException.Failed);
}
