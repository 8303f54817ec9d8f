using System.Runtime.InteropServices;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests.Examples;

/// <summary>Runs the code generators of the package <c>Milena.Schemas.Build</c> without MSBuild.</summary>
internal static class SchemaTypes
{
    public static IReadOnlyList<string> GenerateSources(IReadOnlyDictionary<string, string> schemasByFileName)
    {
        var folder = Directory.CreateTempSubdirectory("milena-page-").FullName;
        try
        {
            var list = Path.Combine(folder, "list");
            foreach (var (name, text) in schemasByFileName)
            {
                var schema = Path.Combine(folder, name);
                File.WriteAllText(schema, text);
                File.AppendAllLines(list, [$"{schema}\t\tNONE\ttrue"]);
            }

            var code = Path.Combine(folder, "code.cs");
            var tool = Checkout.InProject(
                "Schemas.Build", "bin", Checkout.Configuration, "net11.0", "Milena.Schemas.Build.dll");
            Assert.Equal("", Clients.Run("dotnet", null, [tool, folder, list, "check", code]));
            foreach (var schema in Directory.GetFiles(folder, "*.proto"))
            {
                Clients.Run(FindProtoc(), null, [$"--proto_path={folder}", $"--csharp_out={folder}", schema]);
            }

            return [.. Directory.GetFiles(folder, "*.cs").Select(File.ReadAllText)];
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static string FindProtoc()
    {
        var tools = Path.Combine(ExampleCompiler.FindPackage("Schemas.Build", "Grpc.Tools"), "tools");
        if (OperatingSystem.IsWindows())
        {
            return Path.Combine(tools, "windows_x64", "protoc.exe");
        }

        if (OperatingSystem.IsMacOS())
        {
            return Path.Combine(tools, "macosx_x64", "protoc");
        }

        var architecture = RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant();
        return Path.Combine(tools, $"linux_{architecture}", "protoc");
    }
}
