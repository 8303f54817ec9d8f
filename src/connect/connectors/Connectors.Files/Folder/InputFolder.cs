using System.IO.Enumeration;

namespace Milena.Connectors.Files;

/// <summary>Finds the files that a task is to read.</summary>
/// <param name="extensions">The extensions that are read if the user gives no pattern; empty for all.</param>
internal sealed class InputFolder(SpoolSettings settings, IReadOnlyList<string> extensions)
{
    private const string GzipExtension = ".gz";
    private const uint FnvOffsetBasis = 2166136261;
    private const uint FnvPrime = 16777619;

    /// <summary>The extensions that editors, browsers and copying programs give to incomplete files.</summary>
    private static readonly string[] TemporaryExtensions =
        [".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload", ".download", ".swp", ".lock"];

    /// <summary>A file that the last listing skipped because its name does not match; null for none.</summary>
    public string? UnmatchedFile { get; private set; }

    /// <returns>The files, in the order in which they are to be read.</returns>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder may not be read.</exception>
    public IReadOnlyList<FoundFile> List()
    {
        UnmatchedFile = null;
        var entries = new FileSystemEnumerable<FoundFile>(settings.Input, DescribeFile,
            new EnumerationOptions { RecurseSubdirectories = settings.WalksFolders, AttributesToSkip = default })
        {
            ShouldIncludePredicate = (ref FileSystemEntry entry) =>
                !entry.IsDirectory && ShouldReadFile(entry.FileName.ToString()),
            ShouldRecursePredicate = ShouldEnterFolder,
        };
        var files = entries.ToList();
        files.Sort(CompareFiles);
        return files;
    }

    private bool ShouldEnterFolder(ref FileSystemEntry entry)
    {
        if ((entry.Attributes & FileAttributes.ReparsePoint) != 0)
        {
            return false;
        }

        var path = entry.ToFullPath();
        return path != settings.Finished && path != settings.Error;
    }

    private bool ShouldReadFile(string name)
    {
        if (name.EndsWith(settings.FlagExtension, StringComparison.OrdinalIgnoreCase) || !IsAssignedToThisTask(name))
        {
            return false;
        }

        var isUnfinished = name[0] is '.' or '~'
            || TemporaryExtensions.Any(ending => name.EndsWith(ending, StringComparison.OrdinalIgnoreCase));
        var isMatch = settings.Pattern?.IsMatch(name) ?? (!isUnfinished && HasExpectedExtension(name));
        if (!isMatch && !isUnfinished)
        {
            UnmatchedFile = name;
        }

        return isMatch;
    }

    private bool HasExpectedExtension(string name)
    {
        if (name.EndsWith(GzipExtension, StringComparison.OrdinalIgnoreCase))
        {
            name = name[..^GzipExtension.Length];
        }

        return extensions.Count == 0
            || extensions.Any(ending => name.EndsWith(ending, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Divides the files among the tasks by a hash (FNV-1a) that is the same in every process.</summary>
    private bool IsAssignedToThisTask(string name)
    {
        var hash = FnvOffsetBasis;
        foreach (var letter in name)
        {
            hash = unchecked((hash ^ letter) * FnvPrime);
        }

        return hash % settings.Task.Count == settings.Task.Index;
    }

    private FoundFile DescribeFile(ref FileSystemEntry entry)
    {
        var path = entry.ToFullPath();
        var name = Path.GetRelativePath(settings.Input, path).Replace(Path.DirectorySeparatorChar, '/');
        if ((entry.Attributes & FileAttributes.ReparsePoint) != 0
            && File.ResolveLinkTarget(path, returnFinalTarget: true) is FileInfo { Exists: true } target)
        {
            return new FoundFile(name, path, target.Length, target.LastWriteTimeUtc);
        }

        return new FoundFile(name, path, entry.Length, entry.LastWriteTimeUtc.UtcDateTime);
    }

    private int CompareFiles(FoundFile left, FoundFile right)
    {
        foreach (var order in settings.Order)
        {
            var result = order switch
            {
                FileOrder.NameAsc => string.CompareOrdinal(left.Name, right.Name),
                FileOrder.NameDesc => string.CompareOrdinal(right.Name, left.Name),
                FileOrder.LengthAsc => left.Length.CompareTo(right.Length),
                FileOrder.LengthDesc => right.Length.CompareTo(left.Length),
                FileOrder.LastModifiedAsc => left.Modified.CompareTo(right.Modified),
                _ => right.Modified.CompareTo(left.Modified),
            };
            if (result != 0)
            {
                return result;
            }
        }

        return string.CompareOrdinal(left.Name, right.Name);
    }
}
