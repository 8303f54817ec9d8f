using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Milena.Repository.Tests.Architecture;
using Milena.Support;

namespace Milena.Repository.Tests.Examples;

/// <summary>
/// Compiles code against projects and the libraries that NuGet has resolved for them, as a user of their packages does.
/// </summary>
internal static class ExampleCompiler
{
    private const string WebUsings = """
        global using System.Net.Http.Json;
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.AspNetCore.Hosting;
        global using Microsoft.AspNetCore.Http;
        global using Microsoft.AspNetCore.Routing;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Microsoft.Extensions.Logging;
        """;

    private static readonly ConcurrentDictionary<string, MetadataReference> ReferenceCache = new();

    public static CSharpCompilation AssertCompiles(IReadOnlyList<string> sources, IEnumerable<string> libraries)
    {
        var usings = CSharpProgram.ImplicitUsings;
        if (sources.Any(source => source.Contains("WebApplication", StringComparison.Ordinal)))
        {
            usings += WebUsings;
            libraries = ListWebLibraries().Concat(libraries);
        }

        var runtime = RuntimeEnvironment.GetRuntimeDirectory();
        var files = Directory.GetFiles(runtime, "System*.dll")
            .Concat(Directory.GetFiles(runtime, "Microsoft.Extensions.*.dll"))
            .Append(Path.Combine(runtime, "netstandard.dll"))
            .Concat(libraries)
            .Where(file => !file.EndsWith(".Native.dll", StringComparison.Ordinal))
            .DistinctBy(Path.GetFileName);
        var trees = sources.Append(usings).Select(source => CSharpSyntaxTree.ParseText(source)).ToList();
        var isProgram = trees.Any(tree => tree.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any());
        var outputKind = isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary;
        var compilation = CSharpCompilation.Create(
            "example",
            trees,
            files.Select(file => ReferenceCache.GetOrAdd(file, path => MetadataReference.CreateFromFile(path))),
            new CSharpCompilationOptions(outputKind, nullableContextOptions: NullableContextOptions.Enable));
        var errors = compilation.GetDiagnostics()
            .Where(problem => problem.Severity == DiagnosticSeverity.Error)
            .ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
        return compilation;
    }

    public static IEnumerable<string> ListLibraries(string project)
    {
        var assets = ReadAssets(project);
        var cache = assets["packageFolders"]!.AsObject().First().Key;
        var packages =
            from library in assets["targets"]!["net11.0"]!.AsObject()
            where (string?)library.Value!["type"] == "package"
            from file in library.Value!["compile"]?.AsObject() ?? []
            where file.Key.EndsWith(".dll", StringComparison.Ordinal)
            select Path.Combine(cache, library.Key.ToLowerInvariant(), file.Key);
        var built = Directory.GetFiles(Checkout.InProject(project, "bin", Checkout.Configuration, "net11.0"), "*.dll");
        return built.Where(file => Path.GetFileName(file).StartsWith("Milena.", StringComparison.OrdinalIgnoreCase))
            .ExceptBy(SourceProject.RunTimeOnly.Select(name => $"Milena.{name}.dll"), Path.GetFileName)
            .Concat(packages);
    }

    public static IEnumerable<string> ListWebLibraries()
    {
        var frameworks = new DirectoryInfo(RuntimeEnvironment.GetRuntimeDirectory()).Parent!.Parent!.FullName;
        var versions = Directory.GetDirectories(
            Path.Combine(frameworks, "Microsoft.AspNetCore.App"), $"{Environment.Version.Major}.*");
        return Directory.GetFiles(versions.Max()!, "Microsoft.*.dll");
    }

    /// <summary>Returns the folder of a package in the version that NuGet has resolved for a project.</summary>
    public static string FindPackage(string project, string package)
    {
        var assets = ReadAssets(project);
        var cache = assets["packageFolders"]!.AsObject().First().Key;
        var restored = assets["libraries"]!.AsObject()
            .Single(library => library.Key.StartsWith($"{package}/", StringComparison.Ordinal));
        return Path.Combine(cache, restored.Key.ToLowerInvariant());
    }

    private static JsonNode ReadAssets(string project) =>
        JsonNode.Parse(File.ReadAllText(Checkout.InProject(project, "obj", "project.assets.json")))!;
}
