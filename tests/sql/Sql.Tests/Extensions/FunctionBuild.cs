using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Milena.Sql.Tests.Extensions;

/// <summary>Compiles user-defined SQL functions into an assembly, as a user's build would.</summary>
internal static class FunctionBuild
{
    private static readonly MetadataReference[] Platform =
        [
            .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
                .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                .Select(path => MetadataReference.CreateFromFile(path))
        ];

    /// <param name="needed">The paths of referenced assemblies, which must be in the same folder at run time.</param>
    /// <returns>The assembly's file.</returns>
    public static string Compile(string folder, string name, string source, params string[] needed)
    {
        const string AssemblyAttributes = """[assembly: System.Reflection.AssemblyCompany("Acme")] [assembly: System.Reflection.AssemblyInformationalVersion("1.2.3+0123456")]""";
        var compilation = CSharpCompilation.Create(
            name,
            [CSharpSyntaxTree.ParseText(AssemblyAttributes), CSharpSyntaxTree.ParseText(source)],
            [.. Platform, .. needed.Select(path => MetadataReference.CreateFromFile(path))],
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        var file = Path.Combine(Directory.CreateDirectory(folder).FullName, $"{name}.dll");
        var result = compilation.Emit(file);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return file;
    }
}
