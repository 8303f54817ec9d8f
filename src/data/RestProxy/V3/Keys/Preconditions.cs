using Microsoft.AspNetCore.Http;
using Milena.Model;

namespace Milena.RestProxy.V3.Keys;

/// <summary>Formats a key's version as an entity tag, and parses the headers of conditional requests.</summary>
internal static class Preconditions
{
    public const string IdempotencyKey = "Idempotency-Key";

    public static string FormatEntityTag(KeyTag version) => $"\"{version}\"";

    /// <summary>
    /// The version that an append expects. It is <see cref="KeyVersion.Any"/> only if the request has neither header.
    /// </summary>
    /// <exception cref="RejectedException">The headers do not name exactly one version.</exception>
    public static KeyTag GetExpectedVersion(HttpRequest request)
    {
        var matchVersion = ParseIfMatch(request);
        var ifNoneMatch = request.Headers.IfNoneMatch;
        if (ifNoneMatch.Count == 0)
        {
            return matchVersion ?? new KeyTag(KeyVersion.Any);
        }

        if (matchVersion is not null)
        {
            throw V3Errors.BadRequest("Give If-Match or If-None-Match, and not both.");
        }

        if (ifNoneMatch is not ["*"])
        {
            throw V3Errors.BadRequest("In an append, If-None-Match takes only *, which means a key without records.");
        }

        return new KeyTag(KeyVersion.None);
    }

    /// <returns>Null if the request has no such header.</returns>
    /// <exception cref="RejectedException">
    /// The header is not exactly one tag in the format of <see cref="FormatEntityTag"/>.
    /// </exception>
    public static KeyTag? ParseIfMatch(HttpRequest request) => request.Headers.IfMatch switch
    {
        [] => null,
        [var tag] when TryParseEntityTag(tag, out var version) => version,
        _ => throw V3Errors.BadRequest(
            """If-Match takes one version in quotes, as ETag gives it: If-Match: "7". It takes no list, W/ or *."""),
    };

    /// <summary>
    /// Whether the request's If-None-Match header matches this version. A header that cannot be parsed matches nothing.
    /// </summary>
    public static bool IsUnchanged(HttpRequest request, KeyTag version)
    {
        return request.GetTypedHeaders().IfNoneMatch.Any(known => known.Tag == "*" || IsCurrent(known.Tag.Value));

        bool IsCurrent(string? tag) => TryParseEntityTag(tag, out var known) && known.Matches(version);
    }

    /// <returns>The value of the Idempotency-Key header; null if the request has none.</returns>
    /// <exception cref="RejectedException">The header is empty or repeated.</exception>
    public static string? GetAppendId(HttpRequest request)
    {
        var values = request.Headers[IdempotencyKey];
        if (values.Count == 0)
        {
            return null;
        }

        // The specification requires quotes around the value, but most clients omit them. Accept both forms.
        var id = RemoveQuotes(values[0]);
        if (values.Count > 1 || string.IsNullOrEmpty(id))
        {
            throw V3Errors.BadRequest($"Give {IdempotencyKey} once, and not empty.");
        }

        return id;
    }

    private static bool TryParseEntityTag(string? tag, out KeyTag version) =>
        KeyTag.TryParse(RemoveQuotes(tag) ?? "", out version) && tag == FormatEntityTag(version);

    private static string? RemoveQuotes(string? text) => text is ['"', .. var content, '"'] ? content : text;
}
