using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Milena.Connectors.Http;

/// <param name="Headers">The request headers that are copied to the record.</param>
internal sealed record WebhookRequest(string Topic, WebhookBody Body, IReadOnlyList<Header> Headers);

/// <summary>Accepts requests on one port, and responds to each only after its record is written to the topic.</summary>
/// <param name="deliver">Writes the record to the topic. Completes when it is written, and throws on failure.</param>
internal sealed class WebhookServer(
    WebhookSettings settings, IPluginContext task, Func<WebhookRequest, CancellationToken, Task> deliver)
    : IAsyncDisposable
{
    /// <summary>A high limit, because idle connections cost little.</summary>
    private const int MaxConnections = 1000;

    private readonly SemaphoreSlim _requestSlots = new(settings.MaxRequests);
    private WebApplication? _application;

    /// <summary>The address listened on, with the chosen port if port 0 was configured.</summary>
    public Uri Address => new(_application!.Urls.First());

    /// <exception cref="ConnectException">The address cannot be listened on.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.Limits.MaxConcurrentConnections = MaxConnections;
            options.Limits.MaxRequestBodySize = settings.MaxBytes;
            options.Listen(settings.Listen);
        });
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(2));
        _application = builder.Build();
        _application.Run(HandleRequestAsync);
        try
        {
            await _application.StartAsync(cancellation);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new ConnectException(
                $"{settings.Listen} cannot be listened on ({WebhookSettings.ListenKey}): {e.GetBaseException().Message}",
                e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_application is not null)
        {
            await _application.StopAsync();
            await _application.DisposeAsync();
        }

        _requestSlots.Dispose();
    }

    private static async Task WriteResponseAsync(HttpContext context, int status, string message)
    {
        context.Response.StatusCode = status;
        await context.Response.WriteAsJsonAsync(
            new Dictionary<string, object> { ["status"] = status, ["message"] = message }, context.RequestAborted);
    }

    private async Task HandleRequestAsync(HttpContext context)
    {
        if (!_requestSlots.Wait(0))
        {
            context.Response.Headers.RetryAfter = "1";
            await WriteResponseAsync(
                context, Status503ServiceUnavailable, "There are too many requests at once. Try again.");
            return;
        }

        try
        {
            var (status, message) = await ValidateAndDeliverAsync(context);
            if (status is Status400BadRequest or Status413PayloadTooLarge or Status415UnsupportedMediaType)
            {
                // The body is invalid, so a retry cannot succeed and the record is lost. Other errors are not reported:
                // they are temporary, or the request was not an attempt to send a record.
                task.ReportDropped($"POST {context.Request.Path} from {context.Connection.RemoteIpAddress}", message);
            }

            await WriteResponseAsync(context, status, message);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, so no response can be sent.
        }
        finally
        {
            _requestSlots.Release();
        }
    }

    private async Task<(int Status, string Message)> ValidateAndDeliverAsync(HttpContext context)
    {
        var request = context.Request;
        if (request.Headers.Origin is [{ } origin] && !settings.AllowsOrigin(origin))
        {
            return (Status403Forbidden,
                $"Pages of {origin} may not post. If the site is yours, add it to {WebhookSettings.AllowedOriginsKey}.");
        }

        var path = request.Path.Value ?? "/";
        if (settings.FindTopic(path) is not { } topic)
        {
            return (Status404NotFound, "There is no topic for this path.");
        }

        if (!HttpMethods.IsPost(request.Method))
        {
            context.Response.Headers.Allow = "POST";
            return (Status405MethodNotAllowed, "Records are sent with POST.");
        }

        byte[] bytes;
        try
        {
            using var body = new MemoryStream();
            await request.Body.CopyToAsync(body, context.RequestAborted);
            bytes = body.ToArray();
        }
        catch (BadHttpRequestException e)
        {
            var message = e.StatusCode == Status413PayloadTooLarge
                ? $"The body is larger than {settings.MaxBytes} bytes."
                : e.Message;
            return (e.StatusCode, message);
        }

        if (Signatures.FindProblem(settings, request.Headers, bytes, DateTimeOffset.UtcNow) is { } problem)
        {
            return (Status401Unauthorized, problem);
        }

        var isMultipart = request.ContentType?.StartsWith("multipart/", StringComparison.OrdinalIgnoreCase) == true;
        if (request.Headers.ContentEncoding.Count > 0 || isMultipart)
        {
            return (Status415UnsupportedMediaType, "Compressed bodies and those of several parts are not taken.");
        }

        if (bytes.Length == 0)
        {
            return (Status400BadRequest, "The body is empty.");
        }

        return await DeliverRecordAsync(request, topic, bytes);
    }

    private async Task<(int Status, string Message)> DeliverRecordAsync(HttpRequest request, string topic, byte[] bytes)
    {
        var headers = settings.Headers.SelectMany(
            name => request.Headers[name].Select(value => new Header(name, Schema.String, value))).ToList();
        using var timeout = new CancellationTokenSource(settings.Timeout);
        try
        {
            await deliver(
                new WebhookRequest(topic, WebhookBody.Read(request.ContentType, bytes, settings.KeyPointer), headers),
                timeout.Token);
            return (Status200OK, "The record has arrived.");
        }
        catch (DataException e)
        {
            return (Status400BadRequest, e.Message);
        }
        catch (OperationCanceledException)
        {
            return (Status503ServiceUnavailable,
                "The record has not arrived yet. It may come twice when it is sent again.");
        }
    }
}
