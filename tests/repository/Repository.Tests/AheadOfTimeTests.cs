using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests the build setup of Crossgen2, the ReadyToRun compiler used for release builds.</summary>
[Collection(BuildScript.Collection)]
public sealed class AheadOfTimeTests
{
    [Theory]
    [InlineData("/packages")]
    [InlineData("/packages/")]
    public async Task The_Crossgen2_package_is_found_with_or_without_a_trailing_slash_in_the_package_root(string folder)
    {
        string[] arguments =
        [
            "msbuild", Checkout.PathOf("src", "Node"), "-p:MilenaReadyToRun=true", $"-p:NuGetPackageRoot={folder}",
            "-t:FindAheadOfTimeInputs", "-getProperty:Crossgen2Tools",
        ];
        var build = await ExternalProgram.RunAsync("dotnet", arguments);
        Assert.StartsWith(
            "/packages/microsoft.netcore.app.crossgen2.", build.Output.Replace('\\', '/'), StringComparison.Ordinal);
    }
}
