using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A request or response in Kafka's encoding, so that processes share no objects.</summary>
internal sealed record Frame(short ApiKey, short Version, byte[] Body)
{
    public static Frame Encode(short apiKey, short version, IMessage message)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        message.Write(ref writer, version);
        return new Frame(apiKey, version, buffer.ToArray());
    }

    public IRequestMessage DecodeRequest()
    {
        if (!ApiCatalog.TryReadRequest(ApiKey, Version, Body, out var request))
        {
            throw new ViolationException($"A request of API {ApiKey} in version {Version} cannot be decoded.");
        }

        return request;
    }

    public IResponseMessage DecodeResponse()
    {
        if (!ApiCatalog.TryReadResponse(ApiKey, Version, Body, out var response))
        {
            throw new ViolationException($"A response of API {ApiKey} in version {Version} cannot be decoded.");
        }

        return response;
    }
}
