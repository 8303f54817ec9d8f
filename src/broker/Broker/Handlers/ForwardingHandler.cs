using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Handlers;

/// <summary>Checks a cluster permission, and then forwards the request to the controller.</summary>
public abstract class ForwardingHandler<TRequest>(
    BrokerContext broker, ApiKey key, VersionRange versions, IReadOnlyList<Permission> permissions)
    : GuardedApiHandler<TRequest>(key, versions, permissions)
    where TRequest : class, IRequestMessage<IResponseMessage>
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, TRequest request)
    {
        var (response, error) = await ControllerCalls.RequestAsync<IResponseMessage>(
            broker, request, TimeoutMsOf(request));
        return response ?? Failed(request, error, message: null);
    }

    protected override IResponseMessage Reject(TRequest request, short version, ErrorCode error) =>
        Failed(request, error, RequestAuthorization.Explain(error));

    /// <summary>How long to wait for the controller. Zero means the broker's <c>request.timeout.ms</c>.</summary>
    protected virtual int TimeoutMsOf(TRequest request) => 0;

    /// <summary>Creates a response that fails the whole request.</summary>
    protected abstract IResponseMessage Failed(TRequest request, ErrorCode error, string? message);
}
