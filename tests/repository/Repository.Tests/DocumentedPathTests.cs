using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Verifies that the <c>deploy</c> paths documented in earlier releases still work in users' scripts.
/// </summary>
[Collection(BuildScript.Collection)]
public sealed class DocumentedPathTests : IDisposable
{
    private readonly DirectoryInfo _links = Directory.CreateTempSubdirectory("milena-links-");

    public void Dispose() => _links.Delete(recursive: true);

    [Theory]
    [InlineData("milena.service")]
    [InlineData("image/Dockerfile")]
    [InlineData("helm/Chart.yaml")]
    [InlineData("helm/values.yaml")]
    [InlineData("monitoring/prometheus.yml")]
    public void Files_that_cannot_be_redirected_remain_at_their_documented_paths(string file) =>
        Assert.True(File.Exists(Checkout.PathOf("deploy", file)));

    [SkippableTheory]
    [Trait("Set", "Full")]
    [InlineData("compose.yaml", "deploy")]
    [InlineData("compose.tls.yaml", "milena-tls")]
    [InlineData("compose.services.yaml", "milena-services")]
    public void A_documented_compose_path_keeps_its_services_and_volume_names(string file, string project)
    {
        DeploymentTools.SkipIfMissing("docker-compose");
        var documented = Read(Checkout.PathOf("deploy", file));
        var current = Read(Checkout.PathOf("deploy", "compose", file));
        Assert.All(
            ["name", "services", "volumes"],
            part => Assert.Equal(current[part]!.ToJsonString(), documented[part]!.ToJsonString()));
        Assert.All(
            documented["volumes"]!.AsObject(),
            volume => Assert.Equal($"{project}_{volume.Key}", (string?)volume.Value!["name"]));
        var mounts = documented["services"]!.AsObject().SelectMany(service => service.Value!["volumes"]!.AsArray());
        Assert.All(
            mounts.Where(mount => (string?)mount!["type"] == "bind"),
            mount => Assert.True(File.Exists((string?)mount!["source"])));

        static JsonNode Read(string path) =>
            JsonNode.Parse(Clients.Run("docker-compose", null, ["-f", path, "config", "--format", "json"]))!;
    }

    [Theory]
    [Trait("Set", "Full")]
    [InlineData("package.sh", "no kind", 2, "package.sh file|tar|deb|rpm")]
    [InlineData("rolling-upgrade.sh", "no program", 2, "rolling-upgrade.sh OLD NEW")]
    [InlineData("three-nodes.sh", "a folder", 0, "--node-id 3 --data a folder/3")]
    public async Task Shell_scripts_forward_arguments_and_exit_codes_even_through_a_symlink(
        string script, string argument, int exitCode, string output)
    {
        foreach (var path in (string[])[Checkout.PathOf("deploy", script), LinkTo(script)])
        {
            var result = await ExternalProgram.RunAsync("env", "MILENA=echo", path, argument);
            Assert.Contains(output, result.Text, StringComparison.Ordinal);
            Assert.Equal(exitCode, result.ExitCode);
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_Windows_script_forwards_named_arguments_even_through_a_symlink()
    {
        // Windows permits links only to administrators.
        var script = OperatingSystem.IsWindows()
            ? Checkout.PathOf("deploy", "windows-service.ps1")
            : LinkTo("windows-service.ps1");
        var result = await BuildScript.RunAsync("install -Program milena.exe -Data 'a folder' -DryRun", script);
        Assert.Equal("", result.Error);
        Assert.EndsWith("a folder\"", result.Output[0], StringComparison.Ordinal);
    }

    private string LinkTo(string script) =>
        File.CreateSymbolicLink(Path.Combine(_links.FullName, script), Checkout.PathOf("deploy", script)).FullName;
}
