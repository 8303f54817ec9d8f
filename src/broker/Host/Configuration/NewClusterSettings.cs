using Milena.Metadata.Controller;
using Milena.Security.Authentication;

namespace Milena.Host.Configuration;

/// <summary>The initial values for a new cluster, which Kafka takes from <c>kafka-storage format</c>.</summary>
/// <param name="Id">The cluster id, if this node creates the cluster; null for a random id.</param>
/// <param name="Features">The initial feature levels; null for the highest supported levels.</param>
/// <param name="User">The user to create if the cluster has no users.</param>
public sealed record NewClusterSettings(string? Id, IReadOnlyDictionary<string, short>? Features, InitialUser? User)
{
    /// <exception cref="StartupException">A setting has an invalid value.</exception>
    internal static NewClusterSettings Read(IReadOnlyDictionary<string, string> settings)
    {
        string? FindSetting(string key) => settings.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

        var clusterId = FindSetting(NodeKeys.ClusterId) is { } id ? ValidateClusterId(id) : null;
        var features = ChooseFeatureLevels(FindSetting(NodeKeys.ReleaseVersion), FindSetting(NodeKeys.Features));
        var initialUser = FindSetting(NodeKeys.AddScram) is { } user ? ParseInitialUser(user) : null;
        return new NewClusterSettings(clusterId, features, initialUser);
    }

    /// <summary>
    /// As in Kafka, the id need not be a UUID. It must not contain characters that need escaping in files or in the
    /// URLs of the REST proxy.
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
