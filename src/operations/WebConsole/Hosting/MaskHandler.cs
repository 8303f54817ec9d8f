using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Blocks requests that would bypass a user's masking rules: SQL statements, which can compute with any field or copy
/// it to another topic, and connector previews. Applies <see cref="ErrorMasks"/> to the responses of the others.
/// </summary>
internal sealed partial class MaskHandler(HttpMessageHandler inner)
    : GuardHandler(inner, MessageTexts.MaskedNoRows, WithoutRecords())
{
    /// <summary>Each level of a nested SQL type takes several levels of JSON.</summary>
    private static readonly JsonDocumentOptions DeepJson = new() { MaxDepth = 1000 };

    protected override bool Passes(HttpMethod method, string path) => !Preview().IsMatch(path);

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken);
        if (response.IsSuccessStatusCode && MayHaveStatus().IsMatch(request.RequestUri!.AbsolutePath))
        {
            using var original = response.Content;
            var body = await original.ReadAsStringAsync(cancellationToken);
            response.Content = new StringContent(HideErrors(body), Encoding.UTF8, "application/json");
        }

        return response;
    }

    private static string HideErrors(string body)
    {
        if (body.Length == 0)
        {
            return body;
        }

        var json = JsonNode.Parse(body, documentOptions: DeepJson);
        ErrorMasks.HideInResponse(json);
        return json?.ToJsonString() ?? body;
    }

    [GeneratedRegex("/(ksql|connectors|connectors/.+/(status|restart))/?$")]
    private static partial Regex MayHaveStatus();

    [GeneratedRegex("/connector-plugins/.+/preview$")]
    private static partial Regex Preview();

    [GeneratedRegex(
        @"^(SHOW|LIST|DESCRIBE|EXPLAIN|PAUSE|RESUME|TERMINATE|DROP)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex WithoutRecords();
}
