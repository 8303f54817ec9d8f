using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Milena.Repository.Tests.Architecture;
using Milena.Support;

namespace Milena.Repository.Tests.PublicApi;

/// <summary>
/// Compares the packages' public API with the baseline in <c>.ci/api</c>. The script <c>.ci/check-api</c> sets the
/// environment variables that this test reads.
/// </summary>
/// <remarks>
/// A program that follows the newest release's manual keeps working, unless users gain by a break whose upgrade step is
/// in the changelog. The rest of the API may change. Every change is listed, so that it shows in the diff.
/// </remarks>
public sealed class PublicApiTests
{
    private static readonly string ReleasedFolder = Checkout.PathOf(".ci", "api", "released");
    private static readonly string AddedFile = Checkout.PathOf(".ci", "api", "added.txt");
    private static readonly string BrokenFile = Checkout.PathOf(".ci", "api", "broken.txt");
    private static readonly string DocumentedFile = Checkout.PathOf(".ci", "api", "documented.txt");
    private static readonly string VersionFile = Checkout.PathOf(".ci", "api", "version");

    [Fact]
    public void Each_change_is_listed_and_each_break_of_the_documented_API_has_an_upgrade_step()
    {
        var current = ReadBuiltAssemblies();
        var update = Environment.GetEnvironmentVariable("UPDATE_API");
        if (update == "released")
        {
            AssertUpgradeSteps(FindBreaks(current));
            RecordRelease(current);
        }
        else
        {
            AssertBaselineIsNewestRelease();
        }

        var breaks = FindBreaks(current);
        var broken = breaks.ConvertAll(change => change.Line);
        var added = current.SelectMany(assembly => assembly.Value.Except(ReadReleased(assembly.Key))).ToList();
        if (update is "changes" or "released")
        {
            File.WriteAllText(AddedFile, ApiFact.FormatListing(added));
            File.WriteAllText(BrokenFile, ApiFact.FormatListing(broken));
        }

        AssertListed(added, AddedFile);
        AssertListed(broken, BrokenFile);
        AssertUpgradeSteps(breaks);
    }

    [Fact]
    public void No_public_signature_needs_an_assembly_that_users_do_not_compile_against()
    {
        var hidden = SourceProject.RunTimeOnly.Select(name => $"Milena.{name}.").ToList();

        var leaks = ReadBuiltAssemblies().Values.SelectMany(facts => facts)
            .Where(fact => hidden.Exists(prefix => fact.Text.Contains(prefix, StringComparison.Ordinal)))
            .ToList();

        Assert.True(leaks.Count == 0, ApiFact.FormatListing(leaks));
    }

    private static List<ApiBreak> FindBreaks(Dictionary<string, List<ApiFact>> current) =>
    [
        .. Directory.GetFiles(ReleasedFolder, "*.txt")
            .Select(file => Path.GetFileNameWithoutExtension(file))
            .Order(StringComparer.Ordinal)
            .SelectMany(name => ApiFact.FindBreakingChanges(ReadReleased(name), current.GetValueOrDefault(name) ?? [])),
    ];

    private static void AssertListed(List<ApiFact> changes, string file)
    {
        var differences = ApiFact.ParseListing(File.ReadAllText(file)).ToHashSet();
        differences.SymmetricExceptWith(changes);
        Assert.True(
            differences.Count == 0,
            $"The public API differs from {Path.GetFileName(file)}. If that is meant, run .ci/check-api --update.\n"
                + ApiFact.FormatListing(differences));
    }

    private static void AssertUpgradeSteps(List<ApiBreak> breaks)
    {
        var documented = new DocumentedApi([.. ApiFact.ParseListing(File.ReadAllText(DocumentedFile))]);
        var changelog = File.ReadAllText(Checkout.PathOf("CHANGELOG.md")).ReplaceLineEndings("\n");
        var version = FindSection(changelog, "##", ReleaseTests.MainVersion);
        var missing = documented.FindBreaksWithoutStep(breaks, FindSection(version, "###", "Before you upgrade"))
            .Select(change => change.Line)
            .ToList();
        Assert.True(
            missing.Count == 0,
            "The newest release's manual or samples name what these changes break. Undo them, or name the type or "
                + $"member in a step of the changelog's \"Before you upgrade\".\n{ApiFact.FormatListing(missing)}");
    }

