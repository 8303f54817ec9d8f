using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Sends requests at a capped API version, for APIs whose newer versions differ in meaning or are broker-only.
/// </summary>
internal static class OlderVersions
{
    /// <summary>
    /// Sends a request at the highest common version up to <paramref name="newest"/>. The response must have no byte
    /// fields, because its buffer is released before this method returns.
    /// </summary>
    /// <exception cref="NotSupportedException">
    /// An older version is needed, and the connection is not one over TCP.
    /// </exception>
    public static async Task<T> RequestAsync<T>(
        IBrokerConnection connection,
        ApiKey key,
        short newest,
        IRequestMessage request,
        TimeSpan timeout,
        CancellationToken cancellation)
        where T : IResponseMessage
    {
        if (connection.VersionOf(key) <= newest)
        {
            using var response = await connection.AskAsync<T>(key, request, timeout, cancellation);
            return response.Message;
        }

        if (connection is not WireConnection wire)
        {
            throw new NotSupportedException(
                $"Version {newest} of {key} needs a connection to the source's Kafka port.");
        }

        using var olderResponse = await wire.AskAsync<T>(key, newest, request, timeout, cancellation);
        return olderResponse.Message;
    }
}
