using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The folders within which connectors may name files (<see cref="ConfigKey.IsPath"/>,
/// <see cref="Connector.FindFiles"/>).
/// </summary>
public sealed class AllowedFolders(IReadOnlyList<string> folders)
{
    public const string FoldersKey = "milena.connect.files.folders";

    /// <summary>Checks settings that a user sends.</summary>
    internal IEnumerable<ConfigProblem> FindProblems(
        Connector connector, IReadOnlyDictionary<string, string?> settings) =>
        FindForbiddenFiles(connector, settings)
            .DistinctBy(file => file.Name)
            .Select(file => new ConfigProblem(file.Name, DescribeForbiddenFile(file)));

    /// <summary>
    /// Checks a connector or task at startup, because its settings may have reached the config topic unvalidated.
    /// </summary>
    /// <exception cref="ConfigException">A path is outside.</exception>
    internal void CheckStart(Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        if (FindForbiddenFiles(connector, settings).FirstOrDefault() is { } file)
        {
            throw new ConfigException(DescribeForbiddenFile(file));
        }
    }

    /// <summary>Checks a path that a running plug-in is about to use.</summary>
    /// <inheritdoc cref="IPluginContext.CheckPath" path="/exception"/>
    public void CheckUse(string path)
    {
        if (!RealPaths.IsWithinAny(path, folders))
        {
            // The text omits the path, so that it stays the same from file to file, and names no target of a link.
            throw new UnauthorizedAccessException(
                DescribeForbiddenFile(new ConfigFile("A file, or the target of a link,", path)));
        }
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

        return $"{file.Name} is outside the folders that connectors may use. "
            + $"{FoldersKey} allows {string.Join(", ", folders)}.";
    }
}
