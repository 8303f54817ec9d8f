using System.Diagnostics;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The compiler that makes release builds start faster.</summary>
[Collection(BuildScript.Collection)]
public sealed class AheadOfTimeTests
{
    [Theory]
    [InlineData("/packages")]
    [InlineData("/packages/")]
    public async Task Its_package_is_found_with_and_without_a_slash_at_the_end_of_the_packages_folder(string folder)
    {
        string[] arguments =
        [
            "msbuild", Checkout.PathOf("src", "Node"), "-p:MilenaReadyToRun=true", $"-p:NuGetPackageRoot={folder}",
            "-t:FindAheadOfTimeInputs", "-getProperty:Crossgen2Tools",
        ];
        var start = new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true };
        // A process that stayed for later builds would hold the output open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        using var build = Process.Start(start)!;
        Assert.StartsWith("/packages/microsoft.netcore.app.crossgen2.", await build.StandardOutput.ReadToEndAsync(), StringComparison.Ordinal);
    }
}
