using Milena.Http;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Looks for a subject without a context in the other contexts too, in the order of their names, as Confluent's
/// registry does.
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

    /// <param name="find">Throws an error with the status 404 if a subject does not have what is looked for.</param>
    /// <exception cref="RejectedException">No context has it. The error is that of the subject itself.</exception>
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
                    // The references of a schema may be missing in that context. The next one may have it.
                }
            }

            throw;
        }
    }

    /// <summary>
    /// The id in the first context where a subject of this name has it; otherwise in the subject's own context.
    /// </summary>
    public static ContextId ResolveId(RegistryState state, string subject, int id)
    {
        var owner = FindSubjectsWithSameName(state, subject).Prepend(subject)
            .FirstOrDefault(candidate => state.VersionsOf(candidate).Values.Any(version => version.Id == id));
        return new ContextId(SubjectName.ContextOf(owner ?? subject), id);
    }

    private static bool IsNotFound(RejectedException error) => error.ErrorCode / 100 == 404;
}
