using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The folders within which connectors may name files (<see cref="ConfigKey.IsPath"/>, <see cref="Connector.FindFiles"/>).</summary>
/// <param name="folders">Empty to allow no file.</param>
/// <param name="isStrict">Whether stored connectors fail with other paths. Otherwise they keep them, so that an upgrade stops none.</param>
public sealed class AllowedFolders(IReadOnlyList<string> folders, bool isStrict)
{
    public const string FoldersKey = "milena.connect.files.folders";
    public const string StrictKey = "milena.connect.files.strict";

    /// <summary>As in Linux. More mean a loop.</summary>
    private const int MaxLinks = 40;

    /// <summary>Checks settings that a user sends.</summary>
    /// <param name="isStored">Whether the stored connector already has this setting's value.</param>
    internal IEnumerable<ConfigProblem> FindProblems(
        Connector connector, IReadOnlyDictionary<string, string?> settings, Func<string, bool> isStored) =>
        FindOutside(connector, settings).Where(problem => isStrict || !isStored(problem.Name));

    /// <summary>Checks a connector or task that starts. Its settings may have reached the config topic in any way.</summary>
    /// <returns>A warning; null if all paths are allowed.</returns>
    /// <exception cref="ConfigException">A path is outside, and the worker is strict.</exception>
    internal string? CheckStart(Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        if (FindOutside(connector, settings).FirstOrDefault() is not { } problem)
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
        var real = Path.GetPathRoot(path)!;
        var names = path[real.Length..].Split([Path.DirectorySeparatorChar, Path.AltDirectorySeparatorChar], StringSplitOptions.RemoveEmptyEntries);
        foreach (var (index, name) in names.Index())
        {
            // One name at a time, because ".." in a link's target applies after the links before it.
            var next = Path.GetFullPath(Path.Join(real, name));
            if (new FileInfo(next).LinkTarget is { } target)
            {
                return linksLeft == 0 ? null : ResolveLinks(Path.Combine([real, target, .. names[(index + 1)..]]), linksLeft - 1);
            }

            real = next;
        }

        return real;
    }

    private static bool IsWithin(string path, string folder)
    {
        var relative = Path.GetRelativePath(folder, path);
        return !Path.IsPathRooted(relative) && relative.Split(Path.DirectorySeparatorChar)[0] != "..";
    }

    private IEnumerable<ConfigProblem> FindOutside(Connector connector, IReadOnlyDictionary<string, string?> settings)
    {
        var advice = folders.Count == 0
            ? $"This node has none: list them in its setting {FoldersKey}."
            : $"{FoldersKey} allows {string.Join(", ", folders)}.";
        // A connector with invalid settings does not start.
        var isValid = connector.Config.Validate(settings).All(result => result.Errors.Count == 0);
        return connector.Config.Where(key => key.IsPath).SelectMany(PathsOf, (key, path) => new ConfigFile(key.Name, path))
            .Concat(isValid ? connector.FindFiles(connector.Config.Parse(settings)) : [])
            .Where(file => file.Path is null || !Allows(file.Path))
            .DistinctBy(file => file.Name)
            .Select(file => new ConfigProblem(file.Name, file.Path is null
                ? $"{file.Name} can reach what is outside the folders that connectors may use. docs/operate/security.md says what is allowed."
                : $"{file.Name} is outside the folders that connectors may use. {advice}"));

        IEnumerable<string> PathsOf(ConfigKey key)
        {
            var text = settings.GetValueOrDefault(key.Name) ?? key.Default ?? "";
            var paths = key.Type == ConfigType.List ? text.Split(',') : [text];
            return paths.Select(path => path.Trim()).Where(path => path.Length > 0);
        }
    }

    private bool Allows(string path)
    {
        try
        {
            // .NET removes ".." before links are followed, and native drivers afterwards.
            string[] readings = [Path.GetFullPath(path), Path.Combine(Environment.CurrentDirectory, path)];
            return Array.TrueForAll(readings, reading => ResolveLinks(reading) is { } real
                && folders.Any(folder => ResolveLinks(Path.GetFullPath(folder)) is { } allowed && IsWithin(real, allowed)));
        }
        catch (Exception e) when (e is ArgumentException or IOException or UnauthorizedAccessException)
        {
            // A path that cannot be examined is not known to be inside.
            return false;
        }
    }
}
