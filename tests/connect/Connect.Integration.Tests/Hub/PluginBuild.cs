using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>Compiles and packs plug-ins, as a third-party build would.</summary>
internal static class PluginBuild
{
    private static readonly MetadataReference[] Platform =
        [
            .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
                .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                .Select(path => MetadataReference.CreateFromFile(path))
        ];

    private static readonly ConcurrentDictionary<string, byte[]> Compiled = [];

    /// <summary>
    /// Compiles <c>Acme.Words</c>, a dependency of the transform. Its method returns the version that was loaded.
    /// </summary>
    public static byte[] CompileWordsLibrary(string version) =>
        Compiled.GetOrAdd(
            $"words {version}",
            _ =>
                Compile(
                    "Acme.Words",
                    version,
                    $$"""namespace Acme.Words; public static class Word { public static string Say() => "{{version}}"; }"""));

    /// <summary>
    /// The transform <c>org.acme.Say</c>, which puts its own version and that of <c>Acme.Words</c> into each record.
    /// </summary>
    public static byte[] CompileTransform(string version) => Compiled.GetOrAdd($"transform {version}", _ => Compile("Acme.Say", version, $$"""
        using Milena.Connect.Api;
        namespace Acme;
        [Plugin("org.acme.Say")]
        public sealed class Say : Transform
        {
            public override ConfigDefinition Config { get; } = [];
            public override void Start(ConfigValues config) { }
            public override ConnectRecord? Apply(ConnectRecord record) => record with { Value = "{{version}} says " + Acme.Words.Word.Say() };
        }
        """, MetadataReference.CreateFromImage(CompileWordsLibrary("1.0.0"))));

    /// <param name="more">Further references. A file replaces this program's assembly of the same name.</param>
    public static byte[] Compile(string name, string version, string source, params MetadataReference[] more)
    {
        var attributes = $"""[assembly: System.Reflection.AssemblyVersion("{version.Split('-')[0]}.0")] [assembly: System.Reflection.AssemblyInformationalVersion("{version}+0123456")]""";
        var replaced = more.Select(reference => Path.GetFileName(reference.Display)).ToHashSet();
        var platform = Platform.Where(reference => !replaced.Contains(Path.GetFileName(reference.Display)));
        var compilation = CSharpCompilation.Create(
            name, [CSharpSyntaxTree.ParseText(attributes), CSharpSyntaxTree.ParseText(source)], [.. platform, .. more],
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        using var assembly = new MemoryStream();
        var result = compilation.Emit(assembly);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return assembly.ToArray();
    }

    /// <summary>Creates a folder with the transform and its dependency, as an installation would.</summary>
    public static string CreatePluginFolder(string root, string version, string wordsVersion)
    {
        var folder = Directory.CreateDirectory(Path.Combine(root, $"Acme.Say.{version}")).FullName;
        File.WriteAllBytes(Path.Combine(folder, "Acme.Words.dll"), CompileWordsLibrary(wordsVersion));
        File.WriteAllBytes(Path.Combine(folder, "Acme.Say.dll"), CompileTransform(version));
        return folder;
    }

    /// <param name="needs">The package's dependencies, with their version ranges.</param>
    /// <returns>The path of the package file.</returns>
    public static string Pack(
        string folder,
        string id,
        string version,
        (string Id, string Range)[] needs,
        string tags,
        params (string Path, byte[] Content)[] files)
    {
        var package = Path.Combine(Directory.CreateDirectory(folder).FullName, $"{id}.{version}.nupkg");
        using var zip = ZipFile.Open(package, ZipArchiveMode.Create);
        var description = $"""
            <?xml version="1.0" encoding="utf-8"?>
            <package xmlns="http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd">
              <metadata>
                <id>{id}</id><version>{version}</version><authors>Acme</authors><description>Says things.</description><tags>{tags}</tags>
                <dependencies><group targetFramework="net8.0">{string.Concat(needs.Select(need => $"<dependency id=\"{need.Id}\" version=\"{need.Range}\" />"))}</group></dependencies>
              </metadata>
            </package>
            """;
        foreach (var (path, content) in files.Prepend(($"{id}.nuspec", Encoding.UTF8.GetBytes(description))))
        {
            using var entry = zip.CreateEntry(path).Open();
            entry.Write(content);
        }

        return package;
    }
}