    /// <returns>Empty if there is no such heading.</returns>
    private static string FindSection(string page, string level, string heading) =>
        Regex.Match(page, $@"(?ms)^{level} {Regex.Escape(heading)}$.*?(?=^{level} |\z)").Value;

    private static void RecordRelease(Dictionary<string, List<ApiFact>> current)
    {
        Directory.Delete(ReleasedFolder, recursive: true);
        Directory.CreateDirectory(ReleasedFolder);
        foreach (var (name, facts) in current)
        {
            File.WriteAllText(Path.Combine(ReleasedFolder, $"{name}.txt"), ApiFact.FormatListing(facts));
        }

        var documented = DocumentedApi.Find(current.Values.SelectMany(facts => facts), ReadCodeOfManualAndSamples());
        File.WriteAllText(DocumentedFile, ApiFact.FormatListing(documented.Names));
        File.WriteAllText(VersionFile, $"{ReleaseTests.MainVersion}\n");
    }

    private static string ReadCodeOfManualAndSamples()
    {
        var packagePages = Page.ListFilesBelow(Checkout.PathOf("src"))
            .Where(file => Path.GetFileName(file) == "Package.md");
        var pages = Page.ListFilesBelow(Checkout.PathOf("docs"))
            .Concat(packagePages)
            .Select(file => new Page(file))
            .Append(Page.Readme)
            .ToList();
        var examples = pages.SelectMany(page => page.Blocks)
            .Where(block => block.Language == "csharp")
            .Select(block => block.Text);
        var samples = Directory.EnumerateFiles(Checkout.PathOf("tests", "samples"), "*.cs", SearchOption.AllDirectories)
            .Where(file => !file.Split(Path.DirectorySeparatorChar).Contains("obj"))
            .Select(File.ReadAllText);
        return string.Join('\n', [.. pages.SelectMany(page => page.InlineCode), .. examples, .. samples]);
    }

    private static void AssertBaselineIsNewestRelease()
    {
        var page = File.ReadAllText(Checkout.PathOf("docs", "reference", "releases.md"));
        var newest = Regex.Matches(page, @"(?m)^\| (\d+\.\d+\.\d+) \|")[^1].Groups[1].Value;
        var baseline = File.ReadAllText(VersionFile).Trim();
        Assert.True(
            baseline == newest,
            $".ci/api has the API of {baseline}, but the last row of releases.md is {newest}. docs/releasing.md has the steps.");
    }

    private static HashSet<ApiFact> ReadReleased(string assembly)
    {
        var file = Path.Combine(ReleasedFolder, $"{assembly}.txt");
        return File.Exists(file) ? [.. ApiFact.ParseListing(File.ReadAllText(file))] : [];
    }

    private static Dictionary<string, List<ApiFact>> ReadBuiltAssemblies()
    {
        var references = SourceProject.All.SelectMany(FindProjectsThatUsersSee)
            .Except(SourceProject.RunTimeOnly)
            .Select(SourceProject.Named)
            .ToDictionary(
                project => project.Namespace, project => MetadataReference.CreateFromFile(FindAssembly(project)));
        var compilation = CSharpCompilation.Create(
            "User", references: [.. ApiReader.CoreLibraries, .. references.Values]);
        return references.ToDictionary(
            assembly => assembly.Key, assembly => ApiReader.ReadFacts(compilation, assembly.Value));
    }

    /// <summary>Returns the projects that a package's users compile against. See <c>src/Package.targets</c>.</summary>
    private static IEnumerable<string> FindProjectsThatUsersSee(SourceProject project)
    {
        var text = File.ReadAllText(project.Project);
        var isPackage = text.Contains("/Package.targets", StringComparison.Ordinal)
            || text.Contains("/Connector.targets", StringComparison.Ordinal);
        if (!isPackage || text.Contains("<MilenaBuildTool>true", StringComparison.Ordinal))
        {
            return [];
        }

        if (text.Contains("<MilenaHidesDependencies>true", StringComparison.Ordinal))
        {
            return [project.Name];
        }

        return project.Reachable.Except(["Protocol.Generator"]).Append(project.Name);
    }

    private static string FindAssembly(SourceProject project)
    {
        var file = $"{project.Namespace}.dll";
        var replacements = Environment.GetEnvironmentVariable("API_FOLDER");
        if (replacements is not null && File.Exists(Path.Combine(replacements, file)))
        {
            return Path.Combine(replacements, file);
        }

        return Path.Combine(project.Folder, "bin", Checkout.Configuration, "net11.0", file);
    }
}
