using System.Text.RegularExpressions;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Blocks requests that would bypass a user's masking rules: SQL statements, which can compute with any field or copy
/// it to another topic, and connector previews.
/// </summary>
internal sealed partial class MaskHandler(HttpMessageHandler inner)
    : GuardHandler(inner, MessageTexts.MaskedNoRows, WithoutRecords())
{
    protected override bool Passes(HttpMethod method, string path) => !Preview().IsMatch(path);

    [GeneratedRegex("/connector-plugins/.+/preview$")]
    private static partial Regex Preview();

    [GeneratedRegex(
        @"^(SHOW|LIST|DESCRIBE|EXPLAIN|PAUSE|RESUME|TERMINATE|DROP)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex WithoutRecords();
}
