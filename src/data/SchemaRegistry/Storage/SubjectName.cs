namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Subject names. Plain names are in the context ".", others are written <c>:.context:subject</c>. Each context has its
/// own ids.
/// </summary>
internal static class SubjectName
{
    public const string DefaultContext = ".";

    /// <summary>Settings under this name apply to every context that has none of its own.</summary>
    public const string AllContexts = ":.__GLOBAL:";

    /// <summary>The wildcard that matches every context in a subject prefix.</summary>
    public const string AnyContext = ":*:";

    private const string ContextPrefix = ":.";

    public static string ContextOf(string subject) => SplitContextAndName(subject).Context;

    public static string WithoutContext(string subject) => SplitContextAndName(subject).Name;

    /// <summary>
    /// The levels at which a subject's settings are looked up, in order: the subject, its context, and all contexts.
    /// </summary>
    /// <param name="subject">A subject or a context; empty for the default context.</param>
    public static IEnumerable<string> LevelsOf(string subject)
    {
        var (context, _) = SplitContextAndName(subject);
        var contextLevel = context == DefaultContext ? "" : $":{context}:";
        return new[] { subject, contextLevel, AllContexts }.Distinct();
    }

    /// <summary>Whether a subject is the given level, or lies within it.</summary>
    /// <param name="level">A subject, a context, or <see cref="AllContexts"/>.</param>
    public static bool IsWithin(string subject, string level) => LevelsOf(subject).Contains(level);

    /// <summary>
    /// Qualifies <paramref name="other"/> with the context of <paramref name="subject"/>, unless it already has one.
    /// </summary>
    public static string ResolveRelativeTo(string subject, string other)
    {
        var context = ContextOf(subject);
        return context == DefaultContext ? other : Qualify(context, other);
    }

    /// <summary>Qualifies a subject with the URL's context. A subject in the default context gets no prefix.</summary>
    /// <param name="context">As in <c>/contexts/{context}/...</c>; null where the path has none.</param>
    /// <exception cref="Http.RejectedException">The context's name has a colon.</exception>
    public static string Qualify(string? context, string subject)
    {
        if (context is not null && !subject.StartsWith(ContextPrefix, StringComparison.Ordinal))
        {
            context = context.Trim(':');
            if (context.Contains(':'))
            {
                throw RegistryErrors.Malformed($"Context name '{context}' cannot contain a colon");
            }

            var leadingDot = context.StartsWith('.') ? "" : ".";
            subject = $":{leadingDot}{context}:{subject}";
        }

        var (subjectContext, name) = SplitContextAndName(subject);
        return subjectContext == DefaultContext ? name : subject;
    }

    public static bool IsValid(string subject)
    {
        var (context, name) = SplitContextAndName(subject);
        return name is not ("" or "*") && $":{context}:" != AllContexts && IsValidLevel(subject);
    }

    /// <summary>Whether a subject or a context of this name may have settings.</summary>
    public static bool IsValidLevel(string level) =>
        SplitContextAndName(level).Name is not ("__GLOBAL" or "__EMPTY") && !level.Any(char.IsControl);

    private static (string Context, string Name) SplitContextAndName(string subject)
    {
        if (subject.StartsWith(ContextPrefix, StringComparison.Ordinal))
        {
            var closingColon = subject.IndexOf(':', 1);
            if (closingColon > 0)
            {
                return (subject[1..closingColon], subject[(closingColon + 1)..]);
            }
        }

        return (DefaultContext, subject);
    }
}
