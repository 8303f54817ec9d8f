using System.Text.RegularExpressions;
using System.Xml.Linq;
using Milena.Support;

namespace Milena.Repository.Tests.Architecture;

/// <summary>Verifies that the projects in <c>src/</c> match the dependency table in <c>src/README.md</c>.</summary>
public sealed partial class ProjectTests
{
    public static TheoryData<string> Projects() => new(SourceProject.All.Select(project => project.Name));

    /// <summary>The projects that are loaded at run time, which excludes the code generator.</summary>
    public static TheoryData<string> CompiledProjects() =>
        new(SourceProject.All.Select(project => project.Name).Where(name => name != "Protocol.Generator"));

    [Fact]
    public void The_table_names_the_folders_of_src()
    {
        var folders = Checkout.ProjectsIn("src").Select(path => Path.GetFileName(path));
        Assert.Equal(
            folders.Order(StringComparer.Ordinal),
            SourceProject.All.Select(project => project.Name).Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void Each_project_folder_has_one_matching_csproj_and_a_README(string name)
    {
        var project = SourceProject.Named(name);
        Assert.Equal([project.Project], Directory.GetFiles(project.Folder, "*.csproj", SearchOption.AllDirectories));
        Assert.True(File.Exists(Path.Combine(project.Folder, "README.md")), $"{project.Folder} has no README.md.");
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_depends_only_on_projects_listed_earlier_in_the_table(string name)
    {
        var above = SourceProject.All.Select(project => project.Name).TakeWhile(above => above != name);
        Assert.Empty(SourceProject.Named(name).MayDependOn.Except(above));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void Project_references_match_the_dependencies_in_the_table(string name)
    {
        var project = SourceProject.Named(name);
        if (project.MayDependOnAll)
        {
            Assert.Empty(project.ProjectReferences.Except(project.MayDependOn));
        }
        else
        {
            Assert.Equal(
                project.MayDependOn.Order(StringComparer.Ordinal),
                project.ProjectReferences.Order(StringComparer.Ordinal));
        }
    }

    [Theory]
    [MemberData(nameof(CompiledProjects))]
    public void Compiled_code_references_only_allowed_projects(string name) =>
        Assert.Empty(SourceProject.Named(name).CompiledReferences.Except(SourceProject.Named(name).Reachable));

    [Fact]
    public void Only_the_program_may_depend_on_every_project()
    {
        Assert.Equal(
            ["Node"], SourceProject.All.Where(project => project.MayDependOnAll).Select(project => project.Name));
        // Only Testing, which runs complete nodes, is listed after Node.
        Assert.Equal(["Node", "Testing"], SourceProject.All.TakeLast(2).Select(project => project.Name));
        var below = SourceProject.All.SkipLast(2).ToList();
        Assert.All(
            below,
            project => Assert.NotEmpty(
                below.Select(other => other.Name).Except(project.ProjectReferences).Except([project.Name])));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_namespace_matches_its_folder_or_a_parent_folder_within_the_project(string name)
    {
        var project = SourceProject.Named(name);
        Assert.All(project.Sources, file =>
        {
            var folder = Path.GetRelativePath(project.Folder, Path.GetDirectoryName(file)!);
            var folderNamespace = folder == "."
                ? project.Namespace
                : $"{project.Namespace}.{folder.Replace(Path.DirectorySeparatorChar, '.')}";
            // Program.cs declares no namespace.
            var declared = Namespace().Match(File.ReadAllText(file)) is { Success: true } match
                ? match.Groups[1].Value
                : project.Namespace;
            Assert.True(
                declared.StartsWith(project.Namespace, StringComparison.Ordinal)
                    && $"{folderNamespace}.".StartsWith($"{declared}.", StringComparison.Ordinal),
                $"{file} is of namespace {declared}, not {folderNamespace}.");
        });
    }

    /// <remarks>
    /// The SDK includes a project's own files. A linked file is a dependency that the table does not show.
    /// </remarks>
    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_links_no_file_of_another(string name)
    {
        var project = XDocument.Load(SourceProject.Named(name).Project);
        Assert.Empty(project.Descendants("Compile").Attributes("Include"));
    }

    [Fact]
    public void The_solution_holds_every_project()
    {
        var projects = new[] { "src", "tests" }.SelectMany(Checkout.ProjectsIn)
            .SelectMany(folder => Directory.GetFiles(folder, "*.csproj"))
            .Select(path => Path.GetRelativePath(Checkout.Root, path).Replace('\\', '/'));
        var solution = File.ReadAllText(Checkout.PathOf("Cluster.sln")).Replace('\\', '/');
        Assert.All(projects, project => Assert.True(
            solution.Contains($"\"{project}\"", StringComparison.Ordinal),
            $"{project} is not in Cluster.sln: neither its build nor its tests count."));
    }

    [GeneratedRegex(@"^namespace\s+([\w.]+)", RegexOptions.Multiline)]
    private static partial Regex Namespace();
}
