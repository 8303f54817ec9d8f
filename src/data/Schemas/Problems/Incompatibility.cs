using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>
/// One parsed compatibility problem, as reported by a registry or
/// <see cref="ParsedSchema.FindProblemsReading(ParsedSchema)"/>.
/// </summary>
/// <remarks>
/// A problem is <c>{errorType:'…', description:'…', additionalInfo:'…'}</c>. Other messages are notes about what was
/// compared.
/// </remarks>
/// <param name="Type">
/// Confluent's name for the problem, such as <c>TYPE_MISMATCH</c>; empty if the message has none.
/// </param>
/// <param name="Path">
/// The place in a schema: <c>/fields/1</c>, <c>#/properties/id</c>, <c>#/User/2</c>; null if the message names none.
/// </param>
/// <param name="IsInNew">Whether the path refers to the new schema rather than the old one.</param>
internal sealed partial record Incompatibility(string Type, string Reason, string? Path, bool IsInNew)
{
    public static IReadOnlyList<Incompatibility> Read(IEnumerable<string> messages)
    {
        var problems = messages.Where(message => !Note().IsMatch(message));
        return [.. problems.Select(message => ParseMessage(message.ReplaceLineEndings(" ")))];
    }

    private static Incompatibility ParseMessage(string message)
    {
        var type = ErrorType().Match(message).Groups["type"].Value;
        var reason = ExtractReason(message);
        var location = Place().Match(reason);
        var path = location.Success ? location.Groups["path"].Value : null;
        return new Incompatibility(type, reason, path, IsInNew: location.Groups["side"].Value != "old");
    }

    private static string ExtractReason(string message)
    {
        var match = Problem().Match(message);
        if (!match.Success)
        {
            return message;
        }

        var description = match.Groups["text"].Value;
        var additionalInfo = match.Groups["info"].Value;
        if (additionalInfo.Length == 0 || description.Contains(additionalInfo, StringComparison.Ordinal))
        {
            return description;
        }

        return $"{description} ({additionalInfo})";
    }

    [GeneratedRegex(@"^\{(?:oldSchemaVersion|oldSchema|validateFields|compatibility): ")]
    private static partial Regex Note();

    [GeneratedRegex("""^\{errorType:['"](?<type>\w+)""")]
    private static partial Regex ErrorType();

    /// <summary>Captures the quoted description as "text", and the optional additionalInfo as "info".</summary>
    [GeneratedRegex(
        """description:(?<quote>['"])(?<text>.*?)\k<quote>(?:, additionalInfo:(?<other>['"])(?<info>.*)\k<other>)?\}?$""")]
    private static partial Regex Problem();

    /// <summary>Matches a quoted path, and the first "new" or "old" after it.</summary>
    [GeneratedRegex(@"path:? '(?<path>#?/[^']*)'(?:.*?\b(?<side>new|old)\b)?")]
    private static partial Regex Place();
}
