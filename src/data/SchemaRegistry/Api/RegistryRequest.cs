using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Milena.Http;
using Milena.SchemaRegistry.Rules;
using Milena.Security;

namespace Milena.SchemaRegistry.Api;

/// <summary>Extension methods that read the path values, query parameters and bodies of registry requests.</summary>
internal static class RegistryRequest
{
    /// <summary>
    /// The subject in the path, qualified with the context from the path or from its name. Aliases are resolved.
    /// </summary>
    /// <param name="operation">The operation to authorize.</param>
    /// <exception cref="RejectedException">The client is not authorized for the operation.</exception>
    public static string GetAuthorizedSubject(this HttpContext context, RegistryState state, Operation operation)
    {
        var subject = context.GetPathSubject(state);
        context.Require(operation, subject);
        return subject;
    }

    /// <summary>As <see cref="GetAuthorizedSubject"/>, without the check of a permission.</summary>
    public static string GetPathSubject(this HttpContext context, RegistryState state) =>
        state.ResolveAlias(SubjectName.Qualify(context.PathValue("context"), context.PathValue("subject")!));

    /// <summary>
    /// Finds a version of the subject in the path. If context search is enabled, subjects with the same name in other
    /// schema contexts are searched too.
    /// </summary>
    /// <remarks>
    /// Milena's serializers disable the search with a header, because their readers would resolve an id from another
    /// context to a different schema.
    /// </remarks>
    public static SchemaVersion FindInContexts(
        this HttpContext context, RegistryState state, RegistryOptions options, Func<string, SchemaVersion> find)
    {
        var subject = context.GetAuthorizedSubject(state, Operation.Describe);
        if (options.SearchesContexts && !context.WantsOwnContext())
        {
            return OtherContexts.Find(state, subject, find);
        }

        return find(subject);
    }

    /// <summary>Whether the client has disabled the search of other schema contexts.</summary>
    public static bool WantsOwnContext(this HttpContext context) =>
        context.Request.Headers.ContainsKey("Milena-Own-Context");

    /// <summary>
    /// Reads the request's body. UTF-16 is accepted too, because the body may be a file that an editor saved.
    /// </summary>
    /// <exception cref="RejectedException">The body is missing, is not JSON, or does not match the type.</exception>
    public static async ValueTask<T> ReadRequestAsync<T>(this HttpContext context, JsonTypeInfo<T> type)
    {
        var reader = context.Request.BodyReader;
        var start = await reader.ReadAtLeastAsync(2, context.RequestAborted);
        var firstBytes = start.Buffer.Slice(0, Math.Min(2, start.Buffer.Length)).ToArray();
        // UTF-16 shows as a byte-order mark, or as the zero byte of the first character, which is ASCII in JSON.
        var encoding = firstBytes switch
        {
            [0xFF, 0xFE] or [not 0, 0] => Encoding.Unicode,
            [0xFE, 0xFF] or [0, not 0] => Encoding.BigEndianUnicode,
            _ => null,
        };
        reader.AdvanceTo(start.Buffer.Start);
        // The reader has taken the first bytes from the body's stream, so the rest must be read through it too.
        var body = reader.AsStream();
        if (encoding is not null)
        {
            body = Encoding.CreateTranscodingStream(body, encoding, Encoding.UTF8);
        }

        context.Request.Body = body;
        return await context.ReadJsonAsync(type);
    }

    /// <summary>
    /// The level of settings that the path names: a subject, a context, or null for the whole registry.
    /// </summary>
    /// <inheritdoc cref="GetAuthorizedSubject" path="/*[self::param or self::exception]"/>
    public static string? GetAuthorizedLevel(this HttpContext context, Operation operation)
    {
        var name = SubjectName.Qualify(context.PathValue("context"), context.PathValue("subject") ?? "");
        var level = string.IsNullOrEmpty(name) ? null : name;
        context.Require(operation, level);
        return level;
    }

