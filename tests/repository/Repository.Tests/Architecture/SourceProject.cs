using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Milena.Support;

namespace Milena.Repository.Tests.Architecture;

/// <summary>A project from the dependency table in <c>src/README.md</c>, with access to its files.</summary>
/// <param name="MayDependOn">
/// The allowed dependencies from the table's last column. "Every project above" expands to all earlier rows.
/// </param>
public sealed record SourceProject(string Name, IReadOnlyList<string> MayDependOn, bool MayDependOnAll)
{
    private const string Everything = "every project above";

    /// <summary>In the order of the table.</summary>
    public static IReadOnlyList<SourceProject> All { get; } = ReadTable(
        File.ReadAllLines(Checkout.PathOf("src", "README.md")));

    /// <summary>The projects that packages contain, but that their users do not compile against.</summary>
    public static IReadOnlyList<string> RunTimeOnly { get; } = XDocument.Load(Checkout.PathOf("src", "Package.targets"))
        .Descendants("RunTimeOnlyProjects").Single().Value.Split(';');

    public string Folder => Checkout.InProject(Name);

    /// <summary>The top-level folder under <c>src</c> that contains the project.</summary>
    public string Layer => Path.GetRelativePath(Checkout.PathOf("src"), Folder).Split(Path.DirectorySeparatorChar)[0];

    public string Project => Path.Combine(Folder, $"{Name}.csproj");

    public string Namespace => $"Milena.{Name}";

    public string AssemblyName => Name == "Node" ? "milena" : Namespace;

    public string AssemblyFile => Path.Combine(Folder, "bin", Checkout.Configuration, "net11.0", $"{AssemblyName}.dll");

    public IEnumerable<string> Sources => Directory.EnumerateFiles(Folder, "*.cs", SearchOption.AllDirectories)
        .Where(
            file => Path.GetRelativePath(Folder, file).Split(Path.DirectorySeparatorChar)[0] is not ("bin" or "obj"));

    public IEnumerable<string> ProjectReferences => ReferencesOf(Project);

    /// <summary>The transitive closure of <see cref="MayDependOn"/>.</summary>
    public IReadOnlySet<string> Reachable =>
        MayDependOn.SelectMany(name => Named(name).Reachable.Append(name)).ToHashSet();

    /// <summary>The projects whose types its compiled code uses.</summary>
    public IEnumerable<string> CompiledReferences
    {
        get
        {
            using var assembly = new PEReader(File.OpenRead(AssemblyFile));
            var metadata = assembly.GetMetadataReader();
            var used = metadata.AssemblyReferences.Select(
                reference => metadata.GetString(metadata.GetAssemblyReference(reference).Name)).ToHashSet();
            return [.. All.Where(project => used.Contains(project.Namespace)).Select(project => project.Name)];
        }
    }

    public static SourceProject Named(string name) => All.Single(project => project.Name == name);

    /// <summary>The projects that a project refers to, by name.</summary>
    public static IEnumerable<string> ReferencesOf(string project) =>
        XDocument.Load(project).Descendants("ProjectReference")
            .Select(
                reference =>
                    Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/')));

    public override string ToString() => Name;

    private static List<SourceProject> ReadTable(IEnumerable<string> lines)
    {
        var projects = new List<SourceProject>();
        foreach (var cells in lines.Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(line => line.Trim('|').Split('|')))
        {
            var mayDependOnAll = cells[2].Contains(Everything, StringComparison.Ordinal);
            var names = mayDependOnAll
                ? projects.Select(project => project.Name)
                : Regex.Matches(cells[2], "`([^`]+)`").Select(match => match.Groups[1].Value);
            projects.Add(new SourceProject(cells[0].Trim(' ', '`'), [.. names], mayDependOnAll));
        }

        return projects;
    }
}
