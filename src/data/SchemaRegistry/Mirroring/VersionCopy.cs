using Milena.Http;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>
/// One pass that copies versions to a target registry, referenced versions first. Used for both directions of a mirror.
/// </summary>
/// <param name="sourceVersions">All versions of the registry to copy from.</param>
/// <param name="storeVersion">
/// Stores a version in the target registry and returns its number there, or throws a <see cref="RejectedException"/>.
/// </param>
internal sealed class VersionCopy(
    IEnumerable<SchemaVersion> sourceVersions, Func<SchemaVersion, Task<int>> storeVersion)
{
    private readonly Dictionary<SubjectVersion, SchemaVersion> _versions = sourceVersions.ToDictionary(
        version => version.Key);

    /// <summary>The number of each version in the other registry; null if it was refused, or is being copied.</summary>
    private readonly Dictionary<SubjectVersion, int?> _targetNumbers = [];

    public List<(SchemaVersion Version, string Reason)> Refused { get; } = [];

    /// <summary>The versions that have another number in the other registry.</summary>
    public IEnumerable<(SubjectVersion Version, int Number)> Renumbered =>
        _targetNumbers
            .Where(pair => pair.Value is { } number && number != pair.Key.Version)
            .Select(pair => (pair.Key, pair.Value!.Value));

    /// <summary>
    /// Chooses a version's number in the target registry, and reports whether the version already exists there. If a
    /// different schema has that number, the next free number is used: records depend only on the schema id.
    /// </summary>
    public static (int Number, bool IsThere) ChooseVersionNumber(
        SchemaVersion version, IReadOnlyCollection<SchemaVersion> targetVersions)
    {
        var sameNumber = targetVersions.FirstOrDefault(other => other.Version == version.Version);
        if (sameNumber?.Id == version.Id)
        {
            return (version.Version, IsThere: true);
        }

        var sameId = targetVersions.Where(other => other.Id == version.Id).MaxBy(other => other.Version);
        var acceptsOtherNumber = sameNumber is not null || version.Deleted;
        if (sameId is not null && acceptsOtherNumber)
        {
            return (sameId.Version, IsThere: true);
        }

        if (sameNumber is null)
        {
            return (version.Version, IsThere: false);
        }

        return (targetVersions.Max(other => other.Version) + 1, IsThere: false);
    }

    public async Task RunAsync(Func<SchemaVersion, bool> shouldCopy)
    {
        foreach (var version in _versions.Values.Where(shouldCopy)
            .OrderBy(version => version.Version)
            .ThenBy(version => version.Id))
        {
            await CopyWithReferencesAsync(version);
        }
    }

    private async Task<int?> CopyWithReferencesAsync(SchemaVersion version)
    {
        if (!_targetNumbers.TryAdd(version.Key, null))
        {
            return _targetNumbers[version.Key];
        }

        var references = new List<SchemaReference>();
        foreach (var reference in version.References ?? [])
        {
            var subject = SubjectName.ResolveRelativeTo(version.Subject, reference.Subject);
            var target = FindReferencedVersion(subject, reference.Version);
            var targetNumber = target is null ? null : await CopyWithReferencesAsync(target);
            if (targetNumber is null)
            {
                var problem = target is null ? "is gone" : "is not copied";
                Refused.Add((version, $"It refers to version {reference.Version} of {subject}, which {problem}."));
                return null;
            }

            references.Add(reference with { Version = targetNumber.Value });
        }

        try
        {
            var copy = references.Count == 0 ? version : version with { References = references };
            var number = await storeVersion(copy);
            _targetNumbers[version.Key] = number;
            return number;
        }
        catch (RejectedException e)
        {
            Refused.Add((version, e.Message));
            return null;
        }
    }

    private SchemaVersion? FindReferencedVersion(string subject, int number)
    {
        if (number == RegistryState.LatestVersion)
        {
            return _versions.Values
                .Where(version => version.Subject == subject && !version.Deleted)
                .MaxBy(version => version.Version);
        }

        return _versions.GetValueOrDefault(new SubjectVersion(SubjectName.Qualify(null, subject), number));
    }
}
