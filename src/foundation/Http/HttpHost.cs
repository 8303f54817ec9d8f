using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using ListenOptions = Microsoft.AspNetCore.Server.Kestrel.Core.ListenOptions;

namespace Milena.Http;

/// <summary>One port that serves an API over HTTP, with its limits, error bodies and request log.</summary>
/// <remarks>A failure within a request is logged and gets status 500. It ends nothing else.</remarks>
public sealed partial class HttpHost : IAsyncDisposable
{
    /// <summary>
    /// The meter of ASP.NET Core's request metrics: http.server.request.duration, by route and status. This host adds
    /// the tag <c>api</c>, with the <see cref="HttpApi.Name"/>.
    /// </summary>
    public const string Meter = "Microsoft.AspNetCore.Hosting";

    /// <summary>The source of ASP.NET Core's spans, one for each request.</summary>
    public const string Traces = "Microsoft.AspNetCore";

    /// <summary>The type of a TLS client's first record. No HTTP method starts with it.</summary>
    private static readonly byte[] TlsHandshake = [0x16];

    private readonly WebApplication _application;
    private readonly HttpApi _api;
    private readonly ILogger _logger;
    private readonly FixedWindowRateLimiter? _rateLimiter;

    private HttpHost(WebApplication application, HttpApi api, HttpLimits limits, ILogger logger)
    {
        _application = application;
        _api = api;
        _logger = logger;
        if (limits.RequestsPerSecond is { } max)
        {
            var options = new FixedWindowRateLimiterOptions { PermitLimit = max, Window = TimeSpan.FromSeconds(1) };
            _rateLimiter = new FixedWindowRateLimiter(options);
        }
    }

    /// <summary>The actual address. If port 0 was requested, it has the port that was chosen.</summary>
    public Uri Address => new(_application.Urls.First());

    /// <summary>What is served, such as <c>GET /subjects</c>; once for each method.</summary>
    public IEnumerable<string> Routes =>
        from route in ((IEndpointRouteBuilder)_application).DataSources.SelectMany(source => source.Endpoints)
            .OfType<RouteEndpoint>()
        from method in route.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods ?? ["*"]
        select $"{method} {route.RoutePattern.RawText}";

