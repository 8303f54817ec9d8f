using System.Diagnostics;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>A program that has run to its end in the root of the working copy.</summary>
internal sealed record Command(int ExitCode, string Output, string Errors)
{
    public static Command Run(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Checkout.Root,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return new Command(process.ExitCode, output, errors.Result);
    }

    /// <summary>A Release build without analyzers. It leaves no build server behind, which would keep the output open.</summary>
    public static void Build(string project, params string[] arguments) =>
        Run("dotnet", ["build", project, "-c", "Release", "--disable-build-servers", "-p:RunAnalyzers=false", .. arguments]).AssertSucceeded();

    public void AssertSucceeded() => Assert.True(ExitCode == 0, $"Exit code {ExitCode}:\n{Output}{Errors}");
}
