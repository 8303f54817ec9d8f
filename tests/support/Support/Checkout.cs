namespace Milena.Support;

/// <summary>The working copy that the running tests were built in, for tests of the repository itself.</summary>
public static class Checkout
{
    private const string Solution = "Cluster.sln";

    private static readonly Lazy<Dictionary<string, string>> Projects =
        new(() => ProjectsIn("src").Concat(ProjectsIn("tests")).ToDictionary(folder => Path.GetFileName(folder)));

    public static string Root { get; } = FindRoot();

    /// <summary>Debug or Release, as the tests were built: what they start was built beside them.</summary>
    public static string Configuration { get; } = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    public static string PathOf(params string[] parts) => Path.Combine([Root, .. parts]);

    /// <summary>The folders of all projects below <c>src</c> or <c>tests</c>, in any layer.</summary>
    /// <remarks>The samples are left out: they are built from packages, and are not part of the solution.</remarks>
    public static IEnumerable<string> ProjectsIn(string top) => ProjectsBelow(PathOf(top));

    /// <summary>
    /// A path in the folder of the project with that name, such as <c>Storage</c> or <c>Storage.Tests</c>.
    /// </summary>
    public static string InProject(string name, params string[] parts) =>
        Path.Combine([Projects.Value[name], .. parts]);

    private static IEnumerable<string> ProjectsBelow(string folder) =>
        Directory.EnumerateFiles(folder, "*.csproj").Any()
            ? [folder]
            : Directory.EnumerateDirectories(folder)
                .Where(below => Path.GetFileName(below) is not ("bin" or "obj" or "samples"))
                .SelectMany(ProjectsBelow);

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, Solution)))
            {
                return folder.FullName;
            }
        }

        throw new InvalidOperationException(
            $"No folder above {AppContext.BaseDirectory} holds {Solution}: these tests run where they were built.");
    }
}
