using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Model;

namespace Milena.Host;

/// <summary>Finds mistyped keys among a user's settings for Akka.</summary>
/// <remarks>Users may add dispatchers, serializers and deployments under names of their own, so a key that is near to none is no mistake.</remarks>
internal static class AkkaKeys
{
    public static IEnumerable<string> Check(Config given)
    {
        var keys = KeysOf(given).ToList();
        if (keys.Count == 0)
        {
            return [];
        }

        var known = AkkaSettings.References().SelectMany(KeysOf).ToHashSet();
        return
            from key in keys.Except(known)
            let nearest = Spelling.FindMistyped(key, known)
            where nearest is not null
            select KnownKeys.Describe(key, nearest);
    }

    private static IEnumerable<string> KeysOf(Config config) => config.IsEmpty
        ? []
        : KeysOf(config.Root, "").Concat(config.Fallback is { } fallback ? KeysOf(fallback) : []);

    private static IEnumerable<string> KeysOf(HoconValue value, string path) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => KeysOf(item.Value, path.Length == 0 ? item.Key : $"{path}.{item.Key}"))
        : [path];
}
