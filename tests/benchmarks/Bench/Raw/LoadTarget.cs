using Milena.Protocol;
using Milena.Support;

namespace Milena.Bench.Raw;

/// <summary>A partition, and the port on this machine that serves it.</summary>
public sealed record LoadTarget(int Port, string Topic, int Partition)
{
    public const string Host = "127.0.0.1";

    /// <summary>If set, a <see cref="RawLoad"/> connects to this port of the same broker, with TLS.</summary>
    public int? TlsPort { get; init; }

    /// <summary>
    /// Reads the partition's error and high watermark with a fetch, which <see cref="FloorServer"/> also supports.
    /// </summary>
    public FetchResponse.PartitionData ReadState()
    {
        var request = RepeatedFetch.BuildRequest(this, maxBytes: 1, maxWaitMs: 0);
        return SendRequest<FetchResponse>(Port, ApiKey.Fetch, RepeatedFetch.Version, request)
            .Responses[0].Partitions[0];
    }

    /// <summary>Sends one request on a connection of its own.</summary>
    internal static TResponse SendRequest<TResponse>(int port, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage
    {
        using var client = new WireClient(Host, port);
        return client.Ask(key, version, request) as TResponse
            ?? throw new IOException($"The broker closed the connection instead of responding to {key}.");
    }
}
