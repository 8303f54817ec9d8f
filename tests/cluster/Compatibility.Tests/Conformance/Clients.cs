using System.Diagnostics;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Outside clients, as a user runs them. One that is missing skips its test on a laptop and fails it in CI.</summary>
internal static class Clients
{
    public static void Need(string program, string hint)
    {
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, program)));
        Need(found, $"{program} is missing: {hint}");
    }

    /// <param name="modules">What a script imports from Debian's packages.</param>
    public static void NeedPythonModules(string hint, params string[] modules)
    {
        Need("python3", hint);
        using var import = Process.Start(
            new ProcessStartInfo("/usr/bin/python3", ["-c", $"import {string.Join(", ", modules)}"]) { RedirectStandardError = true })!;
        var error = import.StandardError.ReadToEnd();
        import.WaitForExit();
        Need(import.ExitCode == 0, $"{error.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault()}: {hint}");
    }

    public static string Kcat(byte[]? input, params string[] arguments)
    {
        Need("kcat", "apt-get install kcat");
        return Run("kcat", input, arguments);
    }

    public static string Python(string script, params string[] arguments)
    {
        Need("python3", "apt-get install python3");
        return Run("/usr/bin/python3", null, ["-c", script, .. arguments]);
    }

    /// <param name="timeout">For a download or a release build, which may need more than <see cref="Wait.Timeout"/>.</param>
    public static string Run(string program, byte[]? input, string[] arguments, TimeSpan? timeout = null)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true
        };
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        if (input is not null)
        {
            process.StandardInput.BaseStream.Write(input);
        }

        process.StandardInput.Close();
        if (!process.WaitForExit(timeout ?? Wait.Timeout))
        {
            process.Kill();
            throw new TimeoutException($"{program} {string.Join(' ', arguments)} did not end within {timeout ?? Wait.Timeout}.");
        }

        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}: {errors.Result}");
        return output.Result;
    }

    private static void Need(bool found, string reason)
    {
        Assert.True(found || Environment.GetEnvironmentVariable("CI") is null, reason);
        Skip.IfNot(found, reason);
    }
}
