using NuGet.Frameworks;
using NuGet.Packaging.Core;
using NuGet.Versioning;

namespace Milena.Connect.Hub;

/// <summary>A package version selected for installation, and the feed to download it from.</summary>
internal sealed record ChosenPackage(
    PackageIdentity Identity, PackageFeed Feed, IReadOnlyList<PackageDependency> Dependencies);

/// <summary>
/// Resolves a plug-in's dependencies. Like a build, it picks the lowest version that all dependent packages accept.
/// </summary>
/// <param name="feeds">
/// Each package comes from the first feed that has it, so that a later feed cannot slip in a newer version under its
/// name.
/// </param>
/// <param name="pluginFeeds">How many of the first feeds are searched for the plug-in itself.</param>
/// <param name="provided">Packages that the host gives to plug-ins, with their versions; null for any version.</param>
internal sealed class PackageGraph(
    IReadOnlyList<PackageFeed> feeds, int pluginFeeds, IReadOnlyDictionary<string, string?> provided)
{
    private const int MaxPackages = 500;

    /// <summary>Limits how often the dependency walk restarts. Each restart raises at least one version.</summary>
    private const int MaxWalks = 1000;

    private static readonly NuGetFramework Framework = NuGetFramework.Parse($"net{Environment.Version.ToString(2)}");

    private readonly Dictionary<string, (PackageFeed? Feed, List<NuGetVersion> Versions)> _versions =
        new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<PackageIdentity, ChosenPackage> _packages = [];

    /// <param name="version">
    /// Null or <c>latest</c> for the newest release, or the newest preview where there is no release.
    /// </param>
    /// <returns>The package itself, followed by its dependencies in breadth-first order.</returns>
    /// <exception cref="HubException">
    /// There is no such package, or two need a third one in versions that exclude each other.
    /// </exception>
    public async Task<IReadOnlyList<ChosenPackage>> ResolveAsync(
        string id, string? version, CancellationToken cancellation)
    {
        var root = await FindRootAsync(id, version, cancellation);
        var chosenVersions = new Dictionary<string, NuGetVersion>(StringComparer.OrdinalIgnoreCase);
        for (var walk = 0; walk < MaxWalks; walk++)
        {
            if (await WalkDependenciesAsync(root, chosenVersions, cancellation) is { } packages)
            {
                return packages;
            }
        }

        throw new HubException($"The packages that {root} needs do not fit together.");
    }

    /// <summary>Walks the dependencies with the versions chosen so far.</summary>
    /// <returns>Null if a version was raised, because the dependencies may now differ.</returns>
    private async Task<List<ChosenPackage>?> WalkDependenciesAsync(
        PackageIdentity root, Dictionary<string, NuGetVersion> chosenVersions, CancellationToken cancellation)
    {
        var requiredRanges =
            new Dictionary<string, List<(PackageIdentity By, VersionRange Range)>>(StringComparer.OrdinalIgnoreCase);
        List<ChosenPackage> packages = [await GetPackageAsync(root, cancellation)];
        // Breadth first: the list grows while it is walked.
        for (var i = 0; i < packages.Count; i++)
        {
            var package = packages[i];
            foreach (var dependency in package.Dependencies)
            {
                if (IsProvided(package.Identity, dependency))
                {
                    continue;
                }

                var isNew = requiredRanges.TryAdd(dependency.Id, []);
                var ranges = requiredRanges[dependency.Id];
                ranges.Add((package.Identity, dependency.VersionRange));
                if (!chosenVersions.TryGetValue(dependency.Id, out var version)
                    || !dependency.VersionRange.Satisfies(version))
                {
                    chosenVersions[dependency.Id] = await ChooseVersionAsync(
                        dependency.Id, ranges, atLeast: version, cancellation);
                    if (!isNew)
                    {
                        return null;
                    }
                }

                if (isNew)
                {
                    packages.Add(
                        await GetPackageAsync(
                            new PackageIdentity(dependency.Id, chosenVersions[dependency.Id]), cancellation));
                    if (packages.Count > MaxPackages)
                    {
                        throw new HubException($"{root} is refused: it needs more than {MaxPackages} packages.");
                    }
                }
            }
        }

        return packages;
    }

    private async Task<NuGetVersion> ChooseVersionAsync(
        string id,
        List<(PackageIdentity By, VersionRange Range)> needs,
        NuGetVersion? atLeast,
        CancellationToken cancellation)
    {
        var (_, versions) = await FindVersionsAsync(id, feeds, cancellation);
        if (versions.Count == 0)
        {
            throw new HubException(
                $"{needs[0].By} needs {id}, which no source has. Add a feed or a folder that has it.");
        }

        var lowestVersion = versions
            .Where(version => atLeast is null || version >= atLeast)
            .Where(version => needs.TrueForAll(need => need.Range.Satisfies(version)))
            .OrderBy(version => version.IsPrerelease)
            .FirstOrDefault();
        if (lowestVersion is null)
        {
            var requirements = string.Join(", ", needs.Select(need => $"{need.By} needs {need.Range.PrettyPrint()}"));
            throw new HubException($"No version of {id} fits: {requirements}. There is: {FormatNewest(versions)}");
        }

        return lowestVersion;
    }

    private async Task<PackageIdentity> FindRootAsync(string id, string? version, CancellationToken cancellation)
    {
        NuGetVersion? requestedVersion = null;
        var wantsLatest = version is null or "latest";
        if (!wantsLatest && !NuGetVersion.TryParse(version, out requestedVersion))
        {
            throw new HubException($"'{version}' is no version, such as 1.2.0.");
        }

        var rootFeeds = feeds.Take(pluginFeeds).ToList();
        var (_, versions) = await FindVersionsAsync(id, rootFeeds, cancellation);
        if (versions.Count == 0)
        {
            throw new HubException(
                $"There is no package {id} in {string.Join(", ", rootFeeds.Select(feed => feed.Name))}. Try: milena connect search");
        }

        if (wantsLatest)
        {
            var latest = versions.OrderBy(candidate => !candidate.IsPrerelease).ThenBy(candidate => candidate).Last();
            return new PackageIdentity(id, latest);
        }

        var match = versions.Find(candidate => candidate == requestedVersion)
            ?? throw new HubException($"{id} has no version {requestedVersion}. There is: {FormatNewest(versions)}");
        return new PackageIdentity(id, match);
    }

    private static string FormatNewest(List<NuGetVersion> versions) => string.Join(", ", versions.TakeLast(10));

    private async Task<(PackageFeed? Feed, List<NuGetVersion> Versions)> FindVersionsAsync(
        string id, IReadOnlyList<PackageFeed> candidateFeeds, CancellationToken cancellation)
    {
        if (_versions.TryGetValue(id, out var cached))
        {
            return cached;
        }

        foreach (var feed in candidateFeeds)
        {
            if (await feed.ListVersionsAsync(id, cancellation) is { Count: > 0 } versions)
            {
                _versions[id] = (feed, versions);
                return (feed, versions);
            }
        }

        _versions[id] = (null, []);
        return _versions[id];
    }

    private async Task<ChosenPackage> GetPackageAsync(PackageIdentity identity, CancellationToken cancellation)
    {
        if (!_packages.TryGetValue(identity, out var package))
        {
            var feed = (await FindVersionsAsync(identity.Id, feeds, cancellation)).Feed!;
            var dependencyInfo = await feed.GetDependenciesAsync(identity, cancellation);
            var group = NuGetFrameworkUtility.GetNearest(
                dependencyInfo.DependencyGroups, Framework, dependencyGroup => dependencyGroup.TargetFramework);
            package = new ChosenPackage(dependencyInfo.PackageIdentity, feed, [.. group?.Packages ?? []]);
            _packages[identity] = package;
        }

        return package;
    }

    /// <exception cref="HubException">The host provides the package, but in too old a version.</exception>
    private bool IsProvided(PackageIdentity dependent, PackageDependency dependency)
    {
        if (!provided.TryGetValue(dependency.Id, out var version))
        {
            return false;
        }

        if (version is null)
        {
            return true;
        }

        // Ignore the range's upper bound, so that a plug-in outlives an upgrade of the program. Its assemblies are
        // checked against the API after the download.
        var atLeast = new VersionRange(dependency.VersionRange.MinVersion, dependency.VersionRange.IsMinInclusive);
        // The fourth number of a version only tells builds of the same API apart.
        var build = atLeast.MinVersion?.Revision ?? 0;
        var providedVersion = build == 0 ? version : $"{version}.{build}";
        if (!atLeast.Satisfies(NuGetVersion.Parse(providedVersion)))
        {
            throw new HubException(
                $"{dependent} needs {dependency.Id} {dependency.VersionRange.PrettyPrint()}, and this program has {version}. "
                + "Install another version of either.");
        }

        return true;
    }
}
