using System.Net.Http.Json;
using Milena.Operations.Diagnostics;
using Milena.Platform;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Posts alerts to a webhook as JSON, with a text field for chat tools and structured fields for programs.
/// </summary>
/// <param name="timeout">The timeout for a response; null for ten seconds.</param>
internal sealed class AlertWebhook(Uri address, string clusterId, int nodeId, TimeSpan? timeout = null) : IDisposable
{
    /// <summary>Redirects are not followed, because they would turn the request into one without a body.</summary>
    private readonly HttpClient _http = HttpClientFactory.CreateClient(
        new HttpHandlerOptions { FollowsRedirects = false },
        new HttpClientOptions { Timeout = timeout ?? TimeSpan.FromSeconds(10) });

    /// <exception cref="HttpRequestException">
    /// The receiver is unreachable, or returned an error status.
    /// </exception>
    /// <exception cref="TaskCanceledException">It does not respond in time.</exception>
    public async Task SendAsync(Alert alert, CancellationToken cancellation)
    {
        var danger = alert.Finding.DangerName;
        var problem = alert.Finding.Problem;
        var remedy = alert.Finding.Remedy;
        var isFiring = alert.Until is null;
        var summary = isFiring ? $"{alert.Finding}" : $"passed: {problem}";
        using var content = JsonContent.Create(new
        {
            text = EscapeChatMarkup(SafeText.Line(summary)),
            status = isFiring ? "firing" : "resolved",
            id = alert.Id,
            danger,
            problem,
            remedy,
            since = alert.Since.UtcDateTime,
            until = alert.Until?.UtcDateTime,
            cluster = clusterId,
            node = nodeId,
        });
        // Buffer the body to send a Content-Length, because some receivers do not accept chunked encoding.
        await content.LoadIntoBufferAsync(cancellation);
        using var request = new HttpRequestMessage(HttpMethod.Post, address) { Content = content };
        // Do not read the response body: it could be large enough to fill the node's memory.
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        response.EnsureSuccessStatusCode();
    }

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// Escapes angle brackets, which chats read as links or as mentions of all users. Names of groups and connectors
    /// may contain them.
    /// </summary>
    private static string EscapeChatMarkup(string text) =>
        text.Replace("&", "&amp;").Replace("<", "&lt;").Replace(">", "&gt;");
}
