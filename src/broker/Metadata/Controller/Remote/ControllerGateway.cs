using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Remote;

/// <summary>Passes other nodes' requests to the controller while it runs on this node.</summary>
/// <remarks>
/// The sender may run another version, so a request that cannot be decoded gets an error response instead of an
/// exception.
/// </remarks>
public sealed class ControllerGateway : ReceiveActor
{
    /// <summary>The actor's name under <c>/user</c>. It is the same on every node.</summary>
    public const string Name = "controller-gateway";

    private readonly ControllerClient _controller;
    private readonly MetadataStore _metadata;
    private readonly ILoggingAdapter _logger = Context.GetLogger();

    public ControllerGateway(ControllerClient controller, MetadataStore metadata)
    {
        _controller = controller;
        _metadata = metadata;
        Receive<ControllerRequest>(OnRequest);
    }

    public static Props Props(ControllerClient controller, MetadataStore metadata) =>
        Akka.Actor.Props.Create(() => new ControllerGateway(controller, metadata));

    private void OnRequest(ControllerRequest query)
    {
        if (ApiCatalog.Find(query.ApiKey) is not { } api
            || query.ApiVersion < api.MinVersion
            || query.ApiVersion > api.MaxVersion
            || !ApiCatalog.TryReadRequest(query.ApiKey, query.ApiVersion, query.Body, out var request))
        {
            _logger.Warning(
                "{0} sent a request of key {1} in version {2} that cannot be read here",
                Sender,
                query.ApiKey,
                query.ApiVersion);
            Sender.Tell(CreateRejection(
                query, ControllerOutcome.Failed,
                $"The controller cannot read a request of key {query.ApiKey} in version {query.ApiVersion}."));
            return;
        }

        if (_controller.TrySendToLocalController(request) is not { } decision)
        {
            Sender.Tell(
                CreateRejection(
                    query, ControllerOutcome.NotController, "This node does not lead the metadata quorum."));
            return;
        }

        RespondAsync(query, decision).PipeTo(Sender);
    }

    private async Task<ControllerResponse> RespondAsync(ControllerRequest request, Task<IResponseMessage> decision)
    {
        try
        {
            var response = await decision;
            return new ControllerResponse(
                request.Id,
                ControllerOutcome.Decided,
                _metadata.Current.Offset,
                MessageBuffer.Encode(response, request.ApiVersion),
                "");
        }
        catch (Exception e) when (e is NotControllerException or Storage.LogIOException)
        {
            return CreateRejection(request, ControllerOutcome.NotController, e.Message);
        }
        catch (Exception e)
        {
            // The controller has logged the error. The sender is waiting and needs a response.
            return CreateRejection(request, ControllerOutcome.Failed, e.Message);
        }
    }

    private static ControllerResponse CreateRejection(
        ControllerRequest request, ControllerOutcome outcome, string reason) =>
        new(request.Id, outcome, Offset: -1, Body: default, reason);
}
