using System.Diagnostics;
using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs build.ps1 in the PowerShell of <c>.config/dotnet-tools.json</c>, which it restores.</summary>
internal static class BuildScript
{
    private static readonly Lazy<string> Restored = new(Restore);

    public static string File => Checkout.PathOf("build.ps1");

    /// <summary>The assembly that <c>dotnet</c> runs as <c>pwsh</c>.</summary>
    public static string PowerShell => Restored.Value;

    public sealed record Result(IReadOnlyList<string> Output, string Error, int ExitCode)
    {
        public string Text => string.Join('\n', Output);
    }

    /// <param name="arguments">What is typed after the script's name, within PowerShell.</param>
    /// <param name="script">A copy in another folder, which is then the one that it works in.</param>
    public static Task<Result> RunAsync(string arguments, string? script = null) =>
        StartAsync("dotnet", PowerShell, "-NoProfile", "-NonInteractive", "-Command", $"& '{script ?? File}' {arguments}; exit $LASTEXITCODE");

    public static async Task<Result> StartAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        start.Environment["POWERSHELL_UPDATECHECK"] = "Off";
        // A process that stayed for later builds would hold the output open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        using var process = Process.Start(start)!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        try
        {
            await Task.WhenAll(process.WaitForExitAsync(), output, error).InTime();
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{program} {string.Join(' ', arguments)} did not end within {Wait.Timeout}.");
        }

        return new Result((await output).Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries), await error, process.ExitCode);
    }

    private static string Restore()
    {
        var manifest = Checkout.PathOf(".config", "dotnet-tools.json");
        Clients.Run("dotnet", null, ["tool", "restore", "--tool-manifest", manifest]);
        var cache = Clients.Run("dotnet", null, ["nuget", "locals", "global-packages", "--list"]).Split(": ")[^1].Trim();
        var version = (string)JsonNode.Parse(System.IO.File.ReadAllText(manifest))!["tools"]!["powershell"]!["version"]!;
        return Path.Combine(cache, "powershell", version, "tools", "net10.0", "any", OperatingSystem.IsWindows() ? "win" : "unix", "pwsh.dll");
    }
}
