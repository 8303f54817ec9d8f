using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.Http;
using Milena.Operations.Sql;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Blocks disallowed requests to the schema registry, Connect and SQL, with a 403 response in their error format.
/// </summary>
/// <param name="error">The error message for blocked requests.</param>
/// <param name="statements">Matches the SQL statements that are allowed.</param>
internal abstract partial class GuardHandler(HttpMessageHandler inner, string error, Regex statements)
    : DelegatingHandler(inner)
{
    /// <summary>Whether a request that contains no SQL is allowed.</summary>
    protected abstract bool Passes(HttpMethod method, string path);

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (await IsAllowedAsync(request, cancellationToken))
        {
            return await base.SendAsync(request, cancellationToken);
        }

        var body = new JsonObject { ["error_code"] = HttpAccess.Forbidden, ["message"] = error };
        return new HttpResponseMessage(HttpStatusCode.Forbidden)
        {
            RequestMessage = request,
            Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json"),
        };
    }

    private async ValueTask<bool> IsAllowedAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var path = request.RequestUri!.AbsolutePath;
        var hasSql = request.Method == HttpMethod.Post && SqlPath().IsMatch(path);
        if (!hasSql)
        {
            return Passes(request.Method, path);
        }

        var body = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
        var script = (string?)(body["ksql"] ?? body["sql"]);
        if (script is null || !SqlScript.Split(script).All(statement => statements.IsMatch(statement.Text)))
        {
            return false;
        }

        return !NamesDialect(body) || IsOneAllowedStatement(script, path);
    }

    private static bool NamesDialect(JsonNode body) =>
        (body["streamsProperties"] ?? body["properties"]) is JsonObject properties
        && properties.Any(property => property.Key.Equals("milena.dialect", StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// PostgreSQL's dialect has other quotes and comments, in which a second statement could hide from
    /// <see cref="SqlScript.Split"/>. So this check relies on neither.
    /// </summary>
    private bool IsOneAllowedStatement(string script, string path)
    {
        var text = script.Trim().TrimEnd(';');
        // The paths for queries refuse several statements themselves.
        var takesSeveral = path.EndsWith("/ksql", StringComparison.Ordinal);
        return statements.IsMatch(text) && !(takesSeveral && text.Contains(';', StringComparison.Ordinal));
    }

    [GeneratedRegex("/(ksql|query|query-stream)$")]
    private static partial Regex SqlPath();
}