    /// <summary>
    /// Returns the schema context in which to look up the requested id. It comes from the path, or from the
    /// <c>subject</c> query parameter.
    /// </summary>
    /// <remarks>
    /// If context search is enabled, the result may be another context, in which a subject of the same name has the id.
    /// </remarks>
    public static string ResolveIdContext(this HttpContext context, RegistryState state, RegistryOptions options)
    {
        if (!context.NamesContextOrSubject())
        {
            return SubjectName.DefaultContext;
        }

        var subject = context.GetQuerySubject(state);
        if (options.SearchesContexts)
        {
            return OtherContexts.ResolveId(state, subject, context.GetSchemaId()).Context;
        }

        return SubjectName.ContextOf(subject);
    }

    /// <summary>Whether a lookup by id says where the id comes from.</summary>
    public static bool NamesContextOrSubject(this HttpContext context) =>
        context.PathValue("context") is not null || context.GetQueryValue("subject") is not null;

    /// <summary>Whether a newer registry state could change the result of <see cref="ResolveIdContext"/>.</summary>
    public static bool CanIdContextChange(this HttpContext context, RegistryState state, RegistryOptions options)
    {
        if (!options.SearchesContexts || context.GetQueryValue("subject") is null)
        {
            return false;
        }

        var subject = context.GetQuerySubject(state);
        return SubjectName.ContextOf(subject) == SubjectName.DefaultContext
            && !state.VersionsOf(subject).Values.Any(version => version.Id == context.GetSchemaId());
    }

    public static int GetSchemaId(this HttpContext context)
    {
        if (!int.TryParse(context.PathValue("id"), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            throw new RejectedException(
                StatusCodes.Status404NotFound, $"'{context.PathValue("id")}' is no schema id. Give a whole number.");
        }

        return id;
    }

    public static string? GetQueryValue(this HttpContext context, string name)
    {
        // Check for a query first: most requests have none, and ASP.NET Core would allocate an empty collection for
        // each.
        if (context.Request.QueryString.HasValue && context.Request.Query.TryGetValue(name, out var values))
        {
            return values;
        }

        return null;
    }

    /// <summary>All values of a parameter that may come several times.</summary>
    public static IReadOnlyList<string> GetQueryValues(this HttpContext context, string name) =>
        [.. context.Request.Query[name].OfType<string>()];

    /// <summary>Whether the response has all members that Confluent Platform 8 sends, such as <c>guid</c>.</summary>
    /// <remarks>
    /// Confluent's old Java clients fail on unknown members. They are recognized by the JDK's user agent, and by the
    /// absence of the header that newer clients send.
    /// </remarks>
    public static bool TakesFullResponses(this HttpContext context) =>
        "true".Equals(
            context.Request.Headers["Confluent-Accept-Unknown-Properties"], StringComparison.OrdinalIgnoreCase)
        || !context.Request.Headers.UserAgent.ToString().StartsWith("Java/", StringComparison.Ordinal);

    /// <summary>
    /// Returns the schema's records and fields that have the tags in the <c>findTags</c> query parameter; null if the
    /// parameter is absent.
    /// </summary>
    public static IReadOnlyList<EntityTags>? FindTags(this HttpContext context, SchemaVersion version)
    {
        var tags = context.GetQueryValues("findTags");
        if (tags.Count == 0)
        {
            return null;
        }

        return InlineTags.Find(SchemaTypes.Find(version.SchemaType)!.Value, version.Schema, tags);
    }

    public static bool GetQueryFlag(this HttpContext context, string name) =>
        "true".Equals(context.GetQueryValue(name), StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// The part of a list that <c>offset</c> and <c>limit</c> select. A limit below 1 means no limit.
    /// </summary>
    public static IReadOnlyList<T> SelectPage<T>(this HttpContext context, IEnumerable<T> all)
    {
        var page = all.Skip(context.GetQueryNumber("offset") ?? 0);
        if (context.GetQueryNumber("limit") is { } limit and > 0)
        {
            page = page.Take(limit);
        }

        return [.. page];
    }

    private static string GetQuerySubject(this HttpContext context, RegistryState state) =>
        state.ResolveAlias(SubjectName.Qualify(context.PathValue("context"), context.GetQueryValue("subject") ?? ""));

    private static int? GetQueryNumber(this HttpContext context, string name)
    {
        var text = context.GetQueryValue(name);
        if (string.IsNullOrEmpty(text))
        {
            return null;
        }

        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            throw new RejectedException(StatusCodes.Status400BadRequest, $"'{text}' is no number for {name}.");
        }

        return number;
    }
}
