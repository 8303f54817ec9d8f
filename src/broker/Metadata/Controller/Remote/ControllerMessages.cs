using Milena.Protocol;

namespace Milena.Metadata.Controller.Remote;

/// <summary>A request in Kafka's format from one node to the controller on another.</summary>
/// <param name="Id">Chosen by the sender and repeated in the response.</param>
public sealed record ControllerRequest(long Id, short ApiKey, short ApiVersion, ReadOnlyMemory<byte> Body)
{
    public static ControllerRequest Of(long id, IRequestMessage request)
    {
        var api = ApiCatalog.Find(ApiCatalog.KeyOf(request))!;
        return new ControllerRequest(id, api.Key, api.MaxVersion, MessageBuffer.Encode(request, api.MaxVersion));
    }
}

/// <summary>How a request ended.</summary>
public enum ControllerOutcome : byte
{
    /// <summary>Decided, committed, and applied where the controller runs.</summary>
    Decided = 0,

    /// <summary>
    /// The node does not lead the quorum, or has lost leadership. The request may be sent to another node.
    /// </summary>
    NotController = 1,

    /// <summary>The receiving node cannot decode the request, or failed while processing it.</summary>
    Failed = 2,
}

/// <param name="Offset">The metadata offset up to which the sender must apply the log to see the decision.</param>
/// <param name="Body">The response in the request's version; empty unless decided.</param>
/// <param name="Reason">Why there is no response, in one sentence; empty when decided.</param>
public sealed record ControllerResponse(
    long Id, ControllerOutcome Outcome, long Offset, ReadOnlyMemory<byte> Body, string Reason);
