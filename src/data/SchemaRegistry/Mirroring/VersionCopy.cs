using Milena.Http;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>
/// One pass that copies versions from one registry to another, each after those that it refers to. It serves both
/// directions.
/// </summary>
/// <param name="all">The versions of the registry that is read.</param>
/// <param name="put">
/// Stores a version, and returns the number that it has in the other registry. Throws a rejection if that cannot be.
/// </param>
internal sealed class VersionCopy(IEnumerable<SchemaVersion> all, Func<SchemaVersion, Task<int>> put)
{
    private readonly Dictionary<SubjectVersion, SchemaVersion> _versions = all.ToDictionary(version => version.Key);

    /// <summary>The number of each version in the other registry; null if it was refused, or is being copied.</summary>
    private readonly Dictionary<SubjectVersion, int?> _targetNumbers = [];

    public List<(SchemaVersion Version, string Reason)> Refused { get; } = [];

    /// <summary>The versions that have another number in the other registry.</summary>
    public IEnumerable<(SubjectVersion Version, int Number)> Moved =>
        _targetNumbers
            .Where(pair => pair.Value is { } number && number != pair.Key.Version)
            .Select(pair => (pair.Key, pair.Value!.Value));

    /// <summary>
    /// The number for a version among those of its subject in another registry. Records need the id, so a version whose
    /// number belongs to another schema there takes the next free one.
    /// </summary>
    public static (int Number, bool IsThere) ChooseVersionNumber(
        SchemaVersion version, IReadOnlyCollection<SchemaVersion> others)
    {
        var sameNumber = others.FirstOrDefault(other => other.Version == version.Version);
        if (sameNumber?.Id == version.Id)
        {
            return (version.Version, IsThere: true);
        }

        var sameId = others.Where(other => other.Id == version.Id).MaxBy(other => other.Version);
        var acceptsOtherNumber = sameNumber is not null || version.Deleted;
        if (sameId is not null && acceptsOtherNumber)
        {
            return (sameId.Version, IsThere: true);
        }

        if (sameNumber is null)
        {
            return (version.Version, IsThere: false);
        }

        return (others.Max(other => other.Version) + 1, IsThere: false);
    }

    public async Task RunAsync(Func<SchemaVersion, bool> wanted)
    {
        foreach (var version in _versions.Values.Where(wanted)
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
            var number = await put(copy);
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
