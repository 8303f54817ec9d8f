using Milena.Schemas.Build.Checking;
using Milena.Schemas.Build.Generating;
using Milena.Schemas.Serdes;

namespace Milena.Schemas.Build;

/// <summary>Processes a project's schemas during one build.</summary>
/// <param name="folder">The full path of the folder of schemas.</param>
/// <param name="output">Gets the errors and warnings.</param>
internal sealed class SchemaBuild(string folder, IReadOnlyList<SchemaItem> items, TextWriter output)
{
    private readonly BuildLog _log = new(output);
    private readonly Dictionary<string, SchemaItem> _items = items.DistinctBy(item => item.Path)
        .ToDictionary(item => item.Path);

    /// <summary>The registry to compare the schemas with; null for none.</summary>
    public string? RegistryUrls { get; init; }

    public SchemaRegistryOptions? RegistryOptions { get; init; }

    /// <summary>Generates the records, and compares the schemas with their earlier versions.</summary>
    /// <param name="codeFile">Written only if it changes, so that an unchanged project is not compiled again.</param>
    /// <returns>False if an error was reported.</returns>
    public async Task<bool> CheckAsync(string codeFile)
    {
        var files = ReadSchemaFiles();
        if (_log.HasErrors)
        {
            return false;
        }

        var code = AvroRecords.Write(files.Where(file => _items[file.Path].Generates), _log);
        if (!File.Exists(codeFile) || await File.ReadAllTextAsync(codeFile) != code)
        {
            await File.WriteAllTextAsync(codeFile, code);
        }

        var releases = new Releases(folder, _log);
        await CheckCompatibilityAsync(files, releases);
        releases.WarnOfMissingFiles(files);
        WarnIfNothingWasCompared(releases);
        return !_log.HasErrors;
    }

    /// <summary>Saves the schemas as a new release, if they pass the compatibility check.</summary>
    /// <returns>False if an error was reported.</returns>
    public async Task<bool> ReleaseAsync()
    {
        var files = ReadSchemaFiles();
        var releases = new Releases(folder, _log);
        await CheckCompatibilityAsync(files, releases);
        if (!_log.HasErrors)
        {
            releases.Add(files);
        }

        return !_log.HasErrors;
    }

    private void WarnIfNothingWasCompared(Releases releases)
    {
        var usesRegistry = RegistryUrls is not null && items.Any(item => item.Subject.Length > 0);
        if (!releases.IsEmpty || usesRegistry)
        {
            return;
        }

        var firstCheckedItem = items.FirstOrDefault(item => Level.Parse(item.Compatibility) is { IsNone: false });
        if (firstCheckedItem is not null)
        {
            _log.Warning(
                Finding.NothingCompared, firstCheckedItem.Path,
                "There is no earlier version to compare the schemas with. Keep this one with 'dotnet build -t:ReleaseSchemas', "
                + "or set MilenaSchemaRegistry and each file's Subject.");
        }
    }

    private IReadOnlyList<SchemaFile> ReadSchemaFiles()
    {
        foreach (var item in _items.Values)
        {
            if (Level.Parse(item.Compatibility) is null)
            {
                _log.Error(
                    Finding.WrongSetting,
                    item.Path,
                    $"Compatibility is '{item.Compatibility}'. It may be {Level.Names}.");
            }

            var name = SchemaFile.GetRelativeName(folder, item.Path);
            if (name.StartsWith("../", StringComparison.Ordinal) || Path.IsPathRooted(name))
            {
                _log.Error(
                    Finding.WrongSetting,
                    item.Path,
                    $"The file is not within {folder}. Move it there, or set MilenaSchemaFolder.");
            }
        }

        if (_log.HasErrors)
        {
            return [];
        }

        return SchemaFile.ReadAll(folder, _items.Keys, isReleased: false, _log);
    }

    private async Task CheckCompatibilityAsync(IReadOnlyList<SchemaFile> files, Releases releases)
    {
        foreach (var file in files)
        {
            var level = Level.Parse(_items[file.Path].Compatibility)!;
            level.Compare(file, releases.VersionsOf(file), _log);
        }

        if (RegistryUrls is not null)
        {
            var filesWithSubject = files
                .Select(file => (File: file, _items[file.Path].Subject))
                .Where(entry => entry.Subject.Length > 0);
            await RegistryCheck.RunAsync(RegistryUrls, RegistryOptions, [.. filesWithSubject], _log);
        }
    }
}
