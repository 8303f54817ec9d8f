using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests.Examples;

/// <summary>
/// Every C# example of the manual compiles. What a page takes for granted is declared in <c>Given/PAGE.txt</c>.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class ManualExampleTests
{
    private static readonly string[] Projects =
    [
        "Client.EntityFrameworkCore", "Streams.Hosting", "Client.Akka", "Akka.Persistence", "Schemas.Serdes",
        "Client.Sql", "Connectors.Jdbc",
    ];

    private static readonly List<string> Libraries = [.. Projects.SelectMany(ExampleCompiler.ListLibraries)];

    /// <remarks>The tutorial, and the packages' pages and guides, have tests of their own.</remarks>
    public static TheoryData<string> Pages =>
    [
        .. Page.ListFilesBelow(Checkout.PathOf("docs"))
            .Concat(Page.ListFilesBelow(Checkout.PathOf("src")))
            .Where(file => Path.GetFileName(file) is not ("dotnet-tutorial.md" or "Package.md"))
            .Except(Page.PackageGuides.Values.Select(guide => Path.GetFullPath(Checkout.PathOf($"docs/{guide}.md"))))
            .Where(file => OpeningFence().IsMatch(File.ReadAllText(file)))
            .Select(file => Path.GetRelativePath(Checkout.Root, file)),
    ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Every_example_of_a_page_compiles(string page)
    {
        var examples = new Page(page).Blocks.Where(block => block.Language == "csharp").ToList();
        var fences = OpeningFence().Count(File.ReadAllText(Checkout.PathOf(page)));
        Assert.True(examples.Count == fences, "Begin each example with ```csharp at the start of a line.");

        var given = ReadDeclarations(page);
        Assert.All(examples, example => ExampleCompiler.AssertCompiles([example.Text, given], Libraries));
    }

    [Fact]
    public void The_shop_of_the_tutorial_and_its_tests_compile()
    {
        var schemas = ShopSample.Files
            .Where(file => file.Key == $"Shop/Schemas/{Path.GetFileName(file.Key)}")
            .ToDictionary(file => Path.GetFileName(file.Key), file => file.Value);
        var sources = ShopSample.Files
            .Where(file => file.Key.EndsWith(".cs", StringComparison.Ordinal))
            .Select(file => file.Value);
        const string GeneratedByWebSdk = "public partial class Program;";

        ExampleCompiler.AssertCompiles(
            [.. sources, .. SchemaTypes.GenerateSources(schemas), GeneratedByWebSdk],
            [
                .. ListRestoredLibraries("Microsoft.AspNetCore.Mvc.Testing"),
                .. ListRestoredLibraries("Microsoft.EntityFrameworkCore"),
                .. ListRestoredLibraries("Microsoft.EntityFrameworkCore.Abstractions"),
                .. ListRestoredLibraries("Microsoft.EntityFrameworkCore.Relational"),
                .. ListRestoredLibraries("Microsoft.EntityFrameworkCore.Sqlite.Core"),
                .. Libraries,
                .. ExampleCompiler.ListLibraries("Testing"),
                typeof(Assert).Assembly.Location,
                typeof(FactAttribute).Assembly.Location,
            ]);
    }

    private static string[] ListRestoredLibraries(string package)
    {
        var folder = ExampleCompiler.FindPackage("Repository.Tests", package);
        var framework = Directory.GetDirectories(Path.Combine(folder, "lib")).Single();
        return Directory.GetFiles(framework, "*.dll");
    }

    private static string ReadDeclarations(string page)
    {
        var name = Path.GetFileNameWithoutExtension(page);
        var file = Checkout.PathOf($"tests/repository/Repository.Tests/Examples/Given/{name}.txt");
        return File.Exists(file) ? File.ReadAllText(file) : "";
    }

    [GeneratedRegex(@"```(csharp|cs|c#)\s", RegexOptions.IgnoreCase)]
    private static partial Regex OpeningFence();
}
