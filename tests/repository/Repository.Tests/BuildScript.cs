using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Restores the PowerShell tool from <c>.config/dotnet-tools.json</c>, and runs build.ps1 with it.</summary>
internal static class BuildScript
{
    /// <summary>
    /// The tests that restore tools, start PowerShell, or run MSBuild in the working copy. They write the same files,
    /// so they run one at a time.
    /// </summary>
    public const string Collection = "MSBuild";

    private const string EndOfCall = "-- end of call, exit code ";

    private static readonly Lazy<string> RestoredPowerShellPath = new(Restore);

    public static string File => Checkout.PathOf("build.ps1");

    /// <summary>The assembly that <c>dotnet</c> runs as <c>pwsh</c>.</summary>
    public static string PowerShell => RestoredPowerShellPath.Value;

    public sealed record Result(IReadOnlyList<string> Output, string Error, int ExitCode)
    {
        public string Text => string.Join('\n', Output);
    }

    /// <param name="arguments">The script's arguments, in PowerShell syntax.</param>
    /// <param name="script">A copy of the script to run instead. The copy operates on its own folder.</param>
    public static Task<Result> RunAsync(string arguments, string? script = null) =>
        StartAsync(
            "dotnet",
            PowerShell,
            "-NoProfile",
            "-NonInteractive",
            "-Command",
            $"& '{script ?? File}' {arguments}; exit $LASTEXITCODE");

    /// <summary>
    /// Runs the calls in order in a single PowerShell process, because starting PowerShell takes longer than most
    /// calls.
    /// </summary>
    public static async Task<Result[]> RunEachAsync(IReadOnlyCollection<string> calls, string? script = null)
    {
        var lines = calls.Select(arguments => $"""
            $global:LASTEXITCODE = 0
            & '{script ?? File}' {arguments}
            '{EndOfCall}' + $LASTEXITCODE
            [Console]::Error.Write('{EndOfCall}')
            """);
        var all = await StartAsync(
            "dotnet", PowerShell, "-NoProfile", "-NonInteractive", "-Command", string.Join('\n', lines));
        var errors = all.Error.Split(EndOfCall);
        var results = new List<Result>();
        var output = new List<string>();
        foreach (var line in all.Output)
        {
            if (line.StartsWith(EndOfCall, StringComparison.Ordinal))
            {
                results.Add(
                    new Result(
                        output,
                        errors[results.Count],
                        int.Parse(line[EndOfCall.Length..], CultureInfo.InvariantCulture)));
                output = [];
            }
            else
            {
                output.Add(line);
            }
        }

        Assert.True(
            results.Count == calls.Count,
            $"PowerShell ended after {results.Count} of {calls.Count} calls: {all.Text}\n{all.Error}");
        return [.. results];
    }

    public static async Task<Result> StartAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments);
        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        start.Environment["POWERSHELL_UPDATECHECK"] = "Off";
        // The tool is built for .NET 10.
        start.Environment["DOTNET_ROLL_FORWARD"] = "Major";
        var result = await ExternalProgram.RunAsync(start);
        return new Result(
            result.Output.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries), result.Error, result.ExitCode);
    }

    private static string Restore()
    {
        var manifest = Checkout.PathOf(".config", "dotnet-tools.json");
        Clients.Run("dotnet", null, ["tool", "restore", "--tool-manifest", manifest]);
        var cache = Clients.Run("dotnet", null, ["nuget", "locals", "global-packages", "--list"])
            .Split(": ")[^1].Trim();
        var version =
            (string)JsonNode.Parse(System.IO.File.ReadAllText(manifest))!["tools"]!["powershell"]!["version"]!;
        return Path.Combine(
            cache, "powershell", version, "tools", "net10.0", "any", OperatingSystem.IsWindows() ? "win" : "unix",
            "pwsh.dll");
    }
}
