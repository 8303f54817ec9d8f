using Milena.Connect.Api;
using Milena.Platform;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>
/// The folders within which connectors may name files (<see cref="ConfigKey.IsPath"/>,
/// <see cref="Connector.FindFiles"/>).
/// </summary>
/// <param name="folders">Empty to allow no file.</param>
/// <param name="isStrict">
/// Whether existing connectors fail if they use a path outside these folders. If false, they keep running, so that an
/// upgrade stops no connector.
/// </param>
public sealed class AllowedFolders(IReadOnlyList<string> folders, bool isStrict)
{
    public const string FoldersKey = "milena.connect.files.folders";
    public const string StrictKey = "milena.connect.files.strict";

    /// <summary>
    /// Whether a running connector is refused a link that leads out of these folders, and a config provider one that
    /// leads out of its <c>allowed.paths</c>. If false, both follow such links.
    /// </summary>
    public bool ConfinesLinks { get; init; }

    /// <summary>Checks settings that a user sends.</summary>
    /// <param name="stored">The settings of the stored connector of this name and class; null for none.</param>
    internal IEnumerable<ConfigProblem> FindProblems(
        Connector connector,
        IReadOnlyDictionary<string, string?> settings,
        IReadOnlyDictionary<string, string?>? stored)
    {
        var forbiddenFiles = FindForbiddenFiles(connector, settings);
        if (!isStrict && stored is not null)
        {
            // Compare the files too: another setting, such as the dialect, can turn an unchanged URL into a path.
            var keptFiles = FindForbiddenFiles(connector, stored)
                .Where(file => stored.GetValueOrDefault(file.Name) == settings.GetValueOrDefault(file.Name));
            forbiddenFiles = forbiddenFiles.Except(keptFiles);
        }

        return forbiddenFiles
            .DistinctBy(file => file.Name)
            .Select(file => new ConfigProblem(file.Name, DescribeForbiddenFile(file)));
    }

    /// <summary>
    /// Checks a connector or task at startup, because its settings may have reached the config topic unvalidated.
    /// </summary>
    /// <returns>A warning; null if all paths are allowed.</returns>
    /// <exception cref="ConfigException">A path is outside, and the worker is strict.</exception>
    internal string? CheckStart(Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        if (FindForbiddenFiles(connector, settings).FirstOrDefault() is not { } file)
        {
            return null;
        }

        if (isStrict)
        {
            throw new ConfigException(DescribeForbiddenFile(file));
        }

        return $"{DescribeForbiddenFile(file)} The connector runs only while {StrictKey} is false.";
    }

    /// <summary>Checks a path that a running plug-in is about to use.</summary>
    /// <inheritdoc cref="IPluginContext.CheckPath" path="/exception"/>
    public void CheckUse(string path, IPluginContext plugin)
    {
        if (RealPaths.IsWithinAny(path, folders))
        {
            return;
        }

        // The text omits the path, so that it stays the same from file to file, and names no target of a link.
        var problem = DescribeForbiddenFile(new ConfigFile("A file, or the target of a link,", path));
        if (ConfinesLinks)
        {
            throw new UnauthorizedAccessException(problem);
        }

        plugin.ReportStatus("allowed folders", $"{problem} {SecurityGaps.StrictSetting} would refuse it.");
    }

    private IEnumerable<ConfigFile> FindForbiddenFiles(
        Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        var files = connector.Config
            .Where(key => key.IsPath)
            .SelectMany(GetPaths, (key, path) => new ConfigFile(key.Name, path));

        // FindFiles needs parsed settings. Skipping it is safe, because a connector with invalid settings does not
        // start.
        var isValid = connector.Config.Validate(settings).All(result => result.Errors.Count == 0);
        if (isValid)
        {
            files = files.Concat(connector.FindFiles(connector.Config.Parse(settings)));
        }

        return files.Where(file => file.Path is null || !RealPaths.IsWithinAny(file.Path, folders));

        IEnumerable<string> GetPaths(ConfigKey key)
        {
            var text = settings.GetValueOrDefault(key.Name) ?? key.Default ?? "";
            var paths = key.Type == ConfigType.List ? text.Split(',') : [text];
            return paths.Select(path => path.Trim()).Where(path => path.Length > 0);
        }
    }

    private string DescribeForbiddenFile(ConfigFile file)
    {
        if (file.Path is null)
        {
            return $"{file.Name} can reach what is outside the folders that connectors may use. docs/operate/security.md says what is allowed.";
        }

        var problem = $"{file.Name} is outside the folders that connectors may use.";
        if (folders.Count == 0)
        {
            return $"{problem} This node has none: list them in its setting {FoldersKey}.";
        }

        return $"{problem} {FoldersKey} allows {string.Join(", ", folders)}.";
    }
}
