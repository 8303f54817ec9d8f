using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.PublicApi;

/// <summary>The types and members that a release's manual and samples name, and so promise.</summary>
/// <param name="Names">Each type with its own name, and with the names of its documented members.</param>
internal sealed partial record DocumentedApi(IReadOnlyList<ApiFact> Names)
{
    /// <summary>Finds what <paramref name="code"/> names of an API.</summary>
    /// <remarks>
    /// Names such as <c>Count</c> are everywhere, so a member counts only if the code can reach its type: it names the
    /// type, or a member whose declaration has the type. An extension method needs no such path.
    /// </remarks>
    public static DocumentedApi Find(IEnumerable<ApiFact> api, string code)
    {
        var words = FindWords(code);
        var types = api.ToLookup(fact => fact.QualifiedTypeName);
        var pending = new Queue<string>(
            types.Where(type => IsNamed(type.Key) || type.Any(IsNamedExtension)).Select(type => type.Key));
        var reached = new HashSet<string>();
        var names = new HashSet<ApiFact>();
        while (pending.TryDequeue(out var type))
        {
            if (!reached.Add(type))
            {
                continue;
            }

            foreach (var fact in types[type].Where(fact => fact.Name == fact.TypeName || words.Contains(fact.Name)))
            {
                names.Add(fact with { Text = fact.Name });
                foreach (Match used in QualifiedName().Matches(fact.Text))
                {
                    pending.Enqueue(used.Value);
                }
            }
        }

        return new([.. names.OrderBy(name => name.Text, StringComparer.Ordinal)]);

        // A nested type is named together with its outer type.
        bool IsNamed(string type)
        {
            var parts = type.Split('.');
            var outer = string.Join('.', parts[..^1]);
            return words.Contains(parts[^1]) && (!types.Contains(outer) || IsNamed(outer));
        }

        bool IsNamedExtension(ApiFact fact) =>
            fact.Text.Contains("(this ", StringComparison.Ordinal) && words.Contains(fact.Name);
    }

    /// <summary>Selects the breaks of documented API for which the steps name neither member nor type.</summary>
    public IEnumerable<ApiBreak> FindBreaksWithoutStep(IEnumerable<ApiBreak> breaks, string upgradeSteps)
    {
        var words = FindWords(upgradeSteps);
        return breaks.Where(change => Names.Contains(change.Line with { Text = change.Name }))
            .Where(change => !words.Contains(change.Name) && !words.Contains(change.Line.TypeName));
    }

    private static HashSet<string> FindWords(string text) => [.. Word().Matches(text).Select(word => word.Value)];

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    [GeneratedRegex(@"[\w.]+")]
    private static partial Regex QualifiedName();
}
