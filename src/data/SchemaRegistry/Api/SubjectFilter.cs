using Microsoft.AspNetCore.Http;
using Milena.Http;

namespace Milena.SchemaRegistry.Api;

/// <summary>
/// Builds the filter for the <c>subjectPrefix</c> query parameter. For example, <c>:*:orders</c> matches the subjects
/// whose names begin with "orders", in any context.
/// </summary>
internal static class SubjectFilter
{
    public static Func<string, bool> FromRequest(HttpContext context)
    {
        var prefix = context.GetQueryValue("subjectPrefix");
        if (context.PathValue("context") is { } pathContext)
        {
            prefix = SubjectName.Qualify(pathContext, prefix ?? "");
        }

        if (string.IsNullOrEmpty(prefix))
        {
            return _ => true;
        }

        if (prefix.StartsWith(SubjectName.AnyContext, StringComparison.Ordinal))
        {
            var namePrefix = prefix[SubjectName.AnyContext.Length..];
            return subject => SubjectName.WithoutContext(subject).StartsWith(namePrefix, StringComparison.Ordinal);
        }

        return subject => subject.StartsWith(prefix, StringComparison.Ordinal);
    }
}
