using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Milena.Support;

namespace Milena.Repository.Tests.Examples;

/// <summary>The examples on a package's page and in its guide compile with only that package.</summary>
public sealed class PackagePageTests
{
    /// <remarks>The example of <c>Schemas.Build</c> needs generated code, and has a test of its own.</remarks>
    public static TheoryData<string> Projects =>
    [
        .. Checkout.ProjectsIn("src").Where(folder => File.Exists(Path.Combine(folder, "Package.md")))
            .Select(folder => Path.GetFileName(folder)).Except(["Schemas.Build"]),
    ];

    public static TheoryData<string> ProjectsWithGuides => [.. Page.PackageGuides.Keys.Except(["Schemas.Build"])];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Every_block_of_a_page_compiles(string project) => CompileBlocks(Page.OfPackage(project), project);

    [Theory]
    [MemberData(nameof(ProjectsWithGuides))]
    public void Every_block_of_a_guide_compiles(string project) => CompileBlocks(Page.GuideOfPackage(project), project);

    [Fact]
    public void The_Schemas_Build_example_compiles_with_its_generated_code()
    {
        var page = Page.GuideOfPackage("Schemas.Build");
        var schemas = new Dictionary<string, string> { ["Basket.avsc"] = page.GetSingleBlock("json", "Basket").Text };
        var generated = Assert.Single(SchemaTypes.GenerateSources(schemas));
        Compile(page.GetSingleBlock("csharp", "Basket").Text + generated, "Schemas.Serdes");
    }

    [Fact]
    public void Inline_calls_on_the_Streams_page_compile_when_appended_to_its_first_example()
    {
        var page = Page.GuideOfPackage("Streams");
        var calls = page.InlineCode
            .Where(
                text => text.Contains('(')
                    && !text.Contains('…')
                    && text.Split('.')[0] is "builder" or "app" or "await app");
        Assert.NotEmpty(calls);
        var added = $"""
            var registry = new SchemaRegistryClient("http://127.0.0.1:8081");
            {string.Concat(calls.Select(call => $"{call};\n"))}
            record Basket
            """;
        var program = page.GetSingleBlock("csharp", "record Basket").With("record Basket", added).Text;
        Compile($"using Milena.Schemas.Serdes;\n{program}", "Streams", "Schemas.Serdes");
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Client.Akka")]
    [InlineData("Client.Hosting")]
    [InlineData("Schemas.Serdes")]
    [InlineData("Streams")]
    [InlineData("Streams.Disk")]
    public void No_old_library_hides_the_types_of_a_current_one(string project) =>
        Compile("_ = new Microsoft.Extensions.DependencyInjection.ServiceCollection();", project);

    [Fact]
    public void No_project_declares_a_public_type_in_the_global_namespace() => Assert.Empty(
        Compile("", "Testing").GlobalNamespace.GetTypeMembers()
            .Where(type => type.DeclaredAccessibility == Accessibility.Public).Select(type => type.Name));

    private static void CompileBlocks(Page page, string project) =>
        Assert.All(page.Blocks.Where(block => block.Language == "csharp"), block => Compile(
            block.Text,
            block.Text.Contains("using Milena.Schemas.Serdes;", StringComparison.Ordinal)
                ? [project, "Schemas.Serdes"]
                : [project]));

    private static CSharpCompilation Compile(string source, params string[] projects)
    {
        var libraries = projects.SelectMany(ExampleCompiler.ListLibraries);
        if (projects is ["Testing"])
        {
            libraries = ExampleCompiler.ListWebLibraries().Concat(libraries);
        }

        return ExampleCompiler.AssertCompiles([source], libraries);
    }
}
