using System.Diagnostics;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests.Systems;

/// <summary>Prepares the current build to run under emulation of other platforms, each on first use.</summary>
public sealed class EmulatedPrograms : IDisposable
{
    public const string Windows = "win-x64";
    public const string Arm = "linux-arm64";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-systems-").FullName;

    private string WinePrefix => Path.Combine(_folder, Windows, "wine");

    /// <summary>Skips the test unless the run is nightly and has what the system needs.</summary>
    /// <returns>A script that takes the place of <c>milena</c>.</returns>
    public string Prepare(string system)
    {
        Skip.IfNot(
            TestProfile.IsNightly && OperatingSystem.IsLinux(),
            "emulation takes minutes; PROFILE=nightly on Linux has it");
        var systems = Environment.GetEnvironmentVariable("TEST_SERVERS") ?? "";
        Skip.IfNot(
            Directory.Exists(Path.Combine(systems, system)),
            $"TEST_SERVERS has no {system}; .ci/install-systems installs it");
        Clients.Require(system == Windows ? "wine" : "qemu-aarch64", "apt-get install wine wine64 qemu-user");
        Clients.Require("jq", "apt-get install jq");
        Clients.Require("kcat", "apt-get install kcat");

        var folder = Path.Combine(_folder, system);
        if (!Directory.Exists(folder))
        {
            var script = Checkout.InProject("Repository.Tests", "Systems", "lay-out.sh");
            Clients.Run(
                "bash", null, [script, systems, PublishBuild(), system, folder], timeout: TimeSpan.FromMinutes(35));
            if (system == Windows)
            {
                StartWine();
            }
        }

        return Path.Combine(folder, "bin", "milena");
    }

    public void Dispose()
    {
        if (Directory.Exists(WinePrefix))
        {
            RunWithWine("wineserver --kill; wineserver --wait");
        }

        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>
    /// Collects the assemblies as they were before the build compiled them ahead of time for this machine.
    /// </summary>
    private string PublishBuild()
    {
        var build = Path.Combine(_folder, "build");
        if (!Directory.Exists(build))
        {
            string[] options = ["-c", Checkout.Configuration, "--no-build", "-p:MilenaReadyToRun=false", "-o", build];
            Clients.Run("dotnet", null, ["publish", Checkout.InProject("Node"), .. options]);
        }

        return build;
    }

    /// <summary>
    /// Starts Wine's services in advance. If the first program started them, they would keep that program's output
    /// pipes open after it exits.
    /// </summary>
    private void StartWine()
    {
        Directory.CreateDirectory(WinePrefix);
        RunWithWine("wineserver --persistent && wineboot --init && wine winecfg -v win10");
    }

    private void RunWithWine(string commands)
    {
        var log = Path.Combine(_folder, "wine.log");
        var start = new ProcessStartInfo("sh", ["-c", $"exec >\"$0\" 2>&1; {commands}", log]);
        start.Environment["WINEPREFIX"] = WinePrefix;
        // Keeps Wine from offering to download Mono and Gecko.
        start.Environment["WINEDLLOVERRIDES"] = "mscoree,mshtml=";
        var result = ExternalProgram.Run(start);
        Assert.True(result.ExitCode == 0, File.ReadAllText(log));
    }
}
