using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>Writes a list of libraries with their licences, and each different text once. MSBuild compiles it, for .NET Standard 2.0.</summary>
public sealed class WriteThirdPartyNotice : Task
{
    private static readonly Regex LegalFile = new("licen[cs]e|notice|copying", RegexOptions.IgnoreCase);

    private readonly List<string> _texts = [];
    private readonly StringBuilder _notice = new();

    /// <summary>Files of restored packages that are distributed.</summary>
    public ITaskItem[] Shipped { get; set; } = [];

    /// <summary>Files of restored packages that users get from NuGet, as dependencies.</summary>
    public ITaskItem[] Referenced { get; set; } = [];

    /// <summary>Packages whose metadata has only a link, with the SPDX name in <c>License</c>.</summary>
    public ITaskItem[] LinkedLicenses { get; set; } = [];

    /// <summary>The installation of .NET that is distributed; empty for none.</summary>
    public string RuntimeFolder { get; set; } = "";

    /// <summary>Has the texts of licences by their SPDX names.</summary>
    [Required]
    public string LicenseFolder { get; set; } = "";

    [Required]
    public string NoticeFile { get; set; } = "";

    public override bool Execute()
    {
        _notice.Append("THIRD-PARTY NOTICES\n\nMilena uses the libraries below. Their licences apply to them, and not to Milena itself.\n");
        _notice.Append("The numbered texts are at the end of this file.\n");
        var shipped = PackagesOf(Shipped);
        AddSection("Libraries that are included", shipped);
        if (shipped.Exists(nuspec => Path.GetFileName(nuspec) == "rocksdb.nuspec"))
        {
            // The package's metadata covers only its .NET code.
            string[] licenses = ["Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "Zlib", "bzip2-1.0.6"];
            AddEntry(
                "RocksDB's native library, with code of LevelDB, LZ4, Snappy, Zstandard, zlib and bzip2", string.Join(" AND ", licenses),
                "Meta Platforms, Inc. and affiliates; The LevelDB Authors; Yann Collet; Google Inc.; Jean-loup Gailly and Mark Adler; Julian R Seward",
                "https://github.com/facebook/rocksdb", [.. licenses.Select(StandardText)]);
        }

        if (RuntimeFolder.Length > 0)
        {
            AddEntry(
                ".NET and ASP.NET Core: the launcher, and the runtime in the archives and the image", "MIT", ".NET Foundation and Contributors",
                "https://github.com/dotnet/dotnet", [StandardText("MIT"), .. LegalFilesIn(RuntimeFolder)]);
        }

        AddSection("Libraries that NuGet installs with Milena's packages", [.. PackagesOf(Referenced).Except(shipped)]);
        for (var index = 0; index < _texts.Count; index++)
        {
            _notice.Append($"\n\n==== Text {index + 1} ====\n\n{_texts[index]}\n");
        }

        var notice = _notice.ToString();
        if (!Log.HasLoggedErrors && (!File.Exists(NoticeFile) || File.ReadAllText(NoticeFile) != notice))
        {
            File.WriteAllText(NoticeFile, notice);
        }

        return !Log.HasLoggedErrors;
    }

    /// <returns>The nuspec files.</returns>
    private static List<string> PackagesOf(ITaskItem[] files) =>
    [
        .. files.Select(file => Path.GetDirectoryName(file.GetMetadata("FullPath"))).Distinct().Select(NuspecAbove).Distinct()
            .OrderBy(Path.GetFileNameWithoutExtension, StringComparer.Ordinal).ThenBy(nuspec => nuspec, StringComparer.Ordinal)
    ];

    private static string NuspecAbove(string folder) =>
        Directory.GetFiles(folder, "*.nuspec").FirstOrDefault() ?? NuspecAbove(Path.GetDirectoryName(folder));

    private static IEnumerable<string> LegalFilesIn(string folder) =>
        Directory.GetFiles(folder).Where(file => LegalFile.IsMatch(Path.GetFileName(file))).OrderBy(file => file, StringComparer.Ordinal);

    private string StandardText(string license) => Path.Combine(LicenseFolder, $"{license}.txt");

    private void AddSection(string title, List<string> nuspecs)
    {
        if (nuspecs.Count > 0)
        {
            _notice.Append($"\n\n==== {title} ====\n");
            nuspecs.ForEach(AddPackage);
        }
    }

    private void AddPackage(string nuspec)
    {
        var metadata = XDocument.Load(nuspec).Root.Elements().First().Elements().ToLookup(element => element.Name.LocalName);
        var folder = Path.GetDirectoryName(nuspec);
        var name = $"{Value("id")} {Value("version")}";
        var license = Value("license") ?? LinkedLicenses.FirstOrDefault(package => package.ItemSpec == Value("id"))?.GetMetadata("License");
        var texts = LegalFilesIn(folder).ToList();
        if (Attribute("license", "type") == "file")
        {
            texts.Insert(0, Path.Combine(folder, license.Replace('\\', '/')));
            license = "the package's own text";
        }
        else if (!texts.Exists(file => Path.GetFileName(file).StartsWith("licen", StringComparison.OrdinalIgnoreCase)))
        {
            // Where the authors offer a choice, any one licence is enough.
            var text = (license ?? "").Split([" OR "], StringSplitOptions.None).Select(StandardText).FirstOrDefault(File.Exists);
            if (text is null)
            {
                Log.LogError($"The text of the licence of {name} ({license ?? Value("licenseUrl")}) is unknown. Add it as Notices.targets says.");
                return;
            }

            texts.Insert(0, text);
        }

        var source = Attribute("repository", "url") ?? Value("projectUrl") ?? $"https://www.nuget.org/packages/{Value("id")}";
        AddEntry(name, license ?? "the package's own text", Value("copyright") ?? Value("authors"), source, texts);

        string Value(string element) => metadata[element].Select(found => found.Value.Trim()).FirstOrDefault(value => value.Length > 0);

        string Attribute(string element, string attribute) => metadata[element].FirstOrDefault()?.Attribute(attribute)?.Value;
    }

    private void AddEntry(string name, string license, string copyright, string source, List<string> files)
    {
        var numbers = string.Join(", ", files.Select(NumberOfText).Distinct());
        _notice.Append($"\n{name}\n  Licence:   {license}\n  Copyright: {copyright}\n  Source:    {source}\n  Texts:     {numbers}\n");
    }

    private int NumberOfText(string file)
    {
        var text = File.ReadAllText(file).Replace("\r\n", "\n").Trim('\n');
        if (!_texts.Contains(text))
        {
            _texts.Add(text);
        }

        return _texts.IndexOf(text) + 1;
    }
}
