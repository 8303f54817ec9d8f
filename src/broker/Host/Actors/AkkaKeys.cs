using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Platform;
using Milena.Settings;

namespace Milena.Host;

/// <summary>Finds mistyped keys among a user's settings for Akka.</summary>
/// <remarks>
/// Only a key that resembles a known one is reported: users may add dispatchers, serializers and deployments under
/// names of their own.
/// </remarks>
internal static class AkkaKeys
{
    public static IEnumerable<string> Check(Config given)
    {
        var keys = ListKeys(given).ToList();
        if (keys.Count == 0)
        {
            return [];
        }

        var known = AkkaSettings.References().SelectMany(ListKeys).ToHashSet();
        return
            from key in keys.Except(known)
            let nearest = Spelling.FindMistyped(key, known)
            where nearest is not null
            select KnownKeys.Describe(key, nearest);
    }

    private static IEnumerable<string> ListKeys(Config config)
    {
        if (config.IsEmpty)
        {
            return [];
        }

        var keys = ListLeafPaths(config.Root, "");
        return config.Fallback is { } fallback ? keys.Concat(ListKeys(fallback)) : keys;
    }

    private static IEnumerable<string> ListLeafPaths(HoconValue value, string path)
    {
        if (!value.IsObject())
        {
            return [path];
        }

        var prefix = path.Length == 0 ? "" : $"{path}.";
        return value.GetObject().Items.SelectMany(item => ListLeafPaths(item.Value, prefix + item.Key));
    }
}
