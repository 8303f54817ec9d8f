using System.Globalization;

namespace Milena.Schemas.Build.Checking;

/// <summary>
/// The earlier versions in the repository. <c>Released/1</c>, <c>Released/2</c> and so on each hold a copy of all
/// schemas.
/// </summary>
/// <remarks>
/// A release has all files, so that a schema is always read with the versions of other files that it was released with.
/// </remarks>
internal sealed class Releases
{
    private readonly string _folder;
    private readonly BuildLog _log;

    /// <summary>The newest first. A release is parsed when it is needed.</summary>
    private readonly List<(int Number, Lazy<IReadOnlyList<SchemaFile>> Files)> _releases = [];

    public Releases(string folderOfSchemas, BuildLog log)
    {
        _folder = Path.Combine(folderOfSchemas, "Released");
        _log = log;
        if (!Directory.Exists(_folder))
        {
            return;
        }

        foreach (var release in Directory.GetDirectories(_folder))
        {
            if (!int.TryParse(
                Path.GetFileName(release), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                log.Error(
                    Finding.WrongSetting,
                    release,
                    "The name of a release's folder is a whole number. Rename the folder, or move it away.");
                continue;
            }

            var paths = Directory.EnumerateFiles(release, "*", SearchOption.AllDirectories)
                .Where(path => SchemaFile.DetectFormat(path) is not null);
            _releases.Add((number, new(() => SchemaFile.ReadAll(release, paths, isReleased: true, log))));
        }

        _releases.Sort((left, right) => right.Number.CompareTo(left.Number));
    }

    public bool IsEmpty => _releases.Count == 0;

    private IReadOnlyList<SchemaFile> NewestReleaseFiles => IsEmpty ? [] : _releases[0].Files.Value;

    /// <returns>The newest first.</returns>
    public IEnumerable<EarlierVersion> VersionsOf(SchemaFile file) =>
        from release in _releases
        from old in release.Files.Value
        where old.Name == file.Name
        select new EarlierVersion($"release {release.Number}", old.Schema);

    /// <summary>
    /// Warns about released files that the project no longer has. Versions are matched by file name, so a renamed file
    /// would otherwise skip the compatibility check unnoticed.
    /// </summary>
    public void WarnOfMissingFiles(IReadOnlyList<SchemaFile> files)
    {
        foreach (var old in NewestReleaseFiles.ExceptBy(files.Select(file => file.Name), old => old.Name))
        {
            _log.Warning(
                Finding.ReleasedFileGone, old.Path,
                $"The project no longer has {old.Name}. If it was renamed, rename its released copies too. "
                + "If it was removed, run 'dotnet build -t:ReleaseSchemas'.");
        }
    }

    /// <summary>Copies the files into a new release, unless the newest release has exactly these.</summary>
    public void Add(IReadOnlyList<SchemaFile> files)
    {
        var contents = files.Select(file => (file.Name, file.Text)).ToHashSet();
        if (contents.SetEquals(NewestReleaseFiles.Select(file => (file.Name, file.Text))))
        {
            _log.Message("The schemas have not changed since their last release.");
            return;
        }

        var number = IsEmpty ? 1 : _releases[0].Number + 1;
        var release = Path.Combine(_folder, $"{number}");
        foreach (var file in files)
        {
            var copy = Path.Combine(release, file.Name);
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file.Path, copy);
        }

        _log.Message($"The schemas are released as {release}. Commit that folder.");
    }
}
