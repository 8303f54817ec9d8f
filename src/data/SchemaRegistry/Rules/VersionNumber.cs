using System.Globalization;

namespace Milena.SchemaRegistry.Rules;

/// <summary>The version in a URL path: a positive number, or <c>latest</c> or <c>-1</c> for the newest.</summary>
internal static class VersionNumber
{
    public const int Latest = RegistryState.LatestVersion;

    /// <exception cref="Http.RejectedException">The text is not a valid version.</exception>
    public static int Parse(string text)
    {
        if (text.Equals("latest", StringComparison.OrdinalIgnoreCase))
        {
            return Latest;
        }

        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number is Latest or > 0)
        {
            return number;
        }

        throw RegistryErrors.InvalidVersion(text);
    }

    /// <exception cref="Http.RejectedException">There is no such subject or version.</exception>
    public static SchemaVersion Find(RegistryState state, string subject, int number, bool withDeleted)
    {
        var versions = state.VersionsOf(subject);
        var found = number switch
        {
            // A live version is preferred, even to a newer deleted one.
            Latest => state.LiveVersionsOf(subject).LastOrDefault() ?? versions.Values.LastOrDefault(),
            _ => versions.GetValueOrDefault(number),
        };
        var isHidden = found is { Deleted: true } && !withDeleted;
        if (found is not null && !isHidden)
        {
            return found;
        }

        var visibleVersions = withDeleted ? versions.Values : state.LiveVersionsOf(subject);
        if (!visibleVersions.Any())
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        throw RegistryErrors.VersionNotFound(number);
    }
}
