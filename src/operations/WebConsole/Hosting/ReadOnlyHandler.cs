using System.Text.RegularExpressions;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// In a read-only console, refuses the HTTP requests that would change schemas, connectors or SQL objects.
/// <see cref="ReadOnlyTransport"/> does the same for requests to brokers.
/// </summary>
internal sealed partial class ReadOnlyHandler(HttpMessageHandler inner)
    : GuardHandler(inner, CommonTexts.ReadOnlyText, QueryStatement())
{
    protected override bool Passes(HttpMethod method, string path) =>
        method == HttpMethod.Get || (method == HttpMethod.Post && QueryPath().IsMatch(path));

    /// <summary>Ends a push query, or checks a schema against a subject.</summary>
    [GeneratedRegex("/close-query$|/compatibility/subjects/[^/]+/versions(/[^/]+)?$")]
    private static partial Regex QueryPath();

    [GeneratedRegex(
        @"^(SELECT|PRINT|SHOW|LIST|DESCRIBE|EXPLAIN|ASSERT|SET|UNSET)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex QueryStatement();
}
