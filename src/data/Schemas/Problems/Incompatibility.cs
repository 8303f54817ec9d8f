using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>One problem of those that registries and <see cref="ParsedSchema.FindProblemsReading(ParsedSchema)"/> report.</summary>
/// <remarks>A problem is <c>{errorType:'…', description:'…', additionalInfo:'…'}</c>. Between problems stand notes about what was compared.</remarks>
/// <param name="Type">Confluent's name for the problem, such as <c>TYPE_MISMATCH</c>; empty if the message has none.</param>
/// <param name="Path">The place in a schema: <c>/fields/1</c>, <c>#/properties/id</c>, <c>#/User/2</c>; null if the message names none.</param>
/// <param name="IsInNew">Whether the message says that the path is one of the new schema.</param>
internal sealed partial record Incompatibility(string Type, string Reason, string? Path, bool IsInNew)
{
    public static IReadOnlyList<Incompatibility> Read(IEnumerable<string> messages) =>
        [.. messages.Where(message => !Note().IsMatch(message)).Select(message => Read(message.ReplaceLineEndings(" ")))];

    private static Incompatibility Read(string message)
    {
        var reason = message;
        if (Problem().Match(message) is { Success: true } match)
        {
            var text = match.Groups["text"].Value;
            var more = match.Groups["info"].Value;
            reason = more.Length == 0 || text.Contains(more, StringComparison.Ordinal) ? text : $"{text} ({more})";
        }

        var place = Place().Match(reason);
        return new Incompatibility(
            ErrorType().Match(message).Groups["type"].Value, reason,
            place.Success ? place.Groups["path"].Value : null, place.Groups["side"].Value != "old");
    }

    [GeneratedRegex(@"^\{(?:oldSchemaVersion|oldSchema|validateFields|compatibility): ")]
    private static partial Regex Note();

    [GeneratedRegex("""^\{errorType:['"](?<type>\w+)""")]
    private static partial Regex ErrorType();

    [GeneratedRegex("""description:(?<quote>['"])(?<text>.*?)\k<quote>(?:, additionalInfo:(?<other>['"])(?<info>.*)\k<other>)?\}?$""")]
    private static partial Regex Problem();

    /// <summary>Matches a quoted path, and the first "new" or "old" after it.</summary>
    [GeneratedRegex(@"path:? '(?<path>#?/[^']*)'(?:.*?\b(?<side>new|old)\b)?")]
    private static partial Regex Place();
}
