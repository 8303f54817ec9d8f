using Milena.Broker.Metering;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Broker;

/// <summary>
/// Finds the handler of a request, and refuses requests that the client may not send at all. APIs without a handler are
/// neither served nor advertised.
/// </summary>
public sealed class RequestDispatcher : IRequestDispatcher
{
    private readonly IApiHandler?[] _handlers = new IApiHandler?[ApiCatalog.KeyCount];

    /// <summary>By API key, whether a request waits while the audit's spool is full.</summary>
    private readonly bool[] _waitsForAudit = new bool[ApiCatalog.KeyCount];

    private readonly IAuthorizer _authorizer;
    private readonly RequestQuotas? _quotas;
    private readonly AuditTrail? _audit;
    private readonly Func<Principal, Operation, Resource, bool>? _serviceRejected;

    /// <param name="quotas">Null if quotas are not enforced.</param>
    /// <param name="audit">Null if auditing is disabled.</param>
    /// <param name="errors">Logs permissions that services lack; null if the node runs no services.</param>
    public RequestDispatcher(
        IEnumerable<IApiHandler> handlers,
        IAuthorizer authorizer,
        RequestQuotas? quotas = null,
        AuditTrail? audit = null,
        ServiceErrors? errors = null)
    {
        _authorizer = authorizer;
        _quotas = quotas;
        _audit = audit;
        _serviceRejected = errors is null ? null : errors.TryReport;
        foreach (var handler in handlers)
        {
            _handlers[(short)handler.Key] = handler;
            _waitsForAudit[(short)handler.Key] = audit is not null && IsManagement(handler);
        }
    }

    /// <summary>The counts and durations of requests, by API.</summary>
    public RequestTimes Times { get; } = new(TimeProvider.System);

    public IEnumerable<IApiHandler> Handlers => _handlers.OfType<IApiHandler>();

    public IEnumerable<ApiInfo> Served => Handlers.Where(handler => handler.IsAdvertised).Select(DescribeApi);

    public bool Serves(short apiKey, short apiVersion)
    {
        if (FindHandler(apiKey) is not { } handler)
        {
            return false;
        }

        var versions = handler.Versions;
        return apiVersion >= versions.Min && apiVersion <= versions.Max;
    }

    /// <summary>
    /// Whether two pipelined requests of a connection may run concurrently.
    /// </summary>
    /// <remarks>
    /// Normally a request must see the effects of all earlier ones. Two requests of the same API may overlap in these
    /// cases: appends and commits, which are queued at their actor in order before the handler first awaits; reads,
    /// which change nothing; and conditional appends, which promise no order.
    /// </remarks>
    public bool MayOverlap(short earlierApiKey, short laterApiKey) =>
        earlierApiKey == laterApiKey
        && (ApiKey)laterApiKey is ApiKey.Produce or ApiKey.Fetch or ApiKey.OffsetCommit or ApiKey.AppendToKeys
            or ApiKey.ReadKey
            or ApiKey.RestoreRecords;

    public ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request) =>
        _waitsForAudit[context.ApiKey] && _audit!.IsFull
            ? WaitForAuditAndHandleAsync(context, request)
            : HandleAsync(context, request);

    public IResponseMessage UnsupportedApiVersions()
    {
        var api = ApiCatalog.Find((short)ApiKey.ApiVersions)!;
        return new ApiVersionsResponse
        {
            ErrorCode = ErrorCode.UnsupportedVersion,
            ApiKeys = [new() { ApiKey = api.Key, MinVersion = api.MinVersion, MaxVersion = api.MaxVersion }],
        };
    }

    /// <summary>Requests that may overlap are left out, because a wait would change their order.</summary>
    private bool IsManagement(IApiHandler handler) =>
        handler.Permissions is [var first, ..]
        && AuditTrail.IsManagement(first.Operation)
        && !MayOverlap((short)handler.Key, (short)handler.Key);

    private async ValueTask<IResponseMessage?> WaitForAuditAndHandleAsync(
        RequestContext context, IRequestMessage request)
    {
        if (!await _audit!.WaitForRoomAsync(context.Connection.Principal, context.Connection.Host, _authorizer))
        {
            // Not every response has an error code that means "try again".
            throw new CloseConnectionException($"{(ApiKey)context.ApiKey} is refused: {AuditTrail.FullReason}");
        }

        return await HandleAsync(context, request);
    }

    private ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IRequestMessage request)
    {
        var handler = FindHandler(context.ApiKey)!;
        context.Authorizer = _authorizer;
        context.Audit = _audit;
        context.ServiceRefused = _serviceRejected;
        context.Message = _audit is null ? null : request;
        if (handler is IGuardedApiHandler guarded)
        {
            var error = context.Check(handler.Permissions[0].Operation, guarded.ResourceOf(request));
            if (error != ErrorCode.None)
            {
                return ValueTask.FromResult<IResponseMessage?>(guarded.Reject(request, context.ApiVersion, error));
            }
        }

        Times.Begin(context, request);
        if (_quotas is { AreSet: true })
        {
            return RequestTimes.Measure(context, _quotas.HandleAsync(handler, context, request));
        }

        return RequestTimes.Measure(context, handler.HandleAsync(context, request));
    }

    private static ApiInfo DescribeApi(IApiHandler handler)
    {
        var api = ApiCatalog.Find((short)handler.Key)!;
        return api with { MinVersion = handler.Versions.Min, MaxVersion = handler.Versions.Max };
    }

    private IApiHandler? FindHandler(short apiKey) =>
        apiKey >= 0 && apiKey < _handlers.Length ? _handlers[apiKey] : null;
}
