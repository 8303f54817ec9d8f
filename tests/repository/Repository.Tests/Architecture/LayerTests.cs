namespace Milena.Repository.Tests.Architecture;

/// <summary>Verifies that no layer of <c>src</c> depends on a higher layer.</summary>
public sealed class LayerTests
{
    /// <summary>Ordered from lowest to highest.</summary>
    private static readonly string[] Layers =
        ["foundation", "client", "broker", "data", "streams", "sql", "connect", "operations", "Node"];

    /// <summary>Excludes Testing, which is located in the client layer but embeds the whole node.</summary>
    private static IEnumerable<SourceProject> Projects => SourceProject.All.Where(project => project.Name != "Testing");

    [Fact]
    public void No_project_references_a_higher_layer() => Assert.Empty(
        from project in Projects
        from used in project.Reachable.Select(SourceProject.Named)
        where GetLayerIndex(used) > GetLayerIndex(project)
        select $"{project} uses {used}");

    [Fact]
    public void Only_modules_and_the_Node_project_depend_on_the_broker_layer() => Assert.Equal(
        ["Data.Modules", "Connect.Modules", "Sql.Modules", "Operations.Modules", "Node"],
        Projects.Where(
            project =>
                project.Layer != "broker" && project.Reachable.Any(used => SourceProject.Named(used).Layer == "broker"))
            .Select(project => project.Name));

    [Fact]
    public void The_Node_project_contains_only_the_entry_point_and_the_module_list() =>
        Assert.Equal(
            ["NodeModules.cs", "Program.cs"],
            SourceProject.Named("Node").Sources.Select(Path.GetFileName).Order(StringComparer.Ordinal));

    private static int GetLayerIndex(SourceProject project)
    {
        Assert.Contains(project.Layer, Layers);
        return Array.IndexOf(Layers, project.Layer);
    }
}
