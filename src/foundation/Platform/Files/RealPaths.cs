namespace Milena.Platform;

/// <summary>Finds where a path leads after <c>..</c> and symbolic links are resolved.</summary>
internal static class RealPaths
{
    /// <summary>Linux's limit on symbolic links in a path. A longer chain counts as a loop.</summary>
    private const int MaxLinks = 40;

    /// <summary>Whether a path is one of the folders, or lies below one. It need not exist.</summary>
    public static bool IsWithinAny(string path, IReadOnlyList<string> folders)
    {
        try
        {
            // .NET resolves ".." before following symbolic links, while native drivers resolve it afterwards. The two
            // can reach different files, so both interpretations must be allowed.
            var managedPath = Path.GetFullPath(path);
            var nativePath = Path.Combine(Environment.CurrentDirectory, path);
            return LeadsIntoAny(managedPath, folders) && LeadsIntoAny(nativePath, folders);
        }
        catch (Exception e) when (e is ArgumentException or IOException or UnauthorizedAccessException)
        {
            // A path that cannot be examined is not known to be inside.
            return false;
        }
    }

    private static bool LeadsIntoAny(string absolutePath, IReadOnlyList<string> folders)
    {
        if (ResolveLinks(absolutePath) is not { } resolvedPath)
        {
            return false;
        }

        return folders
            .Select(folder => ResolveLinks(Path.GetFullPath(folder)))
            .Any(folder => folder is not null && IsWithin(resolvedPath, folder));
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
}
