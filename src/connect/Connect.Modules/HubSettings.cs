using Milena.Host.Configuration;
using Milena.Security;
using Milena.Settings;

namespace Milena.Connect.Modules;

/// <summary>Where plug-ins for the cluster come from, and which users may install them.</summary>
/// <remarks>
/// This is not a record, because a record's <see cref="object.ToString"/> would print the secret key.
/// </remarks>
public sealed class HubSettings
{
    internal const string FeedsKey = "milena.connect.hub.feeds";

    private const string SecretKey = "milena.connect.hub.secret.key";
    private const string CopiesKey = "milena.connect.hub.accept.copies";
    private const string InstallersKey = "milena.connect.hub.installers";

    /// <summary>Anyone who can read the hub's topic could brute-force a short key from its signed records.</summary>
    private const int MinKeyLength = 32;

    /// <summary>The secret signing key; null on a node that does not accept plug-ins from its cluster.</summary>
    public string? Key { get; private init; }

    /// <summary>Addresses of NuGet feeds, and folders.</summary>
    public IReadOnlyList<string> Feeds { get; private init; } = [];

    public IReadOnlySet<Principal> Installers { get; private init; } = new HashSet<Principal>();

    internal bool AcceptsCopies { get; private init; }

    internal static IReadOnlyList<string> Keys => [SecretKey, FeedsKey, InstallersKey, CopiesKey];

    /// <exception cref="StartupException">A value is invalid.</exception>
    internal static HubSettings Read(Dictionary<string, string> nodeSettings)
    {
        var key = nodeSettings.GetValueOrDefault(SecretKey) is { Length: > 0 } given ? given : null;
        var installers = nodeSettings.Users(InstallersKey);
        var isKeyTooShort = key is { Length: < MinKeyLength };
        var isKeyMissing = key is null && installers.Count > 0;
        if (isKeyTooShort || isKeyMissing)
        {
            throw new StartupException(
                $"{SecretKey} needs at least {MinKeyLength} random characters, the same on all nodes: try openssl rand -hex 32.");
        }

        if (!bool.TryParse(nodeSettings.GetValueOrDefault(CopiesKey, "false"), out var acceptsCopies))
        {
            throw new StartupException($"{CopiesKey} takes true or false.");
        }

        var feeds = SettingDefinition.SplitList(nodeSettings.GetValueOrDefault(FeedsKey, ""));
        return new HubSettings
        {
            Key = key,
            Installers = installers,
            AcceptsCopies = acceptsCopies,
            Feeds = [.. feeds.Select(ParseFeed)],
        };
    }

    private static string ParseFeed(string feed)
    {
        if (!feed.Contains("://", StringComparison.Ordinal))
        {
            return Path.GetFullPath(feed);
        }

        if (Uri.TryCreate(feed, UriKind.Absolute, out var address) && address.Scheme is "http" or "https")
        {
            return feed;
        }

        // The value is left out, because it may have a password in it.
        throw new StartupException($"{FeedsKey} takes folders, and addresses that begin with https:// or http://.");
    }
}