    /// <exception cref="IOException">The address cannot be listened on.</exception>
    /// <param name="security">Null for a port without TLS that lets in every client.</param>
    public static async Task<HttpHost> StartAsync(
        IPEndPoint listen, HttpApi api, ILoggerFactory logs, HttpLimits? limits = null, HttpSecurity? security = null)
    {
        ListeningSockets? sockets = null;
        try
        {
            // Kestrel's own binding of both loopback addresses does not take port 0.
            sockets = ListeningSockets.Bind(listen);
            return await ServeAsync(
                sockets.All, (listen as BoundEndPoint)?.Ready, api, logs, limits ?? new HttpLimits(), security);
        }
        catch (SocketException e)
        {
            sockets?.Dispose();
            throw new IOException(e.Message, e);
        }
        catch
        {
            sockets?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Takes no new requests, and ends when those under way are served or <see cref="HttpLimits.StopTimeout"/> is over.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync();
        await _application.DisposeAsync();
        _rateLimiter?.Dispose();
    }

    /// <param name="sockets">The bound listening sockets. Kestrel closes them when it stops.</param>
    /// <param name="ready">Connections are held until this task completes; null to serve them at once.</param>
    private static async Task<HttpHost> ServeAsync(
        IReadOnlyList<Socket> sockets,
        Task? ready,
        HttpApi api,
        ILoggerFactory logs,
        HttpLimits limits,
        HttpSecurity? security)
    {
        var application = BuildApplication(sockets, ready, api, logs, limits, security);
        var host = new HttpHost(application, api, limits, logs.CreateLogger("Milena.Http"));
        application.Use((context, next) => host.RespondAsync(context, next));
        AddMiddleware(application, (IPEndPoint)sockets[0].LocalEndPoint!, api, limits, security);
        api.Map(application);
        try
        {
            await application.StartAsync();
            return host;
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }
    }

    private static WebApplication BuildApplication(
        IReadOnlyList<Socket> sockets,
        Task? ready,
        HttpApi api,
        ILoggerFactory logs,
        HttpLimits limits,
        HttpSecurity? security)
    {
        // The content root defaults to the working directory, which may have been deleted since the node started.
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.Limits.MaxConcurrentConnections = limits.MaxConnections;
            options.Limits.MaxRequestBodySize = limits.MaxBodyBytes;
            // Cleartext HTTP/2 makes Kestrel believe that TLS is in use, so it would reject requests with the scheme
            // http.
            options.AllowAlternateSchemes = api.HasHttp2 && security?.Tls is null;
            foreach (var socket in sockets)
            {
                options.Listen(
                    socket.LocalEndPoint!,
                    endPoint => UseProtocols(DelayConnectionsUntil(ready, endPoint), api, security));
            }
        });
        builder.Services.Configure<SocketTransportOptions>(
            options => options.CreateBoundListenSocket = endPoint =>
                sockets.First(socket => endPoint.Equals(socket.LocalEndPoint)));
        ReserveKeepingTransport.AddTo(builder.Services, api);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(new LargeBlocks());
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton(RequestTraces.WithoutRequestLog(logs));
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = limits.StopTimeout);
        api.Pages?.AddServices(builder.Services);
        return builder.Build();
    }

    private static void AddMiddleware(
        WebApplication application, IPEndPoint listen, HttpApi api, HttpLimits limits, HttpSecurity? security)
    {
        application.Use(new SiteGuard(listen.Address, api, security ?? new HttpSecurity()).CheckRequestAsync);
        if (api.Pages is null)
        {
            application.Use((context, next) => HttpPaths.KeepEncodedAsync(context, next));
        }

        application.Use(
            (context, next) =>
                HttpMethods.IsHead(context.Request.Method) ? RespondToHeadAsync(context, next) : next(context));
        api.Pages?.UseFirst?.Invoke(application);
        application.UseRouting();
        if (security is { Logins: not null } or { Audit: not null })
        {
            application.Use((context, next) => HttpAccess.AuthorizeAsync(context, next, security, api));
        }

        application.Use((context, next) =>
        {
            // If no route matches, the client should get the routing error rather than a media type error.
            var route = context.GetEndpoint() as RouteEndpoint;
            var mediaTypes = route?.Metadata.GetMetadata<ServedTypes>()?.MediaTypes ?? api.MediaTypes;
            JsonExchange.Negotiate(context, mediaTypes, mayReject: route is not null);
            return next(context);
        });
        if (!api.IsOfBroker)
        {
            application.Use(next => PreferInlineHandler(context => RunAsServiceAsync(context, next, api, limits)));
        }

        api.Pages?.Use(application);
    }

    private static RequestDelegate PreferInlineHandler(RequestDelegate runAsService) => context =>
    {
        var inline = context.GetEndpoint()?.Metadata.GetMetadata<InlineHandler>();
        return inline is null ? runAsService(context) : inline.RespondAsync(context, runAsService);
    };

    private static async Task RunAsServiceAsync(
        HttpContext context, RequestDelegate next, HttpApi api, HttpLimits limits)
    {
        using var memory = new RequestMemory(context, limits.Memory);
        context.Response.OnStarting(AddRetryAfter, context.Response);
        try
        {
            if (api.Pages is null)
            {
                await ServiceThreads.Run(() => next(context));
            }
            else
            {
                // Blazor chooses the threads of pages itself.
                await next(context);
            }
        }
        catch (MemoryLimitException e)
        {
            throw RequestMemory.CreateRejection(e);
        }
    }

    /// <summary>
    /// Adds Retry-After to a 503 response. It checks the status code because some APIs write errors instead of
    /// throwing.
    /// </summary>
    private static Task AddRetryAfter(object state)
    {
        if (state is HttpResponse { StatusCode: StatusCodes.Status503ServiceUnavailable, Headers.RetryAfter.Count: 0 } response)
        {
            response.Headers.RetryAfter = "1";
        }

        return Task.CompletedTask;
    }

    private static ListenOptions DelayConnectionsUntil(Task? ready, ListenOptions endPoint)
    {
        if (ready is not null)
        {
            endPoint.Use(next => async connection =>
            {
                await ready;
                await next(connection);
            });
        }

        return endPoint;
    }

    private static void UseProtocols(ListenOptions endPoint, HttpApi api, HttpSecurity? security)
    {
        if (security?.Tls is { } tls)
        {
            var handshake = new TlsHandshakeCallbackOptions
            {
                OnConnection = client =>
                {
                    var host = HttpAccess.HostOf((client.Connection.RemoteEndPoint as IPEndPoint)?.Address);
                    return new ValueTask<SslServerAuthenticationOptions>(tls(host));
                },
            };
            if (security.AlsoTakesClearText)
            {
                UseOptionalHttps(endPoint, handshake);
            }
            else
            {
                endPoint.UseHttps(handshake);
            }
        }
        else if (api.HasHttp2)
        {
            endPoint.UseClearTextHttp2();
        }
    }

    /// <summary>Lets a connection that begins without a TLS handshake skip Kestrel's TLS step.</summary>
    private static void UseOptionalHttps(ListenOptions endPoint, TlsHandshakeCallbackOptions handshake)
    {
        ConnectionDelegate? afterTls = null;
        endPoint.Use(withTls => async connection =>
        {
            var next = await connection.BeginsWithAsync(TlsHandshake) ? withTls : afterTls!;
            await next(connection);
        });
        endPoint.UseHttps(handshake);
        endPoint.Use(next =>
        {
            afterTls = next;
            return next;
        });
    }

    private async Task RespondAsync(HttpContext context, RequestDelegate next)
    {
        var startedAt = Stopwatch.GetTimestamp();
        using var requestSpan = RequestTraces.Start(context.Request);
        // The feature exists only while a metrics listener is attached.
        context.Features.Get<IHttpMetricsTagsFeature>()?.Tags.Add(new("api", _api.Name));
        try
        {
            using var lease = _rateLimiter?.AttemptAcquire();
            if (lease is { IsAcquired: false })
            {
                throw new RejectedException(
                    StatusCodes.Status429TooManyRequests,
                    "There are more requests than this port takes in a second. Try again.");
            }

            await next(context);
            if (context.Response is { HasStarted: false, ContentLength: null, StatusCode: >= 400 and var status })
            {
                // No route took the request.
                var reason = Microsoft.AspNetCore.WebUtilities.ReasonPhrases.GetReasonPhrase(status);
                await WriteErrorAsync(context, status, status, $"HTTP {status} {reason}");
            }
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, so no response is needed.
        }
        catch (Exception e) when (!context.Response.HasStarted)
        {
            var (status, code, message) = MapToHttpError(e);
            if (e is RejectedException && status >= StatusCodes.Status500InternalServerError)
            {
                RequestRefused(_logger, _api.Name, context.Request.Method, context.Request.Path, code, message);
            }
            else if (status >= StatusCodes.Status500InternalServerError)
            {
                RequestFailed(_logger, e, _api.Name, context.Request.Method, context.Request.Path, code);
            }

            await WriteErrorAsync(context, status, code, message);
        }
        finally
        {
            if (Activity.Current is { Recorded: true } span)
            {
                RequestTraces.Describe(span, context);
            }

            if (_logger.IsEnabled(LogLevel.Debug))
            {
                OnResponse(
                    _logger,
                    _api.Name,
                    context.Request.Method,
                    context.Request.Path,
                    context.Response.StatusCode,
                    Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
            }
        }
    }

    private static (int Status, int Code, string Message) MapToHttpError(Exception error) => error switch
    {
        RejectedException rejected => (rejected.Status, rejected.ErrorCode, rejected.Message),
        BadHttpRequestException badRequest => (badRequest.StatusCode, badRequest.StatusCode, badRequest.Message),
        _ when error.IsShortage() => (StatusCodes.Status503ServiceUnavailable, StatusCodes.Status503ServiceUnavailable,
            "This node is short of memory, disk space or file descriptors. Try again."),
        _ => (StatusCodes.Status500InternalServerError, StatusCodes.Status500InternalServerError,
            "Internal Server Error"),
    };

    private Task WriteErrorAsync(HttpContext context, int status, int code, string message)
    {
        if (_api.Pages is null)
        {
            return JsonExchange.WriteErrorAsync(context, status, code, message);
        }

        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(message, context.RequestAborted);
    }

    /// <summary>
    /// Serves HEAD like GET, because load balancers use it for health checks. Kestrel then sends only the headers.
    /// </summary>
    private static async Task RespondToHeadAsync(HttpContext context, RequestDelegate next)
    {
        context.Request.Method = HttpMethods.Get;
        try
        {
            await next(context);
        }
        finally
        {
            context.Request.Method = HttpMethods.Head;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The {Api} refuses {Method} {Path} with error {Code}: {Reason}")]
    private static partial void RequestRefused(
        ILogger log, string api, string method, string path, int code, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The {Api} could not serve {Method} {Path}: error {Code}")]
    private static partial void RequestFailed(
        ILogger log, Exception cause, string api, string method, string path, int code);

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Api}: {Method} {Path} responded with {Status} in {Ms:F1} ms")]
    private static partial void OnResponse(ILogger log, string api, string method, string path, int status, double ms);
}
