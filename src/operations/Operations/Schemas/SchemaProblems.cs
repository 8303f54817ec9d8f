using System.Text.RegularExpressions;

namespace Milena.Operations.Schemas;

/// <summary>Reads what registries write about incompatible schemas.</summary>
/// <remarks>A problem is <c>{errorType:'…', description:'…', additionalInfo:'…'}</c>. Between problems stand notes about what was compared.</remarks>
internal static partial class SchemaProblems
{
    public static IReadOnlyList<SchemaProblem> Read(IEnumerable<string> messages) =>
        [.. messages.Where(message => !Note().IsMatch(message)).Select(message => Read(message.ReplaceLineEndings(" ")))];

    private static SchemaProblem Read(string message)
    {
        var reason = message;
        if (Problem().Match(message) is { Success: true } match)
        {
            var (text, more) = (match.Groups["text"].Value, match.Groups["info"].Value);
            reason = more.Length == 0 || text.Contains(more, StringComparison.Ordinal) ? text : $"{text} ({more})";
        }

        var place = Place().Match(reason);
        return place.Success
            ? new SchemaProblem(reason, place.Groups["path"].Value, place.Groups["side"].Value != "old")
            : new SchemaProblem(reason, null, true);
    }

    [GeneratedRegex(@"^\{(?:oldSchemaVersion|oldSchema|validateFields|compatibility): ")]
    private static partial Regex Note();

    [GeneratedRegex("""description:(?<quote>['"])(?<text>.*?)\k<quote>(?:, additionalInfo:(?<other>['"])(?<info>.*)\k<other>)?\}?$""")]
    private static partial Regex Problem();

    /// <summary>Matches a quoted path, and the first "new" or "old" after it.</summary>
    [GeneratedRegex(@"path:? '(?<path>#?/[^']*)'(?:.*?\b(?<side>new|old)\b)?")]
    private static partial Regex Place();
}
