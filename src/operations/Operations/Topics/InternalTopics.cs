using System.Text.RegularExpressions;

namespace Milena.Operations.Topics;

/// <summary>
/// Recognizes topics in which services keep their state. Brokers mark only their own topics as internal.
/// </summary>
internal static partial class InternalTopics
{
    /// <summary>
    /// Whether the name starts with an underscore, or looks like Connect's config, offset or status topic.
    /// </summary>
    public static bool Contains(string name) => name.StartsWith('_') || OfWorkers().IsMatch(name);

    [GeneratedRegex("(^|[._-])connect([._-]cluster)?[._-](configs?|offsets?|status(es)?)$")]
    private static partial Regex OfWorkers();
}
