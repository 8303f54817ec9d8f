using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Compiles code against a project and the libraries that NuGet has resolved for it, as a user of its package does.
/// </summary>
public sealed class PackagePageTests
{
    private const string WebUsings = """
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        """;

    private static readonly ConcurrentDictionary<string, MetadataReference> ReferenceCache = new();

    /// <remarks>The example of <c>Schemas.Build</c> needs generated code, and has a test of its own.</remarks>
    public static TheoryData<string> Projects =>
    [
        .. Checkout.ProjectsIn("src").Where(folder => File.Exists(Path.Combine(folder, "Package.md")))
            .Select(folder => Path.GetFileName(folder)).Except(["Schemas.Build"]),
    ];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Every_block_of_a_page_compiles(string project) =>
        Assert.All(Page.OfPackage(project).Blocks.Where(block => block.Language == "csharp"), block => Compile(
            block.Text,
            block.Text.Contains("using Milena.Schemas.Serdes;", StringComparison.Ordinal)
                ? [project, "Schemas.Serdes"]
                : [project]));

    [Fact]
    public void The_Schemas_Build_example_compiles_with_its_generated_code()
    {
        var page = Page.OfPackage("Schemas.Build");
        var folder = Directory.CreateTempSubdirectory("milena-page-").FullName;
        try
        {
            var schema = Path.Combine(folder, "Basket.avsc");
            var list = Path.Combine(folder, "list");
            var code = Path.Combine(folder, "code.cs");
            File.WriteAllText(schema, page.GetSingleBlock("json", "Basket").Text);
            File.WriteAllText(list, $"{schema}\t\tNONE\ttrue");
            var tool = Checkout.InProject(
                "Schemas.Build", "bin", Checkout.Configuration, "net10.0", "Milena.Schemas.Build.dll");
            Assert.Equal("", Clients.Run("dotnet", null, [tool, folder, list, "check", code]));
            Compile(page.GetSingleBlock("csharp", "Basket").Text + File.ReadAllText(code), "Schemas.Serdes");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void Inline_calls_on_the_Streams_page_compile_when_appended_to_its_first_example()
    {
        var page = Page.OfPackage("Streams");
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

    private static CSharpCompilation Compile(string source, params string[] projects)
    {
        var tree = CSharpSyntaxTree.ParseText(source);
        var isWeb = source.Contains("WebApplication", StringComparison.Ordinal);
        var runtime = new DirectoryInfo(RuntimeEnvironment.GetRuntimeDirectory());
        var web = Directory.GetDirectories(
            Path.Combine(runtime.Parent!.Parent!.FullName, "Microsoft.AspNetCore.App"),
            $"{Environment.Version.Major}.*").Max()!;
        var files = Directory.GetFiles(runtime.FullName, "System*.dll")
            .Append(Path.Combine(runtime.FullName, "netstandard.dll"))
            .Concat(isWeb || projects is ["Testing"] ? Directory.GetFiles(web, "Microsoft.*.dll") : [])
            .Concat(projects.SelectMany(ListLibraries))
            .Where(file => !file.EndsWith(".Native.dll", StringComparison.Ordinal))
            .DistinctBy(Path.GetFileName);
        var usings = CSharpProgram.ImplicitUsings + (isWeb ? WebUsings : "");
        var isProgram = tree.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any();
        var outputKind = isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary;
        var compilation = CSharpCompilation.Create(
            "example",
            [CSharpSyntaxTree.ParseText(usings), tree],
            files.Select(file => ReferenceCache.GetOrAdd(file, path => MetadataReference.CreateFromFile(path))),
            new CSharpCompilationOptions(outputKind, nullableContextOptions: NullableContextOptions.Enable));
        var errors = compilation.GetDiagnostics()
            .Where(problem => problem.Severity == DiagnosticSeverity.Error)
            .ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
        return compilation;
    }

    private static IEnumerable<string> ListLibraries(string project)
    {
        var assets = JsonNode.Parse(File.ReadAllText(Checkout.InProject(project, "obj", "project.assets.json")))!;
        var cache = assets["packageFolders"]!.AsObject().First().Key;
        var packages =
            from library in assets["targets"]!["net10.0"]!.AsObject()
            where (string?)library.Value!["type"] == "package"
            from file in library.Value!["compile"]?.AsObject() ?? []
            where file.Key.EndsWith(".dll", StringComparison.Ordinal)
            select Path.Combine(cache, library.Key.ToLowerInvariant(), file.Key);
        var built = Directory.GetFiles(Checkout.InProject(project, "bin", Checkout.Configuration, "net10.0"), "*.dll");
        return built.Where(file => Path.GetFileName(file).StartsWith("Milena.", StringComparison.OrdinalIgnoreCase))
            .Concat(packages);
    }
}
