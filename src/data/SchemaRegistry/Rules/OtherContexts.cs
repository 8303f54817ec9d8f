using Milena.Http;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Extends the lookup of an unqualified subject to all other contexts, in alphabetical order, as Confluent's registry
/// does.
/// </summary>
internal static class OtherContexts
{
    /// <summary>The subjects of this name in other contexts; none if the subject names a context.</summary>
    public static IEnumerable<string> FindSubjectsWithSameName(RegistryState state, string subject)
    {
        if (SubjectName.ContextOf(subject) != SubjectName.DefaultContext)
        {
            return [];
        }

        var otherContexts = state.HighestIds.Keys
            .Where(context => context != SubjectName.DefaultContext)
            .Order(StringComparer.Ordinal);
        return otherContexts.Select(context => $":{context}:{subject}").Where(state.Subjects.ContainsKey);
    }

    /// <param name="find">
    /// Looks up the version in one subject. Throws an error with status 404 if it is missing.
    /// </param>
    /// <exception cref="RejectedException">
    /// No context has the version. The first lookup's error is rethrown.
    /// </exception>
    public static SchemaVersion Find(RegistryState state, string subject, Func<string, SchemaVersion> find)
    {
        try
        {
            return find(subject);
        }
        catch (RejectedException e) when (IsNotFound(e))
        {
            foreach (var other in FindSubjectsWithSameName(state, subject))
            {
                try
                {
                    return find(other);
                }
                catch (RejectedException error)
                    when (IsNotFound(error) || error.ErrorCode == RegistryErrors.InvalidSchemaCode)
                {
                    // This context lacks the schema or its references. Try the next context.
                }
            }

            throw;
        }
    }

    /// <summary>
    /// Qualifies an id with the first context in which a subject of this name uses the id. Falls back to the subject's
    /// own context.
    /// </summary>
    public static ContextId ResolveId(RegistryState state, string subject, int id)
    {
        var owner = FindSubjectsWithSameName(state, subject).Prepend(subject)
            .FirstOrDefault(candidate => state.VersionsOf(candidate).Values.Any(version => version.Id == id));
        return new ContextId(SubjectName.ContextOf(owner ?? subject), id);
    }

    // The first three digits of a five-digit error code are the HTTP status.
    private static bool IsNotFound(RejectedException error) => error.ErrorCode / 100 == 404;
}
