using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;

namespace Milena.Metadata.Configs;

/// <summary>
/// A broker of an earlier version would take keys in any partition and remove tombstones, so no index is turned on
/// while one runs.
/// </summary>
public static class KeyIndexFeature
{
    /// <summary>The feature by which a broker registers that it keeps key indexes.</summary>
    public const string Name = "milena.key-index";

    /// <returns>Null if a topic may get these settings.</returns>
    internal static string? Check(
        MetadataImage image, IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after)
    {
        if (KeyIndexRules.IsOn(after) && !KeyIndexRules.IsOn(before) && image.FindBrokerWithout(Name) is { } earlier)
        {
            return $"{KeyIndexes.Setting} cannot be set while broker {earlier.Id} runs an earlier version.";
        }

        return null;
    }
}
