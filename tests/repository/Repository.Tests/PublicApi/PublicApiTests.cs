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
public sealed class PublicApiTests
{
    private static readonly string ReleasedFolder = Checkout.PathOf(".ci", "api", "released");
    private static readonly string AddedFile = Checkout.PathOf(".ci", "api", "added.txt");
    private static readonly string VersionFile = Checkout.PathOf(".ci", "api", "version");

    [Fact]
    public void The_released_API_is_kept_and_each_addition_is_listed()
    {
        var current = ReadBuiltAssemblies();
        var releasedAssemblies = Directory.GetFiles(ReleasedFolder, "*.txt")
            .Select(file => Path.GetFileNameWithoutExtension(file));
        var breaking = releasedAssemblies.Except(current.Keys).Select(name => $"No package has {name}.").ToList();
        breaking.AddRange(
            current.SelectMany(assembly => ApiFact.FindBreakingChanges(ReadReleased(assembly.Key), assembly.Value)));
        Assert.True(
            breaking.Count == 0, $"These changes break the newest release's API:\n{string.Join('\n', breaking)}");

        var update = Environment.GetEnvironmentVariable("UPDATE_API");
        if (update == "released")
        {
            foreach (var (name, facts) in current)
            {
                File.WriteAllText(Path.Combine(ReleasedFolder, $"{name}.txt"), ApiFact.FormatListing(facts));
            }

            File.WriteAllText(VersionFile, $"{ReleaseTests.MainVersion}\n");
        }
        else
        {
            AssertBaselineIsNewestRelease();
        }

        var added = current.SelectMany(assembly => assembly.Value.Except(ReadReleased(assembly.Key))).ToList();
        if (update is "added" or "released")
        {
            File.WriteAllText(AddedFile, ApiFact.FormatListing(added));
        }

        var differences = ApiFact.ParseListing(File.ReadAllText(AddedFile)).ToHashSet();
        differences.SymmetricExceptWith(added);
        Assert.True(
            differences.Count == 0,
            $"The public API differs from added.txt. If that is meant, run .ci/check-api --update.\n{ApiFact.FormatListing(differences)}");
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
        var references = SourceProject.All.SelectMany(FindProjectsThatUsersSee).Distinct().Select(SourceProject.Named)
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
