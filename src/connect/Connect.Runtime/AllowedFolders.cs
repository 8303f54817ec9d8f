using Milena.Connect.Api;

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

    /// <summary>Linux's limit on symbolic links in a path. A longer chain counts as a loop.</summary>
    private const int MaxLinks = 40;

    /// <summary>Checks settings that a user sends.</summary>
    /// <param name="isStored">Whether the stored connector already has this setting's value.</param>
    internal IEnumerable<ConfigProblem> FindProblems(
        Connector connector, IReadOnlyDictionary<string, string?> settings, Func<string, bool> isStored) =>
        FindForbiddenPaths(connector, settings).Where(problem => isStrict || !isStored(problem.Name));

    /// <summary>
    /// Checks a connector or task at startup, because its settings may have reached the config topic unvalidated.
    /// </summary>
    /// <returns>A warning; null if all paths are allowed.</returns>
    /// <exception cref="ConfigException">A path is outside, and the worker is strict.</exception>
    internal string? CheckStart(Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        if (FindForbiddenPaths(connector, settings).FirstOrDefault() is not { } problem)
        {
            return null;
        }

        if (isStrict)
        {
            throw new ConfigException(problem.Message);
        }

        return $"{problem.Message} The connector runs only while {StrictKey} is false.";
    }

    /// <summary>Follows the symbolic links in an absolute path, whose end need not exist.</summary>
    /// <returns>Null for a loop of links.</returns>
    private static string? ResolveLinks(string path, int linksLeft = MaxLinks)
    {
        var resolvedPath = Path.GetPathRoot(path)!;
        var names = path[resolvedPath.Length..].Split(
            [Path.DirectorySeparatorChar, Path.AltDirectorySeparatorChar], StringSplitOptions.RemoveEmptyEntries);
        foreach (var (index, name) in names.Index())
        {
            // One name at a time, because ".." in a link's target applies after the links before it.
            var next = Path.GetFullPath(Path.Join(resolvedPath, name));
            if (new FileInfo(next).LinkTarget is { } target)
            {
                if (linksLeft == 0)
                {
                    return null;
                }

                var remainingNames = names[(index + 1)..];
                return ResolveLinks(Path.Combine([resolvedPath, target, .. remainingNames]), linksLeft - 1);
            }

            resolvedPath = next;
        }

        return resolvedPath;
    }

    private static bool IsWithin(string path, string folder)
    {
        var relative = Path.GetRelativePath(folder, path);
        return !Path.IsPathRooted(relative) && relative.Split(Path.DirectorySeparatorChar)[0] != "..";
    }

    private IEnumerable<ConfigProblem> FindForbiddenPaths(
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

        return files
            .Where(file => file.Path is null || !IsAllowed(file.Path))
            .DistinctBy(file => file.Name)
            .Select(file => new ConfigProblem(file.Name, DescribeForbiddenFile(file)));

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

    private bool IsAllowed(string path)
    {
        try
        {
            // .NET resolves ".." before following symbolic links, while native drivers resolve it afterwards. The two
            // can reach different files, so both interpretations must be allowed.
            var managedPath = Path.GetFullPath(path);
            var nativePath = Path.Combine(Environment.CurrentDirectory, path);
            return IsInAllowedFolder(managedPath) && IsInAllowedFolder(nativePath);
        }
        catch (Exception e) when (e is ArgumentException or IOException or UnauthorizedAccessException)
        {
            // A path that cannot be examined is not known to be inside.
            return false;
        }
    }

    private bool IsInAllowedFolder(string absolutePath)
    {
        if (ResolveLinks(absolutePath) is not { } resolvedPath)
        {
            return false;
        }

        return folders
            .Select(folder => ResolveLinks(Path.GetFullPath(folder)))
            .Any(folder => folder is not null && IsWithin(resolvedPath, folder));
    }
}
