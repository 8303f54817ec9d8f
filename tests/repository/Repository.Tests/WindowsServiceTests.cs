using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests the dry-run output of the script that installs a node as a Windows service.</summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class WindowsServiceTests
{
    [Fact]
    public async Task The_service_starts_with_the_machine_and_again_after_a_failure()
    {
        var folder = Path.Combine(Path.GetTempPath(), "a folder");
        var results = await BuildScript.RunEachAsync(
            [$"install -Program '{folder}/milena.exe' -Data '{folder}/data' -DryRun", "uninstall -DryRun"],
            Checkout.PathOf("deploy/scripts/windows-service.ps1"));
        var result = results[0];
        Assert.Equal("", result.Error);
        Assert.Equal($"New-Service milena \"{folder}/milena.exe\" start --data \"{folder}/data\"", result.Output[0]);
        Assert.Contains(
            "sc.exe failure milena reset= 3600 actions= restart/1000/restart/5000/restart/30000", result.Output);
        Assert.Equal("sc.exe start milena", result.Output[^1]);
        Assert.Equal(["Stop-Service milena", "sc.exe delete milena"], results[1].Output);
    }
}
