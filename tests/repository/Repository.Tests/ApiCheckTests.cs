using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Gives <c>.ci/check-api</c> a changed <c>Milena.Sql.Api</c>.</summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class ApiCheckTests : IDisposable
{
    private const string Method = "public abstract TState Remove(TState state, TValue value);";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-api-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [SkippableTheory]
    [InlineData("", "CP0002")]
    [InlineData("public abstract TState Remove(TState state, TValue removed);", "CP0017")]
    [InlineData(Method + " public abstract void Reset();", "CP0005")]
    [InlineData(Method + " public virtual void Reset() { }", null)]
    public async Task A_breaking_change_fails_and_an_addition_passes(string replacement, string? error)
    {
        Skip.IfNot(TestProfile.IsNightly, "each case compares all assemblies; PROFILE=nightly has it");
        Skip.IfNot(OperatingSystem.IsLinux() && Checkout.Configuration == "Release", "The check reads a Release build on Linux.");
        var sources = Directory.GetFiles(Checkout.InProject("Sql.Api"), "*.cs").Select(File.ReadAllText).ToList();
        Assert.Contains(sources, source => source.Contains(Method, StringComparison.Ordinal));
        sources.Add(CSharpProgram.ImplicitUsings);
        sources.Add($"""[assembly: System.Reflection.AssemblyVersion("{ReleaseTests.MainVersion}")]""");
        var compiled = CSharpCompilation.Create(
            "Milena.Sql.Api",
            sources.Select(source => CSharpSyntaxTree.ParseText(source.Replace(Method, replacement, StringComparison.Ordinal))),
            Directory.GetFiles(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "System.*.dll")
                .Select(file => MetadataReference.CreateFromFile(file)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable))
            .Emit(Path.Combine(_folder, "Milena.Sql.Api.dll"));
        Assert.True(compiled.Success, string.Join('\n', compiled.Diagnostics));

        var result = await BuildScript.StartAsync("bash", Checkout.PathOf(".ci", "check-api"), _folder);

        Assert.Contains(error ?? "without finding any breaking changes", result.Text + result.Error, StringComparison.Ordinal);
        Assert.Equal(error is null, result.ExitCode == 0);
    }
}
