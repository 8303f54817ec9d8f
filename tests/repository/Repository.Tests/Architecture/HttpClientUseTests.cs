using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.Architecture;

/// <summary>TLS, proxies, redirects and limits are applied in one place, <c>HttpClientFactory</c>.</summary>
public sealed class HttpClientUseTests
{
    private static readonly string[] HttpTypes = ["HttpClient", "HttpClientHandler", "SocketsHttpHandler"];

    /// <remarks>It reads compiled code, because <c>new()</c> does not name its type in the source.</remarks>
    [Fact]
    public void Only_the_Platform_project_constructs_an_HTTP_client_or_handler()
    {
        var projects = SourceProject.All.Where(project => project.Name != "Protocol.Generator");
        Assert.Equal(["Platform"], projects.Where(CallsHttpConstructor).Select(project => project.Name));
    }

    [Fact]
    public void Within_Platform_only_HttpClientFactory_uses_the_HTTP_client_types()
    {
        var typeName = new Regex($@"\b({string.Join('|', HttpTypes)})\b");
        var files = SourceProject.Named("Platform").Sources.Where(file => typeName.IsMatch(File.ReadAllText(file)));
        Assert.Equal(["HttpClientFactory.cs"], files.Select(Path.GetFileName));
    }

    private static bool CallsHttpConstructor(SourceProject project)
    {
        using var assembly = new PEReader(File.OpenRead(project.AssemblyFile));
        var metadata = assembly.GetMetadataReader();
        return metadata.MemberReferences
            .Select(metadata.GetMemberReference)
            .Where(
                member => metadata.GetString(member.Name) == ".ctor" && member.Parent.Kind == HandleKind.TypeReference)
            .Select(constructor => metadata.GetTypeReference((TypeReferenceHandle)constructor.Parent))
            .Any(type => HttpTypes.Contains(metadata.GetString(type.Name)));
    }
}
