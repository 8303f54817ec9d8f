using Microsoft.AspNetCore.Http;
using Milena.Http;

namespace Milena.SchemaRegistry.Api;

/// <summary>
/// The subjects that <c>subjectPrefix</c> asks for: <c>:*:orders</c> means those of every context whose names begin
/// with "orders".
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
