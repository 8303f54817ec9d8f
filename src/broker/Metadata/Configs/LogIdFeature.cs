using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Metadata.Configs;

/// <summary>
/// Allows <see cref="LogHistory.IdSetting"/> only once all brokers report it. Otherwise a topic would seem to hold
/// another log whenever a client asked an older broker.
/// </summary>
public static class LogIdFeature
{
    public const string Name = "milena.log.ids";

    /// <returns>Why a topic cannot be given this setting; null if it can.</returns>
    internal static string? CheckSetting(MetadataImage image, string setting)
    {
        if (setting == LogHistory.IdSetting && image.FindBrokerWithout(Name) is { } outdatedBroker)
        {
            return $"{setting} cannot be set while broker {outdatedBroker.Id} runs an earlier version.";
        }

        return null;
    }
}
