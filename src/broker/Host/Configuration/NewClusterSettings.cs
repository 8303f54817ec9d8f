using Milena.Metadata.Controller;
using Milena.Security.Authentication;

namespace Milena.Host.Configuration;

/// <summary>What <c>kafka-storage format</c> would decide.</summary>
/// <param name="Id">For a cluster that this node starts; null for a random one.</param>
/// <param name="Features">The feature levels of such a cluster; null for the highest.</param>
/// <param name="User">Created in a cluster that has no users.</param>
public sealed record NewClusterSettings(string? Id, IReadOnlyDictionary<string, short>? Features, InitialUser? User)
{
    /// <exception cref="StartupException">A value does not fit.</exception>
    internal static NewClusterSettings Read(IReadOnlyDictionary<string, string> own)
    {
        string? FindSetting(string key) => own.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

        var clusterId = FindSetting(NodeKeys.ClusterId) is { } id ? ValidateClusterId(id) : null;
        var features = ChooseFeatureLevels(FindSetting(NodeKeys.ReleaseVersion), FindSetting(NodeKeys.Features));
        var initialUser = FindSetting(NodeKeys.AddScram) is { } user ? ParseInitialUser(user) : null;
        return new NewClusterSettings(clusterId, features, initialUser);
    }

    /// <summary>
    /// Takes more than Kafka's UUIDs, as Kafka does, but nothing that needs escaping in files and in the paths of the
    /// REST proxy.
    /// </summary>
    private static string ValidateClusterId(string id)
    {
        if (id.Length > 255 || !id.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '='))
        {
            throw new StartupException(
                $"'{id}' is no value for {NodeKeys.ClusterId}: it takes up to 255 letters, digits, '-', '_' and '='.");
        }

        return id;
    }

    private static IReadOnlyDictionary<string, short>? ChooseFeatureLevels(string? release, string? features)
    {
        if (release is null && features is null)
        {
            return null;
        }

        try
        {
            return InitialFeatures.Choose(release, features ?? "");
        }
        catch (FormatException e)
        {
            throw new StartupException($"{e.Message} Check --release-version and --feature.");
        }
    }

    private static InitialUser ParseInitialUser(string text)
    {
        try
        {
            return InitialUser.Parse(text);
        }
        catch (FormatException e)
        {
            throw new StartupException($"{NodeKeys.AddScram} cannot be used: {e.Message}");
        }
    }
}
